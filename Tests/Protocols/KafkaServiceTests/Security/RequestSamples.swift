// SPDX-License-Identifier: Apache-2.0

import KafkaProtocol
import Testing

@testable import KafkaService

/// A request of each kind, about the topic `orders` and the group `billing`.
enum RequestSamples {
    typealias Session = KafkaTestClient.Session

    static let topic = "orders"
    static let group = "billing"

    /// Sends a request, and returns the error of what it names.
    ///
    /// A list that leaves the group out counts as refused.
    static func ask(_ key: ApiKey, _ session: inout Session) async throws -> KafkaErrorCode {
        switch key {
        case .produce, .fetch, .listOffsets, .metadata, .offsetForLeaderEpoch, .initProducerId,
            .apiVersions, .saslHandshake, .saslAuthenticate:
            try await askForData(key, &session)
        case .describeAcls, .createAcls, .deleteAcls, .describeUserScramCredentials,
            .alterUserScramCredentials, .describeClientQuotas, .alterClientQuotas:
            try await askForAccess(key, &session)
        case .offsetCommit, .offsetFetch, .findCoordinator, .joinGroup, .heartbeat, .leaveGroup,
            .syncGroup, .describeGroups, .listGroups, .deleteGroups, .offsetDelete:
            try await askForGroup(key, &session)
        case .consumerGroupHeartbeat, .consumerGroupDescribe:
            try await askForConsumerGroup(key, &session)
        case .shareGroupHeartbeat, .shareGroupDescribe, .shareFetch, .shareAcknowledge:
            try await ShareSamples.askAsMember(key, &session)
        case .describeShareGroupOffsets, .alterShareGroupOffsets, .deleteShareGroupOffsets:
            try await ShareSamples.askForOffsets(key, &session)
        case .createTopics, .deleteTopics, .deleteRecords, .createPartitions, .describeConfigs,
            .alterConfigs, .incrementalAlterConfigs, .describeTopicPartitions:
            try await askForTopic(key, &session)
        case .describeLogDirs, .electLeaders, .alterPartitionReassignments,
            .listPartitionReassignments, .describeQuorum, .describeCluster, .listConfigResources,
            .unregisterBroker, .alterReplicaLogDirs:
            try await askForCluster(key, &session)
        case .addPartitionsToTxn, .addOffsetsToTxn, .txnOffsetCommit, .endTxn,
            .describeTransactions, .listTransactions, .describeProducers, .writeTxnMarkers:
            try await TransactionSamples.ask(key, &session)
        }
    }

    static func ask<Request: KafkaMessage, Response: KafkaMessage>(
        _ key: ApiKey, _ session: inout Session, version: Int16? = nil, _ request: Request,
        _ code: (Response) -> KafkaErrorCode?
    ) async throws -> KafkaErrorCode {
        let response: Response = try await session.ask(
            key, version ?? key.versions.upperBound, request)
        return try #require(code(response))
    }

