// SPDX-License-Identifier: Apache-2.0

internal import LogAPI
public import Records
internal import Synchronization

extension CordwoodClient {
    /// Creates a topic, and returns once its partitions accept records.
    ///
    /// - Parameters:
    ///   - name: 1 to 249 characters out of `A-Z a-z 0-9 . _ -`.
    ///   - partitions: 1 to 10,000; the server's default when `nil`.
    ///   - settings: Settings that differ from the server's defaults, such as `retention.ms`.
    ///   - validateOnly: Only check the request, without creating the topic.
    /// - Throws: ``CordwoodError/Code/topicExists``, ``CordwoodError/Code/invalidTopicName``,
    ///   ``CordwoodError/Code/invalidPartitionCount``, ``CordwoodError/Code/unknownSetting``,
    ///   ``CordwoodError/Code/invalidSetting``.
    @discardableResult
    public func createTopic(
        _ name: String, partitions: Int? = nil, settings: [String: String] = [:],
        validateOnly: Bool = false
    ) async throws(CordwoodError) -> Topic {
        var request = Cordwood_V1_CreateTopicRequest()
        request.name = name
        if let partitions {
            guard let count = Int32(exactly: partitions), count > 0 else {
                throw CordwoodError(
                    .invalidPartitionCount,
                    "the partition count must be 1 to 10000, not \(partitions)")
            }
            request.partitionCount = count
        }
        request.settings = settings
        request.validateOnly = validateOnly
        return try await create(request)
    }

    /// Creates a topic for a producer that has not asked for it, unless a mirror covers the name.
    package func createTopic(automatically name: String) async throws(CordwoodError) -> Topic {
        var request = Cordwood_V1_CreateTopicRequest()
        request.name = name
        request.automatic = true
        return try await create(request)
    }

    private func create(_ request: Cordwood_V1_CreateTopicRequest) async throws(CordwoodError)
        -> Topic
    {
        let answer = try await call(request)
        return Topic(answer.topic)
    }

    /// Lists all topics, by name.
    public func listTopics() async throws(CordwoodError) -> [Topic] {
        let answer = try await read(Cordwood_V1_ListTopicsRequest())
        return answer.topics.map(Topic.init)
    }

    /// Lists all topics with their statistics, for which the server asks each other server once.
    package func listTopicsWithStatistics() async throws(CordwoodError) -> [Topic] {
        var request = Cordwood_V1_ListTopicsRequest()
        request.statistics = true
        return try await read(request).topics.map(Topic.init)
    }

    /// Returns a topic and the state of its partitions.
    ///
    /// - Throws: ``CordwoodError/Code/topicNotFound``.
    public func describeTopic(_ name: String) async throws(CordwoodError) -> TopicDescription {
        var request = Cordwood_V1_DescribeTopicRequest()
        request.name = name
        let answer = try await read(request)
        servers.noteLeaders(answer.partitions, of: name)
        return TopicDescription(
            topic: Topic(answer.topic),
            partitions: answer.partitions.map(PartitionDescription.init),
            newestPoint: answer.hasNewestPoint ? answer.newestPoint : nil,
            mirror: answer.hasMirror ? answer.mirror : nil,
            mirrorPhase: answer.hasMirrorPhase ? answer.mirrorPhase : nil,
            soleServer: answer.hasSoleServer ? answer.soleServer : nil
        )
    }

    /// Changes settings of a topic, with immediate effect.
    ///
    /// - Parameters:
    ///   - name: The topic.
    ///   - set: Settings and their new values.
    ///   - reset: Settings to return to the server's defaults.
    /// - Throws: ``CordwoodError/Code/topicNotFound``, ``CordwoodError/Code/unknownSetting``,
    ///   ``CordwoodError/Code/invalidSetting``.
    @discardableResult
    public func configureTopic(
        _ name: String, set: [String: String] = [:], reset: [String] = []
    ) async throws(CordwoodError) -> Topic {
        var request = Cordwood_V1_ConfigureTopicRequest()
        request.name = name
        request.set = set
        request.reset = reset
        let answer = try await call(request)
        return Topic(answer.topic)
    }

