// SPDX-License-Identifier: Apache-2.0

import AccessCore
import BrokerRuntime
import ClusterCore
import Coordinators
import Faults
import GRPCCore
import GRPCNIOTransportHTTP2Posix
import GroupCore
import LogAPI
import Participation
import Records
import SwiftProtobuf
import Testing
import TransactionCore

@testable import LogService

@Suite("Rights that calls need", .timeLimit(.minutes(10)))
struct RightsTests {
    /// The answer to a caller without the right.
    private enum Refusal: Equatable {
        case denied
        /// The answer lacks what the caller may not see.
        case leftOut(String)
        /// Every caller with a name has the right.
        case unauthenticated
        /// Everybody has the right.
        case none
    }

    /// A call with the right that it needs.
    private struct Row {
        var request: any Message
        var operation = Operation.describe
        var kind = ResourceKind.cluster
        var refusal = Refusal.denied

        /// The rules that give the right to everybody.
        var rules: [AccessRule] {
            guard refusal != .none, refusal != .unauthenticated else { return [] }
            return [
                AccessRule(
                    .allow, AccessRule.everybody, operation, on: kind,
                    kind == .cluster ? .literal(Resource.cluster.name) : .all)
            ]
        }

        static func topic(_ operation: Operation, _ request: some Message) -> Row {
            Row(request: request, operation: operation, kind: .topic)
        }
        static func group(_ operation: Operation, _ request: some Message) -> Row {
            Row(request: request, operation: operation, kind: .group)
        }
        static func cluster(_ operation: Operation, _ request: some Message) -> Row {
            Row(request: request, operation: operation)
        }
    }

    private static let group = "billing"
    private static let transactionalID = "writer"

    /// The row of a method; `nil` if it has none.
    private static func row(of method: String) -> Row? {
        recordRow(of: method) ?? topicOrGroupRow(of: method) ?? clusterRow(of: method)
            ?? mirrorRow(of: method) ?? memberRow(of: method) ?? transactionRow(of: method)
            ?? schemaRow(of: method) ?? bucketRow(of: method)
            ?? commonRow(of: method)
    }

    private static func recordRow(of method: String) -> Row? {
        switch method {
        case "log.v1.Log/Produce":
            .topic(.write, Log_V1_ProduceRequest.with { $0.record = .init() })
        case "log.v1.Log/ProduceStream":
            .topic(.write, Log_V1_ProduceRequest.with { $0.record = .init() })
        case "log.v1.Log/Consume":
            .topic(.read, Log_V1_ConsumeRequest())
        case "log.v1.Log/ConsumeStream":
            .topic(.read, Log_V1_ConsumeRequest())
        case "cordwood.v1.AccessService/DescribeCaller":
            Row(request: Cordwood_V1_DescribeCallerRequest(), refusal: .unauthenticated)
        case "log.v1.Log/GetServers":
            Row(request: Log_V1_GetServersRequest(), refusal: .unauthenticated)
        case "cordwood.v1.LogService/Produce":
            .topic(
                .write,
                Cordwood_V1_ProduceRequest.with {
                    $0.partition = .named("default")
                    $0.records = [.init()]
                })
        case "cordwood.v1.LogService/ProduceStream":
            .topic(
                .write,
                Cordwood_V1_ProduceStreamRequest.with {
                    $0.partition = .named("default")
                    $0.records = [.init()]
                })
        case "cordwood.v1.LogService/Consume":
            .topic(.read, Cordwood_V1_ConsumeRequest.with { $0.positions = [.at(.offset(0))] })
        case "cordwood.v1.LogService/ListOffsets":
            .topic(
                .describe, Cordwood_V1_ListOffsetsRequest.with { $0.positions = [.at(.offset(0))] })
        case "cordwood.v1.ProducerService/AllocateProducerId":
            .cluster(.idempotentWrite, Cordwood_V1_AllocateProducerIdRequest())
        default: nil
        }
    }