    private static func askForData(
        _ key: ApiKey, _ session: inout Session
    ) async throws -> KafkaErrorCode {
        switch key {
        case .produce:
            return try await ask(
                key, &session, ProduceFetchTests.produce(topic, batch(["a"]))
            ) { (response: ProduceResponse) in
                response.responses.first?.partitionResponses.first?.errorCode
            }
        case .fetch:
            // Later versions name topics by their ids.
            return try await ask(
                key, &session, version: 12, ProduceFetchTests.fetch(topic, from: 0)
            ) { (response: FetchResponse) in
                response.responses.first?.partitions.first?.errorCode
            }
        case .listOffsets:
            var request = ListOffsetsRequest()
            request.topics = [.init()]
            request.topics[0].name = topic
            request.topics[0].partitions = [.init()]
            return try await ask(key, &session, request) { (response: ListOffsetsResponse) in
                response.topics.first?.partitions.first?.errorCode
            }
        case .metadata:
            var request = MetadataRequest()
            var asked = MetadataRequest.MetadataRequestTopic()
            asked.name = topic
            request.topics = [asked]
            return try await ask(key, &session, request) { (response: MetadataResponse) in
                response.topics.first?.errorCode
            }
        case .offsetForLeaderEpoch:
            var request = OffsetForLeaderEpochRequest()
            request.topics = [.init()]
            request.topics[0].topic = topic
            request.topics[0].partitions = [.init()]
            return try await ask(key, &session, request) {
                (response: OffsetForLeaderEpochResponse) in
                response.topics.first?.partitions.first?.errorCode
            }
        case .initProducerId:
            var request = InitProducerIdRequest()
            request.transactionalId = nil
            return try await ask(key, &session, request) { (response: InitProducerIdResponse) in
                response.errorCode
            }
        case .apiVersions:
            return try await ask(key, &session, ApiVersionsRequest()) {
                (response: ApiVersionsResponse) in response.errorCode
            }
        case .saslHandshake:
            return try await ask(key, &session, SaslHandshakeRequest()) {
                (response: SaslHandshakeResponse) in response.errorCode
            }
        default:
            return try await ask(key, &session, SaslAuthenticateRequest()) {
                (response: SaslAuthenticateResponse) in response.errorCode
            }
        }
    }

    private static func askForAccess(
        _ key: ApiKey, _ session: inout Session
    ) async throws -> KafkaErrorCode {
        switch key {
        case .describeAcls:
            return try await ask(key, &session, DescribeAclsRequest()) {
                (response: DescribeAclsResponse) in response.errorCode
            }
        case .createAcls:
            var request = CreateAclsRequest()
            request.creations = [.init()]
            return try await ask(key, &session, request) { (response: CreateAclsResponse) in
                response.results.first?.errorCode
            }
        case .deleteAcls:
            var request = DeleteAclsRequest()
            request.filters = [.init()]
            return try await ask(key, &session, request) { (response: DeleteAclsResponse) in
                response.filterResults.first?.errorCode
            }
        case .describeUserScramCredentials:
            return try await ask(key, &session, DescribeUserScramCredentialsRequest()) {
                (response: DescribeUserScramCredentialsResponse) in response.errorCode
            }
        case .describeClientQuotas:
            return try await ask(key, &session, DescribeClientQuotasRequest()) {
                (response: DescribeClientQuotasResponse) in response.errorCode
            }
        case .alterClientQuotas:
            var request = AlterClientQuotasRequest()
            request.entries = [.init()]
            return try await ask(key, &session, request) { (response: AlterClientQuotasResponse) in
                response.entries.first?.errorCode
            }
        default:
            var request = AlterUserScramCredentialsRequest()
            request.deletions = [.init()]
            request.deletions[0].name = "nobody"
            request.deletions[0].mechanism = 1
            return try await ask(key, &session, request) {
                (response: AlterUserScramCredentialsResponse) in response.results.first?.errorCode
            }
        }
    }

    private static func askForTopic(
        _ key: ApiKey, _ session: inout Session
    ) async throws -> KafkaErrorCode {
        switch key {
        case .createTopics:
            var request = CreateTopicsRequest()
            request.topics = [.init()]
            request.topics[0].name = "new"
            request.topics[0].numPartitions = 1
            request.topics[0].replicationFactor = 1
            return try await ask(key, &session, request) { (response: CreateTopicsResponse) in
                response.topics.first?.errorCode
            }
        case .deleteTopics:
            var request = DeleteTopicsRequest()
            request.topics = [.init()]
            request.topics[0].name = topic
            return try await ask(key, &session, request) { (response: DeleteTopicsResponse) in
                response.responses.first?.errorCode
            }
        case .deleteRecords:
            var request = DeleteRecordsRequest()
            request.topics = [.init()]
            request.topics[0].name = topic
            request.topics[0].partitions = [.init()]
            return try await ask(key, &session, request) { (response: DeleteRecordsResponse) in
                response.topics.first?.partitions.first?.errorCode
            }
        case .createPartitions:
            var request = CreatePartitionsRequest()
            request.topics = [.init()]
            request.topics[0].name = topic
            request.topics[0].count = 2
            request.topics[0].assignments = nil
            return try await ask(key, &session, request) { (response: CreatePartitionsResponse) in
                response.results.first?.errorCode
            }
        case .describeTopicPartitions:
            var request = DescribeTopicPartitionsRequest()
            request.topics = [.init()]
            request.topics[0].name = topic
            return try await ask(key, &session, request) {
                (response: DescribeTopicPartitionsResponse) in response.topics.first?.errorCode
            }
        default: return try await askForConfigs(key, &session)
        }
    }