    /// Adds partitions to a topic, up to a total.
    package func addPartitions(to name: String, total: Int) async throws(CordwoodError) -> Topic {
        guard let count = Int32(exactly: total), count > 0 else {
            throw CordwoodError(
                .invalidPartitionCount, "the partition count must be 1 to 10000, not \(total)")
        }
        var request = Cordwood_V1_ConfigureTopicRequest()
        request.name = name
        request.partitionCount = count
        let answer = try await call(request)
        guard answer.topic.partitionCount >= count else {
            throw CordwoodError(
                .unexpectedAnswer, "the server is too old to add partitions over gRPC")
        }
        return Topic(answer.topic)
    }

    /// Returns the defaults of topic settings.
    public func topicDefaults() async throws(CordwoodError) -> DefaultTopicSettings {
        let answer = try await read(Cordwood_V1_GetTopicDefaultsRequest())
        return DefaultTopicSettings(answer.defaults)
    }

    /// Changes a cluster's defaults of topic settings, with immediate effect on existing topics too.
    ///
    /// These keep their cleanup policy and their tiering if they could lose records otherwise;
    /// ``DefaultTopicSettings/keepingTopics`` names them.
    ///
    /// - Parameters:
    ///   - set: Defaults and their new values.
    ///   - reset: Defaults to return to their built-in values.
    /// - Throws: ``CordwoodError/Code/unknownSetting``; ``CordwoodError/Code/invalidSetting``, also from
    ///   a standalone server, which follows its own configuration.
    @discardableResult
    public func configureTopicDefaults(
        set: [String: String] = [:], reset: [String] = []
    ) async throws(CordwoodError) -> DefaultTopicSettings {
        var request = Cordwood_V1_ConfigureTopicDefaultsRequest()
        request.set = set
        request.reset = reset
        let answer = try await call(request)
        return DefaultTopicSettings(answer.defaults, kept: answer.kept)
    }

    /// Deletes a topic and all its records.
    ///
    /// - Throws: ``CordwoodError/Code/topicNotFound``.
    public func deleteTopic(_ name: String) async throws(CordwoodError) {
        var request = Cordwood_V1_DeleteTopicRequest()
        request.name = name
        try await call(request)
        partitionCounts.withLock { _ = $0.removeValue(forKey: name) }
    }

    /// Deletes the records of a partition before an offset.
    ///
    /// - Parameters:
    ///   - topic: The topic.
    ///   - partition: The partition's number.
    ///   - offset: The first offset to keep; deletes all records when `nil`.
    /// - Returns: The partition's new first offset.
    /// - Throws: ``CordwoodError/Code/topicNotFound``, ``CordwoodError/Code/partitionNotFound``,
    ///   ``CordwoodError/Code/offsetOutOfRange``.
    @discardableResult
    public func deleteRecords(
        _ topic: String, partition: Int, before offset: Offset?
    ) async throws(CordwoodError) -> Offset {
        var request = Cordwood_V1_DeleteRecordsRequest()
        request.topic = topic
        request.partition = try partitionNumber(partition)
        request.beforeOffset = offset?.rawValue ?? -1
        let answer = try await servers.call(for: (topic, partition)) { server, options in
            try await server.send(request, options: options)
        }
        return Offset(answer.logStartOffset)
    }

    /// The partition's number as a protobuf field.
    func partitionNumber(_ partition: Int) throws(CordwoodError) -> Int32 {
        guard let number = Int32(exactly: partition), number >= 0 else {
            throw CordwoodError(.partitionNotFound, "partition \(partition) does not exist")
        }
        return number
    }
}

extension Topic {
    init(_ message: Cordwood_V1_Topic) {
        self.init(
            name: message.name, id: message.id, partitionCount: Int(message.partitionCount),
            settings: message.settings.map {
                Setting(name: $0.name, value: $0.value, isSet: $0.isSet)
            }, statistics: message.hasStatistics ? message.statistics : nil)
    }
}

extension PartitionDescription {
    init(_ message: Cordwood_V1_Partition) {
        self.init(
            number: Int(message.number), logStartOffset: Offset(message.logStartOffset),
            highWatermark: Offset(message.highWatermark), sizeBytes: message.sizeBytes,
            segmentCount: Int(message.segmentCount), state: message.state,
            leaderAddress: message.leaderAddress.isEmpty ? nil : message.leaderAddress,
            replicas: message.replicas,
            // A range that ends before its start counts as empty.
            damaged: message.damaged.map { Offset($0.start)..<Offset(max($0.start, $0.end)) },
            cleanOffset: Offset(message.cleanOffset), tiers: message.hasTiers ? message.tiers : nil,
            leader: message.leader.isEmpty ? nil : message.leader,
            inSyncReplicas: message.inSyncReplicas)
    }
}
