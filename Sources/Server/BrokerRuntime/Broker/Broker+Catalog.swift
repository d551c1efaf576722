// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
internal import Disk
public import Faults
internal import Logging
internal import Synchronization

// MARK: Lookup

extension Broker {
    /// All topics, sorted by name, internal ones included.
    public var topics: [TopicDescription] { catalog.withLock { $0.topics } }

    /// Returns the topic with a name.
    public func topic(_ name: String) throws(Fault) -> TopicDescription {
        guard let entry = catalog.withLock({ $0[name] }) else { throw noTopic(name) }
        return entry.description
    }

    /// Returns the topic with an id.
    public func topic(id: TopicID) throws(Fault) -> TopicDescription {
        guard let entry = catalog.withLock({ $0[id] }) else {
            throw Fault(.topicNotFound, "there is no topic with the id \(id.text)")
        }
        return entry.description
    }

    /// Returns a partition of a topic.
    ///
    /// Cheap, but a stream should keep the result instead of calling this for each message.
    public func partition(_ topic: String, _ number: Int) throws(Fault) -> Partition {
        let (entry, isClosed) = catalog.withLock { ($0[topic], $0.isClosed) }
        if isClosed { throw Self.stopping }
        guard let entry else { throw noTopic(topic) }
        return try Self.partition(number, of: entry)
    }

    /// Whether a topic has a partition, wherever its replicas are.
    public func hasPartition(_ topic: String, _ number: Int) -> Bool {
        catalog.withLock { $0[topic]?.partitions.indices.contains(number) } ?? false
    }

    /// Returns a partition of the topic with an id.
    public func partition(id: TopicID, number: Int) throws(Fault) -> Partition {
        let (entry, isClosed) = catalog.withLock { ($0[id], $0.isClosed) }
        if isClosed { throw Self.stopping }
        guard let entry else {
            throw Fault(.topicNotFound, "there is no topic with the id \(id.text)")
        }
        return try Self.partition(number, of: entry)
    }

    /// Whether this server knows a topic with an id.
    func hasTopic(_ number: UInt128) -> Bool {
        let id = TopicID(
            high: UInt64(truncatingIfNeeded: number >> 64), low: UInt64(truncatingIfNeeded: number))
        return catalog.withLock { $0[id] != nil }
    }

    /// The path of the data directory.
    public var dataDirectory: String { directory.path }

    /// The size and the free space of the data directory's disk, in bytes.
    public func space() async throws(Fault) -> (total: UInt64, free: UInt64) {
        let directory = directory
        return try await threads.readers.run { () throws(Fault) in
            do throws(FileError) {
                let space = try directory.fileSystem.space(at: directory.path)
                return (space.total, space.free)
            } catch {
                throw Fault(error)
            }
        }
    }

    private static func partition(
        _ number: Int, of entry: Catalog.Entry
    ) throws(Fault) -> Partition {
        guard entry.partitions.indices.contains(number) else {
            throw Fault(
                .partitionNotFound,
                "\(entry.topic.name) has partitions 0 to \(entry.partitions.count - 1), "
                    + "not \(number)")
        }
        return entry.partitions[number]
    }

    func noTopic(_ name: String) -> Fault {
        do throws(Fault) {
            try TopicName.check(name)
        } catch {
            return error
        }
        guard hasJoined.load(ordering: .relaxed) || threads.link == nil else {
            return Fault(
                .unreachable,
                "the server has not heard yet whether there is a topic \(name) in its cluster")
        }
        return Fault(.topicNotFound, "there is no topic \(name)")
    }

    func find(_ name: String) throws(Fault) -> Catalog.Entry {
        guard let entry = catalog.withLock({ $0[name] }) else { throw noTopic(name) }
        return entry
    }

    /// The topic defaults that act on this server.
    public var topicDefaults: TopicDefaults {
        TopicDefaults(of: threads.cluster.current, configured: settings.configuredDefaults)
    }

    /// The effective settings of a topic: its overrides over the defaults.
    func effectiveSettings(of topic: ClusterState.Topic) -> TopicSettings {
        topicDefaults.settings(of: topic).values
    }

    func describe(_ topic: ClusterState.Topic) -> TopicDescription {
        let settings = effectiveSettings(of: topic)
        let own = Dictionary(topic.overrides.map { ($0.name, $0.value) }) { $1 }
        return TopicDescription(
            name: topic.name, topicID: topic.id, partitionCount: topic.partitionCount,
            isInternal: TopicName.isInternal(topic.name),
            settings: Set(TopicSettings.names).union(own.keys).sorted().map { name in
                SettingDescription(
                    name: name, value: settings.value(of: name) ?? own[name] ?? "",
                    isSet: own[name] != nil)
            })
    }

    // MARK: Catalog updates, on the control thread

    /// Publishes a topic and its partitions in the catalog, and applies its settings if they have
    /// changed.
    ///
    /// This is the only place where settings take effect on open replicas, on every server alike.
    func publish(_ topic: ClusterState.Topic, _ partitions: [Partition], in cluster: ClusterState) {
        let settings = topicDefaults.settings(of: topic)
        let entry = Catalog.Entry(
            topic: topic, settings: settings, description: describe(topic), partitions: partitions)
        let before = catalog.withLock { catalog in
            defer { catalog.show(entry, in: cluster) }
            return catalog[topic.id]?.settings
        }
        if !settings.unsupported.isEmpty, settings.unsupported != before?.unsupported {
            logger.error(
                "a topic has settings that this release does not support; its retention is suspended",
                metadata: ["topic": "\(topic.name)", "settings": "\(settings.unsupported.text)"])
        }
        // A new topic's partitions were made with these settings.
        guard let before, before.values != settings.values else { return }
        for partition in partitions { partition.apply(settings.values) }
        threads.queue.push(
            .run { thread in
                for partition in partitions {
                    thread.configure(
                        partition, settings.values.logSettings, settings.values.durability)
                }
            })
    }
}
