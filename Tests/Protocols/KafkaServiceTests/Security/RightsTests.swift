// SPDX-License-Identifier: Apache-2.0

import AccessCore
import BrokerRuntime
import GroupCore
import KafkaProtocol
import Records
import Testing

@testable import KafkaService

@Suite("Rights that requests need", .timeLimit(.minutes(10)))
struct RightsTests {
    /// A right with the error of a request that lacks it.
    private struct Right {
        var operation: Operation
        var kind: ResourceKind
        var refusal: KafkaErrorCode

        static func topic(_ operation: Operation) -> Right {
            Right(operation: operation, kind: .topic, refusal: .topicAuthorizationFailed)
        }
        static func group(_ operation: Operation) -> Right {
            Right(operation: operation, kind: .group, refusal: .groupAuthorizationFailed)
        }
        static func transaction(_ operation: Operation) -> Right {
            Right(
                operation: operation, kind: .transactionalID,
                refusal: .transactionalIdAuthorizationFailed)
        }

        static func cluster(_ operation: Operation) -> Right {
            Right(operation: operation, kind: .cluster, refusal: .clusterAuthorizationFailed)
        }

        /// The rule that gives the right to a client without a name.
        var rule: AccessRule {
            AccessRule(
                .allow, Principal.anonymous.name, operation, on: kind,
                kind == .cluster ? .literal(Resource.cluster.name) : .all)
        }
    }

    /// The rights that a kind of request needs.
    ///
    /// The switch has no default, so that a new kind of request needs a row.
    private static func rights(for key: ApiKey) -> [Right] {
        switch key {
        case .produce: [.topic(.write)]
        case .fetch: [.topic(.read)]
        case .metadata, .listOffsets, .offsetForLeaderEpoch, .describeTopicPartitions:
            [.topic(.describe)]
        case .createTopics: [.topic(.create)]
        case .deleteTopics, .deleteRecords: [.topic(.delete)]
        case .createPartitions: [.topic(.alter)]
        case .describeConfigs: [.topic(.describeConfigs)]
        case .alterConfigs, .incrementalAlterConfigs: [.topic(.alterConfigs)]
        case .joinGroup, .heartbeat, .leaveGroup, .syncGroup: [.group(.read)]
        case .findCoordinator, .describeGroups, .listGroups: [.group(.describe)]
        case .shareFetch, .shareAcknowledge: [.group(.read)]
        case .consumerGroupHeartbeat, .shareGroupHeartbeat: [.group(.read), .topic(.describe)]
        case .consumerGroupDescribe, .shareGroupDescribe: [.group(.describe)]
        case .deleteGroups, .deleteShareGroupOffsets: [.group(.delete)]
        case .offsetCommit, .alterShareGroupOffsets: [.group(.read), .topic(.read)]
        case .offsetFetch, .describeShareGroupOffsets: [.group(.describe), .topic(.describe)]
        case .offsetDelete: [.group(.delete), .topic(.read)]
        case .initProducerId: [.cluster(.idempotentWrite)]
        case .addPartitionsToTxn: [.transaction(.write), .topic(.write)]
        case .addOffsetsToTxn: [.transaction(.write), .group(.read)]
        case .txnOffsetCommit: [.transaction(.write), .group(.read), .topic(.read)]
        case .endTxn: [.transaction(.write)]
        case .describeTransactions, .listTransactions: [.transaction(.describe)]
        case .describeProducers: [.topic(.read)]
        case .writeTxnMarkers: [.cluster(.alter)]
        case .electLeaders, .alterPartitionReassignments: [.cluster(.alter)]
        case .alterReplicaLogDirs, .unregisterBroker: [.cluster(.alter)]
        case .describeLogDirs, .listPartitionReassignments, .describeQuorum: [.cluster(.describe)]
        case .describeAcls, .describeUserScramCredentials: [.cluster(.describe)]
        case .createAcls, .deleteAcls, .alterUserScramCredentials: [.cluster(.alter)]
        case .describeClientQuotas, .listConfigResources: [.cluster(.describeConfigs)]
        case .alterClientQuotas: [.cluster(.alterConfigs)]
        case .apiVersions, .saslHandshake, .saslAuthenticate, .describeCluster: []
        }
    }

    private static let denials: [KafkaErrorCode] = [
        .topicAuthorizationFailed, .groupAuthorizationFailed, .clusterAuthorizationFailed,
        .transactionalIdAuthorizationFailed,
    ]

