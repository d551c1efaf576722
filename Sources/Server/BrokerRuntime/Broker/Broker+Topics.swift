// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import ClusterCore
internal import CommitLog
internal import Disk
public import Faults
internal import Logging
internal import Records
internal import Replication
internal import Synchronization

extension Broker {
    /// The most partitions that a topic may have.
    public static let partitionCountMax = 1024

    /// Creates a topic; returns once its partitions can be written.
    ///
    /// - Parameters:
    ///   - partitionCount: 1 to 1024; the broker's default when `nil`.
    ///   - settings: Overrides of the broker's defaults.
    ///   - replicas: The number of replicas of each partition, unless `settings` has `replicas`.
    ///   - validateOnly: Check everything and create nothing.
    ///   - isInternal: Whether the server creates the topic for its own use. The name must then
    ///     begin with ``ClusterCore/TopicName/internalPrefix``, which users cannot choose.
    public func createTopic(
        _ name: String, partitionCount: Int?, settings overrides: [String: String],
        replicas: ReplicaCount = .auto, validateOnly: Bool = false, isInternal: Bool = false
    ) async throws(Fault) -> TopicDescription {
        try TopicName.check(name)
        guard TopicName.isInternal(name) == isInternal else {
            throw Fault(
                .invalidTopicName,
                "names that begin with \(TopicName.internalPrefix) are those of the server's own "
                    + "topics, and \(name) was to be \(isInternal ? "one" : "a user's")")
        }
        try checkIsNew(name)
        let count = partitionCount ?? topicDefaults.partitionCount
        try Self.check(partitionCount: count)
        let changes = try [TopicOverride]().changed(set: Self.sorted(overrides), reset: [])
        try check(changes)
        let description = try await runChange { () throws(Fault) in
            guard self.threads.cluster.current.topic(name) == nil else { throw Self.exists(name) }
            var random = SystemRandomNumberGenerator()
            let topic = ClusterState.Topic(
                id: TopicID(high: random.next(), low: random.next()), name: name,
                partitionCount: count, overrides: changes)
            let event = try self.creation(of: topic, replicas)
            if validateOnly { return self.describe(topic) }
            try self.change(event)
            return try self.find(name).description
        }
        await waitForLeaders(of: description)
        await waitForFollowers()
        return description
    }

    /// Adds partitions to a topic; returns once they can be written.
    ///
    /// Existing records stay in their partitions.
    ///
    /// - Parameters:
    ///   - count: The new total, up to 1024.
    ///   - validateOnly: Check everything and change nothing.
    public func createPartitions(
        _ name: String, count: Int, validateOnly: Bool = false
    ) async throws(Fault) -> TopicDescription {
        try Self.check(partitionCount: count)
        let description = try await runChange { () throws(Fault) in
            let entry = try self.findForChange(name)
            var topic = entry.topic
            let before = topic.partitionCount
            guard count > before else {
                throw Fault(
                    .invalidPartitionCount,
                    "\(name) has \(before) partitions, and \(count) is not more")
            }
            topic.partitionCount = count
            let event = try self.growth(of: topic, from: before)
            if validateOnly { return self.describe(topic) }
            try self.change(event)
            return try self.find(name).description
        }
        await waitForLeaders(of: description)
        await waitForFollowers()
        return description
    }

    /// Returns once the topic's partitions take records, as clients expect after a change.
    private func waitForLeaders(of topic: TopicDescription) async {
        for partition in catalog.withLock({ $0[topic.topicID] })?.partitions ?? [] {
            do throws(Fault) {
                try await partition.waitForLeadership()
            } catch  where error.code == .notLeader {
                // The other partitions would take as long.
                return
            } catch {
                // The topic exists: calls to its partition tell what is wrong with it.
            }
        }
    }

    /// Changes settings of a topic.
    ///
    /// - Parameters:
    ///   - set: Settings and their new values.
    ///   - reset: Settings to put back to the broker's defaults.
    ///   - replacesAll: Whether all other settings are reset as well.
    ///   - validateOnly: Check everything and change nothing.
    public func configureTopic(
        _ name: String, set: [String: String], reset: [String], replacesAll: Bool = false,
        validateOnly: Bool = false
    ) async throws(Fault) -> TopicDescription {
        let changes = Self.sorted(set)
        try check(changes)
        let description = try await runChange { () throws(Fault) in
            let stored = try self.findForChange(name).topic
            let reset = Set(reset + (replacesAll ? Self.replacedNames(of: stored) : [])).sorted()
            var topic = stored
            topic.overrides = try stored.overrides.changed(set: changes, reset: reset)
            try self.checkReplicas(of: topic, changes)
            if validateOnly || changes.isEmpty && reset.isEmpty { return self.describe(topic) }
            if self.threads.link != nil {
                // Only the difference, and even if it looks void here: this server may not have
                // applied a change that another one has acknowledged.
                try self.change(.topic(.configure(id: topic.id, set: changes, reset: reset)))
            } else if topic != stored {
                try self.change(.topicConfigured(id: topic.id, settings: topic.overrides))
            }
            return try self.find(name).description
        }
        if !validateOnly { try await waitForEffect() }
        return description
    }

    /// The settings that a request resets if it replaces all.
    ///
    /// Kafka's clients, which send such requests, do not know `replicas`.
    private static func replacedNames(of topic: ClusterState.Topic) -> [String] {
        (TopicSettings.names + (TopicSettings.facts + topic.overrides).map(\.name))
            .filter { $0 != ClusterState.Topic.replicasSetting }
    }

    /// Deletes a topic with its records.
    ///
    /// Its readers and writers fail with ``Faults/ErrorCode/topicNotFound``.
    ///
    /// - Parameter id: The id that the topic must have; `nil` for any.
    public func deleteTopic(_ name: String, id: TopicID? = nil) async throws(Fault) {
        try await runChange { () throws(Fault) in
            let topic = try self.findForChange(name).topic
            if let id, topic.id != id {
                throw Fault(.topicNotFound, "there is no topic \(name) with the id \(id.text)")
            }
            try self.change(.topicDeleted(id: topic.id))
        }
        // Return once the partitions were released here.
        try await threads.betweenRounds { _ in .success(()) }
    }

    /// Allocates a producer id that is never reused.
    ///
    /// Ids are reserved durably in blocks; the rest of a block is lost when the server stops.
    public func allocateProducerID() async throws(Fault) -> Int64 {
        if let loss = threads.loss { throw loss }
        if let reserved = producerIDs.withLock({ $0.popFirst() }) { return reserved }
        return try await runChange { () throws(Fault) in
            // Another call may have reserved ids meanwhile.
            if let reserved = self.producerIDs.withLock({ $0.popFirst() }) { return reserved }
            let ids = try self.reserveProducerIDs()
            self.producerIDs.withLock { $0 = ids.dropFirst() }
            return ids.lowerBound
        }
    }

    /// Producer ids that one change reserves, so that they share one sync.
    private static let producerIDBlock: Int64 = 1000

    private func reserveProducerIDs() throws(Fault) -> Range<Int64> {
        if threads.link != nil {
            let change = ServerChange.takeProducerIDs(
                serverNumber, count: UInt32(Self.producerIDBlock))
            guard case .producerIDs(let ids) = try self.change(.server(change)) else {
                throw Fault(.unexpectedAnswer, "the controller answered with no producer ids")
            }
            return ids
        }
        let first = threads.cluster.current.producerIDsEnd
        let (end, isOver) = first.addingReportingOverflow(Self.producerIDBlock)
        guard !isOver else { throw Fault(.internalError, "all producer ids are given out") }
        try change(.producerIDsReserved(upTo: end))
        return first..<end
    }

    /// The change that creates a topic, with the servers of its replicas.
    private func creation(
        of topic: ClusterState.Topic, _ replicas: ReplicaCount
    ) throws(Fault) -> ClusterEvent {
        var (topic, replicas) = (topic, replicas)
        if topic.replicaCount != .auto { replicas = topic.replicaCount }
        guard threads.link != nil else {
            try checkReplicas(of: topic, topic.overrides)
            try checkFit(of: topic, from: 0)
            return .topicCreated(
                id: topic.id, name: topic.name, partitionCount: topic.partitionCount,
                settings: topic.overrides)
        }
        let partitions = try choose(replicas, for: topic.partitionCount)
        try checkFit(partitions)
        let cluster = threads.cluster.current
        // With one server a client has no choice, so its number says nothing about later.
        if replicas != .auto, cluster.servers.count > 1,
            cluster.featureLevel >= ClusterState.movingLevel
        {
            topic.overrides = try topic.overrides.changed(
                set: [
                    TopicOverride(name: ClusterState.Topic.replicasSetting, value: replicas.text)
                ], reset: [])
        }
        try Self.check(topic.overrides, voterCount: partitions[0].voters.count)
        return .topic(
            .create(
                id: topic.id, name: topic.name, partitions: partitions, settings: topic.overrides))
    }

    /// The change that adds partitions to a topic.
    private func growth(
        of topic: ClusterState.Topic, from first: Int
    ) throws(Fault) -> ClusterEvent {
        guard threads.link != nil else {
            try checkFit(of: topic, from: first)
            return .partitionsAdded(id: topic.id, partitionCount: topic.partitionCount)
        }
        let partitions = try choose(
            topic.replicaCount, for: topic.partitionCount - first)
        try checkFit(partitions)
        return .topic(
            .addPartitions(id: topic.id, first: UInt32(first), partitions: partitions))
    }

    /// Chooses the servers of new partitions.
    func choose(
        _ replicas: ReplicaCount, for partitionCount: Int
    ) throws(Fault) -> [ReplicaSet] {
        let silent = Set(threads.cluster.servers.filter { !$0.isConnected }.map(\.number))
        let loads = threads.cluster.current.loads(
            silent: silent, capacities: threads.cluster.capacities)
        return try Placement.choose(partitionCount: partitionCount, replicas: replicas, on: loads)
    }

    /// Returns a topic that users may change; called on the change thread.
    private func findForChange(_ name: String) throws(Fault) -> Catalog.Entry {
        let entry = try find(name)
        guard !entry.description.isInternal else {
            throw Fault(
                .invalidTopicName, "\(name) is the server's own topic, which only it changes")
        }
        return entry
    }

    static func exists(_ name: String) -> Fault {
        Fault(.topicExists, "there is a topic \(name) already")
    }

    func remove(_ folder: ReplicaFolder) {
        do throws(FileError) {
            try directory.remove(folder)
        } catch  where error.reason == .notFound {
            // It was not made yet, or is gone already.
        } catch {
            logger.warning(
                "cannot remove the files of a replica that is gone; the next start tries again",
                metadata: ["folder": "\(folder.name)", "error": "\(error)"])
        }
    }

    static func sorted(_ settings: [String: String]) -> [TopicOverride] {
        TopicSettingDefinition
            .normalized(settings.map { TopicOverride(name: $0.key, value: $0.value) })
            .sorted { $0.name < $1.name }
    }
}