    private static func topicOrGroupRow(of method: String) -> Row? {
        switch method {
        case "cordwood.v1.TopicService/CreateTopic":
            .topic(.create, Cordwood_V1_CreateTopicRequest.with { $0.name = "new" })
        case "cordwood.v1.TopicService/GetTopicDefaults":
            .cluster(.describeConfigs, Cordwood_V1_GetTopicDefaultsRequest())
        case "cordwood.v1.TopicService/ConfigureTopicDefaults":
            .cluster(.alterConfigs, Cordwood_V1_ConfigureTopicDefaultsRequest())
        case "cordwood.v1.TopicService/PreviewTopicDefaults":
            .cluster(.alterConfigs, Cordwood_V1_PreviewTopicDefaultsRequest())
        case "cordwood.v1.TopicService/PreviewTopicSettings":
            .topic(
                .alterConfigs, Cordwood_V1_PreviewTopicSettingsRequest.with { $0.name = "default" })
        case "cordwood.v1.TopicService/ListTopics":
            Row(
                request: Cordwood_V1_ListTopicsRequest(), kind: .topic, refusal: .leftOut("default")
            )
        case "cordwood.v1.TopicService/DescribeTopic":
            .topic(.describe, Cordwood_V1_DescribeTopicRequest.with { $0.name = "default" })
        case "cordwood.v1.TopicService/ConfigureTopic":
            .topic(.alterConfigs, Cordwood_V1_ConfigureTopicRequest.with { $0.name = "default" })
        case "cordwood.v1.TopicService/DeleteTopic":
            .topic(.delete, Cordwood_V1_DeleteTopicRequest.with { $0.name = "default" })
        case "cordwood.v1.TopicService/DeleteRecords":
            .topic(.delete, Cordwood_V1_DeleteRecordsRequest.with { $0.topic = "default" })
        case "cordwood.v1.GroupService/ListGroups":
            Row(request: Cordwood_V1_ListGroupsRequest(), kind: .group, refusal: .leftOut(group))
        case "cordwood.v1.GroupService/DescribeGroup":
            .group(.describe, Cordwood_V1_DescribeGroupRequest.with { $0.group = group })
        case "cordwood.v1.GroupService/ResetOffsets":
            .group(
                .read,
                Cordwood_V1_ResetOffsetsRequest.with {
                    $0.group = group
                    $0.offset = 0
                })
        case "cordwood.v1.GroupService/DeleteOffsets":
            .group(.delete, Cordwood_V1_DeleteOffsetsRequest.with { $0.group = group })
        case "cordwood.v1.GroupService/ListConfiguredGroups":
            Row(request: Cordwood_V1_ListConfiguredGroupsRequest(), refusal: .unauthenticated)
        case "cordwood.v1.GroupService/GetGroupSettings":
            .group(.describeConfigs, Cordwood_V1_GetGroupSettingsRequest.with { $0.group = group })
        case "cordwood.v1.GroupService/ConfigureGroup":
            .group(.alterConfigs, Cordwood_V1_ConfigureGroupRequest.with { $0.group = group })
        case "cordwood.v1.GroupService/Heartbeat":
            .group(.read, Cordwood_V1_HeartbeatRequest.with { $0.group = group })
        case "cordwood.v1.GroupService/CommitOffsets":
            .group(.read, Cordwood_V1_CommitOffsetsRequest.with { $0.group = group })
        case "cordwood.v1.GroupService/FetchOffsets":
            .group(.describe, Cordwood_V1_FetchOffsetsRequest.with { $0.group = group })
        case "cordwood.v1.GroupService/DeleteGroup":
            .group(.delete, Cordwood_V1_DeleteGroupRequest.with { $0.group = group })
        default: nil
        }
    }

