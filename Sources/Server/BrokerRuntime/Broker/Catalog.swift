// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore

/// The topics of the metadata log with their partitions, for lookups by callers.
///
/// Changed by the control thread, read by any thread, guarded by a mutex.
struct Catalog {
    /// A topic with its description and partitions.
    struct Entry {
        var topic: ClusterState.Topic
        /// The settings that the topic's replicas on this server have.
        var settings: EffectiveSettings
        var description: TopicDescription
        /// Indexed by partition number.
        var partitions: [Partition]
    }

    private(set) var cluster: ClusterState
    private var entries: [String: Entry] = [:]
    private var names: [TopicID: String] = [:]
    var isClosed = false

    init(cluster: ClusterState) {
        self.cluster = cluster
    }

    /// All topics, by name.
    var topics: [TopicDescription] { cluster.topics.compactMap { entries[$0.name]?.description } }

    /// All topics with their partitions, by name.
    var all: [Entry] { cluster.topics.compactMap { entries[$0.name] } }

    /// The ids of all topics.
    var ids: Set<TopicID> { Set(names.keys) }

    /// The topic whose name has the same bytes; `String` equality takes U+212A for `K`.
    subscript(_ name: String) -> Entry? {
        entries[name].flatMap { $0.topic.name.utf8.elementsEqual(name.utf8) ? $0 : nil }
    }

    subscript(_ id: TopicID) -> Entry? { names[id].flatMap { entries[$0] } }

    /// Adds or replaces a topic.
    mutating func show(_ entry: Entry, in cluster: ClusterState) {
        self.cluster = cluster
        entries[entry.topic.name] = entry
        names[entry.topic.id] = entry.topic.name
    }

    mutating func remove(_ topic: ClusterState.Topic, in cluster: ClusterState) {
        self.cluster = cluster
        entries[topic.name] = nil
        names[topic.id] = nil
    }
}