    private static func askForConfigs(
        _ key: ApiKey, _ session: inout Session
    ) async throws -> KafkaErrorCode {
        switch key {
        case .describeConfigs:
            var request = DescribeConfigsRequest()
            request.resources = [.init()]
            request.resources[0].resourceType = ConfigResource.topic.rawValue
            request.resources[0].resourceName = topic
            return try await ask(key, &session, request) { (response: DescribeConfigsResponse) in
                response.results.first?.errorCode
            }
        case .alterConfigs:
            var request = AlterConfigsRequest()
            request.resources = [.init()]
            request.resources[0].resourceType = ConfigResource.topic.rawValue
            request.resources[0].resourceName = topic
            return try await ask(key, &session, request) { (response: AlterConfigsResponse) in
                response.responses.first?.errorCode
            }
        default:
            var request = IncrementalAlterConfigsRequest()
            request.resources = [.init()]
            request.resources[0].resourceType = ConfigResource.topic.rawValue
            request.resources[0].resourceName = topic
            return try await ask(key, &session, request) {
                (response: IncrementalAlterConfigsResponse) in response.responses.first?.errorCode
            }
        }
    }

    private static var directoryRequest: AlterReplicaLogDirsRequest {
        var row = AlterReplicaLogDirsRequest.AlterReplicaLogDirTopic()
        (row.name, row.partitions) = (topic, [0])
        var directory = AlterReplicaLogDirsRequest.AlterReplicaLogDir()
        directory.topics = [row]
        var request = AlterReplicaLogDirsRequest()
        request.dirs = [directory]
        return request
    }

    private static func askForCluster(
        _ key: ApiKey, _ session: inout Session
    ) async throws -> KafkaErrorCode {
        switch key {
        case .describeLogDirs:
            try await ask(key, &session, DescribeLogDirsRequest()) {
                (response: DescribeLogDirsResponse) in response.errorCode
            }
        case .electLeaders:
            try await ask(key, &session, ElectLeadersRequest()) {
                (response: ElectLeadersResponse) in response.errorCode
            }
        case .alterPartitionReassignments:
            try await ask(key, &session, AlterPartitionReassignmentsRequest()) {
                (response: AlterPartitionReassignmentsResponse) in response.errorCode
            }
        case .listPartitionReassignments:
            try await ask(key, &session, ListPartitionReassignmentsRequest()) {
                (response: ListPartitionReassignmentsResponse) in response.errorCode
            }
        case .listConfigResources:
            try await ask(key, &session, ListConfigResourcesRequest()) {
                (response: ListConfigResourcesResponse) in response.errorCode
            }
        case .unregisterBroker:
            try await ask(key, &session, UnregisterBrokerRequest()) {
                (response: UnregisterBrokerResponse) in response.errorCode
            }
        case .alterReplicaLogDirs:
            try await ask(key, &session, directoryRequest) {
                (response: AlterReplicaLogDirsResponse) in
                response.results.first?.partitions.first?.errorCode
            }
        case .describeQuorum:
            try await ask(key, &session, DescribeQuorumRequest()) {
                (response: DescribeQuorumResponse) in response.errorCode
            }
        default:
            try await ask(key, &session, DescribeClusterRequest()) {
                (response: DescribeClusterResponse) in response.errorCode
            }
        }
    }
}