    private static func clusterRow(of method: String) -> Row? {
        switch method {
        case "cordwood.v1.ClusterService/GetClusterStatus":
            .cluster(.describe, Cordwood_V1_GetClusterStatusRequest())
        case "cordwood.v1.ClusterService/ListServers":
            .cluster(.describe, Cordwood_V1_ListServersRequest())
        case "cordwood.v1.ClusterService/ListPendingPartitions":
            .cluster(.describe, Cordwood_V1_ListPendingPartitionsRequest())
        case "cordwood.v1.ClusterService/ListClients":
            .cluster(.describe, Cordwood_V1_ListClientsRequest())
        case "cordwood.v1.ClusterService/SetServerMode":
            .cluster(.alter, Cordwood_V1_SetServerModeRequest())
        case "cordwood.v1.ClusterService/RemoveServer":
            .cluster(.alter, Cordwood_V1_RemoveServerRequest())
        case "cordwood.v1.ClusterService/MovePartition":
            .cluster(.alter, Cordwood_V1_MovePartitionRequest())
        case "cordwood.v1.ClusterService/RecoverCluster":
            .cluster(.alter, Cordwood_V1_RecoverClusterRequest())
        case "cordwood.v1.ClusterService/BalanceReplicas":
            .cluster(.alter, Cordwood_V1_BalanceReplicasRequest())
        case "cordwood.v1.AccessService/ListAccessRules":
            .cluster(.describe, Cordwood_V1_ListAccessRulesRequest())
        case "cordwood.v1.AccessService/CheckAccess":
            .cluster(.describe, Cordwood_V1_CheckAccessRequest())
        case "cordwood.v1.AccessService/ListUsers":
            .cluster(.describe, Cordwood_V1_ListUsersRequest())
        case "cordwood.v1.AccessService/AddAccessRules":
            .cluster(.alter, Cordwood_V1_AddAccessRulesRequest())
        case "cordwood.v1.AccessService/PreviewAccessRules":
            .cluster(.alter, Cordwood_V1_PreviewAccessRulesRequest())
        case "cordwood.v1.AccessService/RemoveAccessRules":
            .cluster(.alter, Cordwood_V1_RemoveAccessRulesRequest())
        case "cordwood.v1.AccessService/SetAccessMode":
            .cluster(.alter, Cordwood_V1_SetAccessModeRequest())
        case "cordwood.v1.AccessService/SetUserCredentials":
            .cluster(.alter, Cordwood_V1_SetUserCredentialsRequest())
        case "cordwood.v1.AccessService/RemoveUser":
            .cluster(.alter, Cordwood_V1_RemoveUserRequest())
        case "cordwood.v1.AccessService/ListQuotas":
            .cluster(.describeConfigs, Cordwood_V1_ListQuotasRequest())
        case "cordwood.v1.AccessService/SetQuotas":
            .cluster(.alterConfigs, Cordwood_V1_SetQuotasRequest())
        case "cordwood.v1.AccessService/ListRefusedKeys":
            .cluster(.describe, Cordwood_V1_ListRefusedKeysRequest())
        case "cordwood.v1.AccessService/RefuseKey":
            .cluster(.alter, Cordwood_V1_RefuseKeyRequest())
        case "cordwood.v1.AccessService/AcceptKey":
            .cluster(.alter, Cordwood_V1_AcceptKeyRequest())
        case "cordwood.v1.TelemetryService/GetFigures":
            .cluster(.describe, Cordwood_V1_GetFiguresRequest())
        case "cordwood.v1.TelemetryService/DescribeStorage":
            .topic(.describe, Cordwood_V1_DescribeStorageRequest.with { $0.topic = "default" })
        case "cordwood.v1.TelemetryService/GetTrace":
            .cluster(
                .describe,
                Cordwood_V1_GetTraceRequest.with { $0.traceID = String(repeating: "a", count: 32) })
        case "cordwood.v1.TelemetryService/ListTraces":
            .cluster(.alter, Cordwood_V1_ListTracesRequest())
        case "cordwood.v1.TelemetryService/SetLogLevel":
            .cluster(.alter, Cordwood_V1_SetLogLevelRequest())
        default: nil
        }
    }

