// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import Records
internal import SwiftProtobuf

/// cordwood.v1.TopicService: creates, describes, changes and deletes topics.
struct TopicServiceProvider: Cordwood_V1_TopicService.ServiceProtocol {
    private let serviceContext: ServiceContext

    private var broker: GuardedBroker { serviceContext.broker }

    init(_ serviceContext: ServiceContext) {
        self.serviceContext = serviceContext
    }

    func createTopic(
        request: ServerRequest<Cordwood_V1_CreateTopicRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_CreateTopicResponse> {
        let scope = serviceContext.scope(of: request.metadata, context)
        let request = request.message
        return try await answer {
            try RequestChecks.topicName(request.name)
            guard request.partitionCount >= 0 else {
                throw Fault(
                    .invalidPartitionCount,
                    "the partition count must be between 1 and \(Broker.partitionCountMax), "
                        + "not \(request.partitionCount)")
            }
            let count = request.partitionCount == 0 ? nil : Int(request.partitionCount)
            let change = AuditChange.createTopic(partitions: count, settings: request.settings)
            let admin = try scope.recording(change.dryRun(request.validateOnly))
                .admin(ofTopic: request.name, for: .create)
            if request.automatic { try broker.checkIsNotMirrored(request.name) }
            let topic = try await admin.create(
                partitionCount: count, settings: request.settings,
                validateOnly: request.validateOnly)
            return .with { $0.topic = Cordwood_V1_Topic(topic, in: scope) }
        }
    }

    func listTopics(
        request: ServerRequest<Cordwood_V1_ListTopicsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListTopicsResponse> {
        let scope = serviceContext.scope(of: request.metadata, context)
        let topics = scope.topics.filter { !$0.isInternal }
        var response = Cordwood_V1_ListTopicsResponse()
        response.topics = topics.map { topic in
            var message = Cordwood_V1_Topic(topic, in: scope)
            if let mirror = broker.mirror(of: topic) { message.mirrorPhase = mirror.phase.word }
            return message
        }
        if request.message.statistics {
            let statistics = await TopicStatistics.collect(of: topics, in: scope, at: broker)
            for index in topics.indices { response.topics[index].statistics = statistics[index] }
        }
        return ServerResponse(message: response)
    }

    func describeTopic(
        request: ServerRequest<Cordwood_V1_DescribeTopicRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_DescribeTopicResponse> {
        let scope = serviceContext.scope(of: request.metadata, context)
        let name = request.message.name
        return try await answer {
            try RequestChecks.topicName(name)
            await broker.awaitElections { $0.name == name }
            let topic = try scope.topic(name, for: .describe)
            var response = Cordwood_V1_DescribeTopicResponse()
            response.topic = Cordwood_V1_Topic(topic, in: scope)
            let partitions = try (0..<topic.partitionCount).map { number throws(Fault) in
                try scope.partition(topic.name, number, for: .describe)
            }
            let descriptions = await broker.describe(partitions)
            // This message keeps its fields on the heap, so each append to one would copy the array.
            response.partitions = zip(partitions, descriptions).map { partition, found in
                var message = Cordwood_V1_Partition(found)
                addReplicas(of: partition, in: topic, to: &message)
                return message
            }
            if broker.servers.count <= 1 { response.soleServer = broker.nodeID }
            if let (point, now) = broker.newestPoint(of: topic) {
                response.newestPoint = .init(point, at: now)
            }
            if let (mirror, phase) = broker.mirror(of: topic) {
                response.mirror = mirror
                response.mirrorPhase = phase.word
            }
            return response
        }
    }

    func configureTopic(
        request: ServerRequest<Cordwood_V1_ConfigureTopicRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ConfigureTopicResponse> {
        let scope = serviceContext.scope(of: request.metadata, context)
        let request = request.message
        return try await answer {
            try RequestChecks.topicName(request.name)
            guard request.partitionCount == 0 else {
                let topic = try await addPartitions(request, in: scope)
                return .with { $0.topic = Cordwood_V1_Topic(topic, in: scope) }
            }
            let change = AuditChange.configureTopic(set: request.set, reset: request.reset)
            let topic = try await scope.recording(change)
                .admin(ofTopic: request.name, for: .alterConfigs)
                .configure(set: request.set, reset: request.reset)
            return .with { $0.topic = Cordwood_V1_Topic(topic, in: scope) }
        }
    }

    func previewTopicSettings(
        request: ServerRequest<Cordwood_V1_PreviewTopicSettingsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_PreviewTopicSettingsResponse> {
        let scope = serviceContext.scope(of: request.metadata, context)
        let request = request.message
        return try await answer {
            try RequestChecks.topicName(request.name)
            let change = AuditChange.configureTopic(set: request.set, reset: request.reset)
            let preview = try await scope.recording(change.dryRun(true))
                .admin(ofTopic: request.name, for: .alterConfigs)
                .preview(set: request.set, reset: request.reset)
            var response = Cordwood_V1_PreviewTopicSettingsResponse()
            if let removal = preview.removals.first {
                response.removal = Cordwood_V1_RecordRemoval(removal, named: request.name)
            }
            return response
        }
    }

    private func addPartitions(
        _ request: Cordwood_V1_ConfigureTopicRequest, in scope: RequestScope
    ) async throws(Fault) -> TopicDescription {
        guard request.set.isEmpty, request.reset.isEmpty else {
            throw Fault(
                .invalidArgument, "partitions and settings must be changed in separate requests")
        }
        let count = Int(request.partitionCount)
        return try await scope.recording(AuditChange("increase partitions to \(count)"))
            .admin(ofTopic: request.name, for: .alter)
            .createPartitions(count: count, assignment: nil, validateOnly: false)
    }

    func deleteTopic(
        request: ServerRequest<Cordwood_V1_DeleteTopicRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_DeleteTopicResponse> {
        let scope = serviceContext.scope(of: request.metadata, context)
        let name = request.message.name
        return try await answer {
            try RequestChecks.topicName(name)
            try await scope.recording(.deleteTopic).admin(ofTopic: name, for: .delete)
                .delete()
            return Cordwood_V1_DeleteTopicResponse()
        }
    }

    func getTopicDefaults(
        request: ServerRequest<Cordwood_V1_GetTopicDefaultsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_GetTopicDefaultsResponse> {
        let scope = serviceContext.scope(of: request.metadata, context)
        return try await answer {
            let admin = TopicDefaultsAdmin(try scope.broker(for: .describeConfigs))
            return .with { $0.defaults = Cordwood_V1_TopicDefaults(admin) }
        }
    }

    func configureTopicDefaults(
        request: ServerRequest<Cordwood_V1_ConfigureTopicDefaultsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ConfigureTopicDefaultsResponse> {
        let scope = serviceContext.scope(of: request.metadata, context)
        let request = request.message
        return try await answer {
            let change = AuditChange.configureTopicDefaults(set: request.set, reset: request.reset)
            let admin = TopicDefaultsAdmin(try scope.recording(change).broker(for: .alterConfigs))
            let kept = try await admin.change(set: request.set, reset: request.reset)
            var response = Cordwood_V1_ConfigureTopicDefaultsResponse()
            response.defaults = Cordwood_V1_TopicDefaults(admin)
            response.kept = kept.map { .init($0, named: scope.shownName(of: $0.topic)) }
            return response
        }
    }

    func previewTopicDefaults(
        request: ServerRequest<Cordwood_V1_PreviewTopicDefaultsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_PreviewTopicDefaultsResponse> {
        let scope = serviceContext.scope(of: request.metadata, context)
        let request = request.message
        return try await answer {
            let change = AuditChange.configureTopicDefaults(set: request.set, reset: request.reset)
            let broker = try scope.recording(change.dryRun(true)).broker(for: .alterConfigs)
            let preview = try await TopicDefaultsAdmin(broker).preview(
                set: request.set, reset: request.reset)
            var response = Cordwood_V1_PreviewTopicDefaultsResponse()
            response.removals = preview.removals.map {
                .init($0, named: scope.shownName(of: $0.topic))
            }
            response.kept = preview.kept.map { .init($0, named: scope.shownName(of: $0.topic)) }
            return response
        }
    }

    /// Deletes records at the partition's leader.
    func deleteRecords(
        request: ServerRequest<Cordwood_V1_DeleteRecordsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_DeleteRecordsResponse> {
        try await withStatus {
            let scope = serviceContext.scope(of: request.metadata, context)
            let name = Cordwood_V1_TopicPartition.with {
                $0.topic = request.message.topic
                $0.partition = request.message.partition
            }
            let change = AuditChange.deleteRecords(
                partition: name.partition, before: request.message.beforeOffset)
            let partition = try RequestChecks.partition(
                name, in: scope.recording(change), for: .delete)
            if let leader = try broker.leader(of: partition, for: request.metadata) {
                return try await serviceContext.relay.pass(request, context, in: scope, to: leader)
            }
            let before = request.message.beforeOffset
            guard before >= -1 else {
                throw Fault(
                    .invalidArgument,
                    "before_offset must be an offset, or -1 for the end, not \(before)")
            }
            let offset = try await partition.deleteRecords(
                before: before < 0 ? nil : Offset(before))
            return ServerResponse(message: .with { $0.logStartOffset = offset.rawValue })
        }
    }

    /// Adds where a partition is, unless the server is alone.
    private func addReplicas(
        of partition: Partition, in topic: TopicDescription, to message: inout Cordwood_V1_Partition
    ) {
        let servers = broker.servers
        guard servers.count > 1,
            let leadership = broker.leadership(of: topic.topicID, partition: partition.number)
        else { return }
        func name(of number: UInt32) -> String? { servers.first { $0.number == number }?.name }
        message.replicas = leadership.replicas.compactMap(name)
        message.inSyncReplicas = leadership.inSync.compactMap(name)
        let leader = broker.leader(of: partition)
        message.leader = leader?.name ?? ""
        message.leaderAddress = leader?.grpcAddress ?? ""
    }
}

extension Cordwood_V1_Topic {
    /// The message of a topic, with its settings if the caller may see them.
    init(_ topic: TopicDescription, in scope: RequestScope) {
        self.init()
        name = topic.name
        id = topic.id
        partitionCount = Int32(clamping: topic.partitionCount)
        let resource = Resource(.topic, topic.name)
        guard scope.allows(.describeConfigs, on: resource, isSilent: true) else { return }
        settings = topic.settingsWithMajority.map { Cordwood_V1_Setting($0) }
    }
}

extension Cordwood_V1_TopicDefaults {
    init(_ admin: TopicDefaultsAdmin) {
        self.init()
        settings = admin.settings.map { Cordwood_V1_Setting($0) }
        isRecorded = admin.areRecorded
    }
}

extension Cordwood_V1_Setting {
    init(_ setting: SettingDescription) {
        self.init()
        name = setting.name
        value = setting.value
        isSet = setting.isSet
    }
}

extension Cordwood_V1_Partition {
    init(_ partition: PartitionDescription) {
        self.init()
        number = Int32(clamping: partition.number)
        logStartOffset = partition.isKnown ? partition.logStartOffset.rawValue : -1
        highWatermark = partition.isKnown ? partition.highWatermark.rawValue : -1
        sizeBytes = Int64(clamping: partition.sizeBytes)
        segmentCount = Int32(clamping: partition.segmentCount)
        cleanOffset = partition.cleanOffset.rawValue
        if let found = partition.tiers { tiers = .init(found) }
        state = partition.state
        damaged = partition.damaged.map { range in
            .with {
                $0.start = range.lowerBound
                $0.end = range.upperBound
            }
        }
    }
}
