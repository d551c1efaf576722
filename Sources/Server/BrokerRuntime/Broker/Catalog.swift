// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import ControlCore
internal import Coordinators
package import Faults
internal import HostCore
internal import PartitionRuntime
internal import Replication
internal import Synchronization
internal import Threading

/// The topics of the metadata log with their partitions, for lookups by callers.
///
/// Changed by the control thread; any thread may read.
final class Catalog: Sendable {
    /// A topic with its description and partitions.
    ///
    /// A class, since each lookup of a partition copies it.
    final class Entry: Sendable {
        let topic: ClusterState.Topic
        /// The settings that the topic's replicas on this server have.
        let settings: EffectiveSettings
        let description: TopicDescription
        /// Indexed by partition number.
        let partitions: [Partition]
        /// The memory that the topic takes on this server.
        let memory: PartitionMemory

        init(_ applied: AppliedTopic, partitions: [Partition]) {
            topic = applied.topic
            settings = applied.settings
            description = TopicDescription(applied)
            self.partitions = partitions
            memory = PartitionMemory(
                topicCount: 1, partitionCount: partitions.count,
                replicaCount: partitions.count(where: \.isHere))
        }
    }

    private struct State {
        var entries: [String: Entry] = [:]
        var byID: [TopicID: Entry] = [:]
        /// The keys of ``entries``, ascending.
        var sorted: [String] = []
        var version: UInt64 = 0
        /// The sum of the entries' memory, in bytes.
        var size = 0
    }

    private let state = Mutex(State())
    private let closed = Atomic(false)
    private let view: SharedView
    private let hasPeers: Bool

    init(view: SharedView, hasPeers: Bool) {
        self.view = view
        self.hasPeers = hasPeers
    }

    // MARK: Lookups

    /// All topics, by name.
    var topics: [TopicDescription] {
        state.withLock { state in state.sorted.compactMap { state.entries[$0]?.description } }
    }

    /// A number that rises whenever a topic is added or removed, or gains partitions.
    var version: UInt64 { state.withLock { $0.version } }

    /// The bytes that all topics take on this server.
    var size: Int { state.withLock { $0.size } }

    /// The names of all topics, ascending.
    var names: [String] { state.withLock { $0.sorted } }

    /// All topics with their partitions, by name.
    var all: [Entry] { state.withLock { state in state.sorted.compactMap { state.entries[$0] } } }

    /// The topic whose name has the same bytes.
    ///
    /// `String` equality takes U+212A for `K`. Names of topics are ASCII, so such spellings are longer.
    subscript(_ name: String) -> Entry? {
        state.withLock { $0.entries[name] }.flatMap {
            $0.topic.name.utf8.count == name.utf8.count ? $0 : nil
        }
    }

    subscript(_ id: TopicID) -> Entry? { state.withLock { $0.byID[id] } }

    func entry(_ name: String) throws(Fault) -> Entry {
        if let entry = self[name] { return entry }
        throw view.read { view in
            let fault = view.error(forUnknownTopic: name, hasPeers: hasPeers)
            let isOpening = fault.code == .topicNotFound && view.state.topic(name) != nil
            return isOpening ? .topicOpening : fault
        }
    }

    func entry(_ id: TopicID) throws(Fault) -> Entry {
        if let entry = self[id] { return entry }
        guard view.read({ $0.state.topic(id: id) == nil }) else { throw .topicOpening }
        throw Fault(.topicNotFound, "topic id \(id.text) does not exist")
    }

    func partition(_ topic: String, _ number: Int) throws(Fault) -> Partition {
        guard !isClosed else { throw .stopping }
        return try entry(topic).partition(number)
    }

    func partition(_ id: TopicID, _ number: Int) throws(Fault) -> Partition {
        guard !isClosed else { throw .stopping }
        return try entry(id).partition(number)
    }

    /// Whether the broker is closing, or closed.
    var isClosed: Bool { closed.load(ordering: .sequentiallyConsistent) }

    /// Refuses further lookups of partitions; returns whether the catalog was open.
    func close() -> Bool { !closed.exchange(true, ordering: .sequentiallyConsistent) }

    // MARK: Changes

    /// Adds or replaces topics, whose replicas on this server are open.
    func show(_ topics: [AppliedTopic], from replicas: ReplicaManager) {
        let entries = topics.map { applied in
            let known = self[applied.topic.id]?.partitions ?? []
            let partitions = applied.topic.placements.indices.map { number in
                let group = RaftGroupID(topic: applied.topic.id, partition: number)
                if let partition = replicas.partition(of: group) { return partition }
                guard number < known.count, !known[number].isHere else {
                    return replicas.makeRemotePartition(
                        topic: applied.topic.name, group: group, settings: applied.settings.values)
                }
                known[number].apply(applied.settings.values)
                return known[number]
            }
            return Entry(applied, partitions: partitions)
        }
        state.withLock { state in
            for entry in entries {
                let name = entry.topic.name
                let former = state.byID.updateValue(entry, forKey: entry.topic.id)
                state.size += entry.memory.size - (former?.memory.size ?? 0)
                if former?.partitions.count != entry.partitions.count { state.version += 1 }
                guard state.entries.updateValue(entry, forKey: name) == nil else { continue }
                state.sorted.insert(name, at: state.sorted.partitionPoint { $0 < name })
            }
        }
    }

    func remove(_ topics: [ClusterState.Topic]) {
        state.withLock { state in
            for topic in topics {
                state.size -= state.byID.removeValue(forKey: topic.id)?.memory.size ?? 0
                state.entries[topic.name] = nil
            }
            state.sorted = state.sorted.filter { state.entries[$0] != nil }
            state.version += 1
        }
    }
}

extension Fault {
    /// The fault for a topic that is in the cluster state, but not yet in the ``Catalog``.
    ///
    /// Opening the replicas of a topic with thousands of partitions takes seconds.
    package static let topicOpening = Fault(
        .notLeader, "the server is still opening the partitions of the topic")
}

extension Catalog.Entry {
    func partition(_ number: Int) throws(Fault) -> Partition {
        guard partitions.indices.contains(number) else {
            throw Fault(
                .partitionNotFound,
                "\(topic.name) has partitions 0 to \(partitions.count - 1), not \(number)")
        }
        return partitions[number]
    }
}

extension TopicDescription {
    init(_ applied: AppliedTopic) {
        let (topic, settings) = (applied.topic, applied.settings.values)
        let stored = (topic.isMirror ? topic.mirror?.settings ?? [] : []) + topic.overrides
        let own = Dictionary(stored.map { ($0.name, $0.value) }) { $1 }
        self.init(
            name: topic.name, topicID: topic.id, partitionCount: topic.partitionCount,
            isInternal: TopicName.isInternal(topic.name),
            settings: Set(TopicSettings.names).union(own.keys).sorted().map { name in
                SettingDescription(
                    name: name, value: settings.value(of: name) ?? own[name] ?? "",
                    isSet: own[name] != nil)
            })
        replicaCount = topic.placements.first?.wanted.servers.count ?? 1
        voterCount = topic.placements.reduce(1) { most, placement in
            max(most, placement.replicas.count { $0.role == .voter })
        }
    }
}