    private static func bucketRow(of method: String) -> Row? {
        switch method {
        case "cordwood.v1.ClusterService/ListRestorePoints":
            .cluster(.describe, Cordwood_V1_ListRestorePointsRequest())
        case "cordwood.v1.ClusterService/AbortRestore":
            .cluster(.alter, Cordwood_V1_AbortRestoreRequest())
        case "cordwood.v1.ClusterService/VerifyObjects":
            .cluster(.alter, Cordwood_V1_VerifyObjectsRequest())
        case "cordwood.v1.ClusterService/RestoreCluster":
            .cluster(.alter, Cordwood_V1_RestoreClusterRequest())
        case "cordwood.v1.ClusterService/AdoptBucket":
            .cluster(.alter, Cordwood_V1_AdoptBucketRequest())
        case "cordwood.v1.ClusterService/ReleaseHeir":
            .cluster(.alter, Cordwood_V1_ReleaseHeirRequest())
        case "cordwood.v1.ClusterService/PreviewBucketChange":
            .cluster(.alter, Cordwood_V1_PreviewBucketChangeRequest())
        case "cordwood.v1.ClusterService/ReplaceBucket":
            .cluster(.alter, Cordwood_V1_ReplaceBucketRequest())
        case "cordwood.v1.ClusterService/AbandonBucket":
            .cluster(.alter, Cordwood_V1_AbandonBucketRequest())
        default: nil
        }
    }

    private static func mirrorRow(of method: String) -> Row? {
        switch method {
        case "cordwood.v1.ClusterService/AddMirror":
            .cluster(.alter, Cordwood_V1_AddMirrorRequest())
        case "cordwood.v1.ClusterService/ListMirrors":
            .cluster(.describe, Cordwood_V1_ListMirrorsRequest())
        case "cordwood.v1.ClusterService/PauseMirror":
            .cluster(.alter, Cordwood_V1_PauseMirrorRequest())
        case "cordwood.v1.ClusterService/ResumeMirror":
            .cluster(.alter, Cordwood_V1_ResumeMirrorRequest())
        case "cordwood.v1.ClusterService/RemoveMirror":
            .cluster(.alter, Cordwood_V1_RemoveMirrorRequest())
        case "cordwood.v1.ClusterService/SyncMirror":
            .cluster(.alter, Cordwood_V1_SyncMirrorRequest())
        case "cordwood.v1.ClusterService/PromoteTopics":
            .cluster(.alter, Cordwood_V1_PromoteTopicsRequest())
        case "cordwood.v1.ClusterService/ListMirrorRules":
            .cluster(.alter, Cordwood_V1_ListMirrorRulesRequest())
        case "cordwood.v1.ClusterService/DescribeMirrorSource":
            .cluster(.alter, Cordwood_V1_DescribeMirrorSourceRequest())
        case "cordwood.v1.ClusterService/ReadMirrorSource":
            .cluster(.alter, Cordwood_V1_ReadMirrorSourceRequest())
        default: nil
        }
    }

    private static func memberRow(of method: String) -> Row? {
        switch method {
        case "cordwood.v1.MemberService/ListMembers":
            .cluster(.describe, Cordwood_V1_ListMembersRequest())
        case "cordwood.v1.MemberService/WatchMembers":
            .cluster(.describe, Cordwood_V1_WatchMembersRequest())
        case "cordwood.v1.MemberService/GetRoundTrip":
            .cluster(.describe, Cordwood_V1_GetRoundTripRequest())
        case "cordwood.v1.MemberService/CheckReachability":
            .cluster(.describe, Cordwood_V1_CheckReachabilityRequest())
        case "cordwood.v1.MemberService/ListKeys":
            .cluster(.describe, Cordwood_V1_ListKeysRequest())
        case "cordwood.v1.MemberService/JoinMembers":
            .cluster(.alter, Cordwood_V1_JoinMembersRequest())
        case "cordwood.v1.MemberService/LeaveMembers":
            .cluster(.alter, Cordwood_V1_LeaveMembersRequest())
        case "cordwood.v1.MemberService/ForceLeave":
            .cluster(.alter, Cordwood_V1_ForceLeaveRequest())
        case "cordwood.v1.MemberService/SendEvent":
            .cluster(.alter, Cordwood_V1_SendEventRequest())
        case "cordwood.v1.MemberService/QueryMembers":
            .cluster(.alter, Cordwood_V1_QueryMembersRequest())
        case "cordwood.v1.MemberService/ChangeKey":
            .cluster(.alter, Cordwood_V1_ChangeKeyRequest())
        default: nil
        }
    }