// Consumer groups.
extension RequestSamples {
    private static func askForConsumerGroup(
        _ key: ApiKey, _ session: inout Session
    ) async throws -> KafkaErrorCode {
        guard key == .consumerGroupHeartbeat else {
            var request = ConsumerGroupDescribeRequest()
            request.groupIds = [group]
            return try await ask(key, &session, request) {
                (response: ConsumerGroupDescribeResponse) in response.groups.first?.errorCode
            }
        }
        var request = ConsumerGroupHeartbeatRequest()
        request.groupId = group
        request.memberId = "member"
        request.rebalanceTimeoutMs = 10_000
        request.subscribedTopicNames = [topic]
        return try await ask(key, &session, request) {
            (response: ConsumerGroupHeartbeatResponse) in response.errorCode
        }
    }

    private static func askForGroup(
        _ key: ApiKey, _ session: inout Session
    ) async throws -> KafkaErrorCode {
        switch key {
        case .joinGroup:
            var request = JoinGroupRequest()
            request.groupId = group
            request.sessionTimeoutMs = 10_000
            request.protocolType = "consumer"
            request.protocols = [.init()]
            return try await ask(key, &session, request) { (response: JoinGroupResponse) in
                response.errorCode
            }
        case .heartbeat:
            var request = HeartbeatRequest()
            request.groupId = group
            return try await ask(key, &session, request) { (response: HeartbeatResponse) in
                response.errorCode
            }
        case .leaveGroup:
            var request = LeaveGroupRequest()
            request.groupId = group
            return try await ask(key, &session, request) { (response: LeaveGroupResponse) in
                response.errorCode
            }
        case .syncGroup:
            var request = SyncGroupRequest()
            request.groupId = group
            return try await ask(key, &session, request) { (response: SyncGroupResponse) in
                response.errorCode
            }
        case .findCoordinator:
            var request = FindCoordinatorRequest()
            request.coordinatorKeys = [group]
            return try await ask(key, &session, request) { (response: FindCoordinatorResponse) in
                response.coordinators.first?.errorCode
            }
        case .describeGroups:
            var request = DescribeGroupsRequest()
            request.groups = [group]
            return try await ask(key, &session, request) { (response: DescribeGroupsResponse) in
                response.groups.first?.errorCode
            }
        case .listGroups:
            return try await ask(key, &session, ListGroupsRequest()) {
                (response: ListGroupsResponse) in
                response.groups.isEmpty ? .groupAuthorizationFailed : response.errorCode
            }
        case .deleteGroups:
            var request = DeleteGroupsRequest()
            request.groupsNames = [group]
            return try await ask(key, &session, request) { (response: DeleteGroupsResponse) in
                response.results.first?.errorCode
            }
        default: return try await askForOffsets(key, &session)
        }
    }

    private static func askForOffsets(
        _ key: ApiKey, _ session: inout Session
    ) async throws -> KafkaErrorCode {
        switch key {
        case .offsetCommit:
            var request = OffsetCommitRequest()
            request.groupId = group
            request.topics = [.init()]
            request.topics[0].name = topic
            request.topics[0].partitions = [.init()]
            return try await ask(key, &session, request) { (response: OffsetCommitResponse) in
                response.topics.first?.partitions.first?.errorCode
            }
        case .offsetFetch:
            var request = OffsetFetchRequest()
            var asked = OffsetFetchRequest.OffsetFetchRequestTopics()
            asked.name = topic
            asked.partitionIndexes = [0]
            request.groups = [.init()]
            request.groups[0].groupId = group
            request.groups[0].topics = [asked]
            return try await ask(key, &session, request) { (response: OffsetFetchResponse) in
                guard let group = response.groups.first, group.errorCode == .none else {
                    return response.groups.first?.errorCode
                }
                return group.topics.first?.partitions.first?.errorCode
            }
        default:
            var request = OffsetDeleteRequest()
            request.groupId = group
            request.topics = [.init()]
            request.topics[0].name = topic
            request.topics[0].partitions = [.init()]
            return try await ask(key, &session, request) { (response: OffsetDeleteResponse) in
                guard response.errorCode == .none else { return response.errorCode }
                return response.topics.first?.partitions.first?.errorCode
            }
        }
    }
}