    @Test("a request is refused until it has all of its rights", arguments: ApiKey.allCases)
    func rights(key: ApiKey) async throws {
        let settings = brokerSettings { $0.groups.initialRebalanceDelay = 0 }
        try await withListener(broker: settings) { listener, broker in
            _ = try await broker.createTopic(
                RequestSamples.topic, partitionCount: 1, settings: [:])
            try await KafkaTestClient.connect(to: listener) { session in
                // The group exists from here on.
                let committed = try await RequestSamples.ask(.offsetCommit, &session)
                #expect(committed == .none)
                if key == .listTransactions { try await TransactionSamples.initialize(&session) }
                var rules: [AccessRule] = []
                for (number, right) in Self.rights(for: key).enumerated() {
                    broker.publish(
                        AccessRules(rules, mode: .enforce, version: UInt64(number + 1)))
                    let code = try await RequestSamples.ask(key, &session)
                    #expect(code == right.refusal)
                    rules.append(right.rule)
                }
                broker.publish(AccessRules(rules, mode: .enforce, version: 100))
                let code = try await RequestSamples.ask(key, &session)
                #expect(!Self.denials.contains(code))
            }
        }
    }

    @Test("a forbidden topic and a missing one have the same answer")
    func hidesTopics() async throws {
        try await withListener { listener, broker in
            let topic = try await broker.createTopic("there", partitionCount: 1, settings: [:])
            broker.publish(AccessRules([], mode: .enforce, version: 1))
            try await KafkaTestClient.connect(to: listener) { session in
                func row(
                    _ name: String?, _ id: KafkaUUID = .zero
                ) async throws -> MetadataResponse.MetadataResponseTopic {
                    var asked = MetadataRequest.MetadataRequestTopic()
                    asked.name = name
                    asked.topicId = id
                    var request = MetadataRequest()
                    request.topics = [asked]
                    let response: MetadataResponse = try await session.ask(.metadata, 12, request)
                    return try #require(response.topics.first)
                }
                for name in ["there", "missing"] {
                    let row = try await row(name)
                    #expect(row.errorCode == .topicAuthorizationFailed)
                    #expect(row.topicId == .zero)
                    #expect(row.partitions.isEmpty)
                }
                let known = try await row(nil, KafkaUUID(topic.topicID))
                #expect(known.errorCode == .topicAuthorizationFailed)
                #expect(known.name == nil)
                let unknown = try await row(nil, KafkaUUID(high: 1, low: 2))
                #expect(unknown.errorCode == .unknownTopicId)
                // A list leaves it out, and the request for a missing topic has created none.
                var all = MetadataRequest()
                all.topics = nil
                let listed: MetadataResponse = try await session.ask(.metadata, 12, all)
                #expect(listed.topics.isEmpty)
                #expect(broker.topics.filter { !$0.isInternal }.map(\.name) == ["there"])
            }
        }
    }

    @Test("a waiting fetch ends with an error if its right was taken away")
    func revokes() async throws {
        try await withListener { listener, broker in
            _ = try await broker.createTopic("t", partitionCount: 1, settings: [:])
            try await KafkaTestClient.connect(to: listener) { session in
                let fetch = ProduceFetchTests.fetch("t", from: 0, wait: 60_000)
                let asked = try await session.send(.fetch, 12, fetch)
                let partition = try broker.partition("t", 0)
                // The fetch may also come after the change, and is then refused at once.
                broker.publish(AccessRules([], mode: .enforce, version: 1))
                var builder = BatchBuilder()
                builder.append(key: nil, value: [1], timestamp: Timestamp(milliseconds: 0))
                _ = try await partition.append(builder.finish())
                let response: FetchResponse = try await session.answer(.fetch, 12, asked)
                let row = try ProduceFetchTests.row(response)
                #expect(row.errorCode == .topicAuthorizationFailed)
            }
        }
    }

    @Test("in the mode watch nothing is refused")
    func watches() async throws {
        try await withListener { listener, broker in
            _ = try await broker.createTopic(
                RequestSamples.topic, partitionCount: 1, settings: [:])
            broker.publish(AccessRules([], mode: .watch, version: 1))
            try await KafkaTestClient.connect(to: listener) { session in
                let code = try await RequestSamples.ask(.produce, &session)
                #expect(code == .none)
            }
        }
    }

    @Test("clients are told their own operations when they ask")
    func operations() async throws {
        let fixture = try AdminFixture()
        _ = try await fixture.makeTopic("orders")
        let name = Principal.anonymous.name
        func asked() async throws -> [Int32] {
            var request = MetadataRequest()
            request.topics = nil
            request.includeTopicAuthorizedOperations = true
            request.includeClusterAuthorizedOperations = true
            let response: MetadataResponse = try await fixture.call(request, version: 8) {
                $0.metadata
            }
            return response.topics.map(\.topicAuthorizedOperations)
                + [response.clusterAuthorizedOperations]
        }
        // Without rules all that the resource has: the bits of Kafka's codes.
        #expect(try await asked() == [0b1101_1111_1000, 0b1_1111_1010_0000])
        fixture.broker.publish(
            AccessRules(
                [AccessRule(.allow, name, .read, on: .topic, .literal("orders"))], mode: .enforce,
                version: 1))
        #expect(try await asked() == [1 << 3 | 1 << 8, 0])
        await fixture.broker.close()
    }
}