    private static func transactionRow(of method: String) -> Row? {
        switch method {
        case "cordwood.v1.TransactionService/ListTransactions":
            Row(
                request: Cordwood_V1_ListTransactionsRequest.with { $0.all = true },
                kind: .transactionalID,
                refusal: .leftOut(transactionalID))
        case "cordwood.v1.TransactionService/DescribeTransaction":
            Row(
                request: Cordwood_V1_DescribeTransactionRequest.with { $0.id = transactionalID },
                kind: .transactionalID)
        case "cordwood.v1.TransactionService/AbortTransaction":
            Row(
                request: Cordwood_V1_AbortTransactionRequest.with { $0.id = transactionalID },
                operation: .write,
                kind: .transactionalID)
        default: nil
        }
    }

    private static func schemaRow(of method: String) -> Row? {
        switch method {
        case "cordwood.v1.SchemaService/ListSubjects":
            Row(request: Cordwood_V1_ListSubjectsRequest(), refusal: .unauthenticated)
        case "cordwood.v1.SchemaService/DescribeSubject":
            .topic(.describe, Cordwood_V1_DescribeSubjectRequest.with { $0.subject = "t-value" })
        case "cordwood.v1.SchemaService/GetSchema":
            .topic(.describe, Cordwood_V1_GetSchemaRequest.with { $0.subject = "t-value" })
        case "cordwood.v1.SchemaService/RegisterSchema":
            .topic(
                .write,
                Cordwood_V1_RegisterSchemaRequest.with {
                    ($0.subject, $0.schema.text) = ("t-value", #""int""#)
                })
        case "cordwood.v1.SchemaService/CheckSchema":
            .topic(
                .describe,
                Cordwood_V1_CheckSchemaRequest.with {
                    ($0.subject, $0.schema.text) = ("t-value", #""int""#)
                })
        case "cordwood.v1.SchemaService/DeleteSchema":
            .topic(.delete, Cordwood_V1_DeleteSchemaRequest.with { $0.subject = "t-value" })
        case "cordwood.v1.SchemaService/ReserveSchemaIds":
            .cluster(.alter, Cordwood_V1_ReserveSchemaIdsRequest())
        case "cordwood.v1.SchemaService/ConfigureSubject":
            .topic(
                .alterConfigs,
                Cordwood_V1_ConfigureSubjectRequest.with {
                    ($0.subject, $0.level) = ("t-value", "FULL")
                })
        default: nil
        }
    }

    private static func commonRow(of method: String) -> Row? {
        switch method {
        case "grpc.health.v1.Health/Check":
            Row(request: Grpc_Health_V1_HealthCheckRequest(), refusal: .none)
        case "grpc.health.v1.Health/Watch":
            Row(request: Grpc_Health_V1_HealthCheckRequest(), refusal: .none)
        case "grpc.reflection.v1.ServerReflection/ServerReflectionInfo":
            Row(request: Grpc_Reflection_V1_ServerReflectionRequest(), refusal: .unauthenticated)
        case "grpc.reflection.v1alpha.ServerReflection/ServerReflectionInfo":
            Row(request: Grpc_Reflection_V1_ServerReflectionRequest(), refusal: .unauthenticated)
        default: nil
        }
    }

    @Test("every call of the server is refused without its right, and served with it")
    func rights() async throws {
        try await BrokerFixture.run { fixture in
            let broker = fixture.broker
            try await Self.commit(at: broker)
            try await Self.initializeProducer(at: broker)
            let services = LogServices.make(
                broker: broker, settings: LogServiceSettings(), servers: fixture.servers,
                gossip: AbsentGossip(name: "node-1", cluster: "cordwood"))
            let alice = services.callers.add(
                Caller(principal: Principal(name: "alice", proof: .certificate), host: "::1"))
            var router = RPCRouter<HTTP2ServerTransport.Posix>()
            for service in services.services { service.registerMethods(with: &router) }
            let methods = router.methods.sorted {
                $0.fullyQualifiedMethod < $1.fullyQualifiedMethod
            }
            try await withServer(services.services) { client in
                broker.publish(AccessRules([], mode: .enforce, version: 1))
                for method in methods {
                    let name = method.fullyQualifiedMethod
                    let row = try #require(Self.row(of: name), "\(name) has no row")
                    let answer = try await Self.call(client, method, row, from: nil)
                    #expect(Self.refuses(answer, as: row.refusal), "\(name): \(answer)")
                }
                // Deletions come last: the other calls need the topic and the group.
                let (others, deleting) = (
                    methods.filter { !$0.method.hasPrefix("Delete") },
                    methods.filter { $0.method.hasPrefix("Delete") }
                )
                for (number, method) in (others + deleting).enumerated() {
                    let name = method.fullyQualifiedMethod
                    let row = try #require(Self.row(of: name))
                    broker.publish(
                        AccessRules(row.rules, mode: .enforce, version: UInt64(number + 2)))
                    let answer = try await Self.call(client, method, row, from: alice)
                    #expect(
                        row.refusal == .none || !Self.refuses(answer, as: row.refusal),
                        "\(name): \(answer)")
                }
                services.drain.begin()
            }
        }
    }

    /// Makes a transactional id.
    private static func initializeProducer(at broker: Broker) async throws {
        let id = try #require(TransactionalID(transactionalID))
        let reply = await withCheckedContinuation { continuation in
            TransactionCoordinator(beside: broker.groups).perform(
                .initialize(id, timeout: 60_000, stated: nil)
            ) { continuation.resume(returning: $0) }
        }
        #expect(reply.error == nil)
    }

    /// Makes a group with a committed offset.
    private static func commit(at broker: Broker) async throws {
        let topic = try broker.topic("default")
        let answer = await broker.groups.offsetCommit(
            OffsetCommit(
                groupID: group, generation: -1, memberID: "", instanceID: nil, retention: nil,
                entries: [
                    OffsetCommit.Entry(
                        topic: topic.name, topicID: topic.topicID.number, partition: 0,
                        offset: Offset(0), leaderEpoch: -1, metadata: "")
                ]))
        #expect(answer.errors == [nil])
    }

    /// The first message of an answer, or the code that the call fails with.
    private enum Answer {
        case message([UInt8])
        case failure(RPCError.Code)
    }

    private static func refuses(_ answer: Answer, as refusal: Refusal) -> Bool {
        switch (answer, refusal) {
        case (.failure(let code), .denied): code == .permissionDenied
        // A stream of batches has the error in its answers.
        case (.message(let bytes), .denied): contains(bytes, ErrorCode.accessDenied.text)
        case (.message(let bytes), .leftOut(let name)): !contains(bytes, name)
        case (.failure(let code), .unauthenticated): code == .unauthenticated
        case (.message, .none): true
        default: false
        }
    }

    private static func contains(_ bytes: [UInt8], _ text: String) -> Bool {
        bytes.firstRange(of: Array(text.utf8)) != nil
    }

    /// Makes a call of any kind.
    ///
    /// - Parameter caller: The number of the caller's connection; `nil` for one without a name.
    private static func call(
        _ client: GRPCClient<HTTP2ClientTransport.Posix>, _ method: MethodDescriptor, _ row: Row,
        from caller: UInt64?
    ) async throws -> Answer {
        let bytes: [UInt8] = try row.request.serializedBytes()
        var options = CallOptions.defaults
        // A permitted stream may wait for news; a refusal has to arrive.
        options.timeout = caller == nil && row.refusal != .none ? .seconds(60) : .seconds(1)
        let metadata: Metadata = caller.map { [CallerTable.key: "\($0)"] } ?? [:]
        do {
            return try await client.bidirectionalStreaming(
                request: StreamingClientRequest(metadata: metadata) { try await $0.write(bytes) },
                descriptor: method, serializer: PlainBytes(), deserializer: PlainBytes(),
                options: options
            ) { response in
                for try await message in response.messages { return .message(message) }
                return .message([])
            }
        } catch let error as RPCError {
            return .failure(error.code)
        }
    }
}

/// Messages that stay bytes.
private struct PlainBytes: MessageSerializer, MessageDeserializer {
    func serialize<Bytes: GRPCContiguousBytes>(_ message: [UInt8]) throws -> Bytes {
        Bytes(message)
    }

    func deserialize<Bytes: GRPCContiguousBytes>(_ bytes: Bytes) throws -> [UInt8] {
        bytes.withUnsafeBytes { Array($0) }
    }
}
