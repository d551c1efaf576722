// SPDX-License-Identifier: Apache-2.0

/// A topic whose partitions can be assigned.
public struct GroupTopic: Sendable, Equatable {
    public var id: UInt128
    public var name: String
    public var partitionCount: Int

    public init(id: UInt128, name: String, partitionCount: Int) {
        self.id = id
        self.name = name
        self.partitionCount = partitionCount
    }
}

/// Topics, looked up by name or id.
public struct GroupTopics: Sendable {
    /// Ascending by id.
    let all: [GroupTopic]
    // Only for lookups: their order differs in each process.
    private var indexesByName: [String: Int] = [:]
    private var indexesByID: [UInt128: Int] = [:]

    /// Indexes topics with distinct ids and names, given in any order.
    public init(_ topics: [GroupTopic] = []) {
        all = topics.sorted { $0.id < $1.id }
        for (index, topic) in all.enumerated() {
            indexesByName[topic.name] = index
            indexesByID[topic.id] = index
        }
    }

    func index(named name: String) -> Int? { indexesByName[name] }

    subscript(name name: String) -> GroupTopic? { indexesByName[name].map { all[$0] } }
    subscript(id id: UInt128) -> GroupTopic? { indexesByID[id].map { all[$0] } }

    /// Replaces topic names by ids, and omits unknown partitions.
    func identify(_ partitions: [TopicPartition]) -> [GroupPartition] {
        partitions.compactMap { named in
            guard let topic = self[name: named.topic], named.partition >= 0,
                named.partition < topic.partitionCount
            else { return nil }
            return GroupPartition(topicID: topic.id, partition: named.partition)
        }
    }

    /// Groups sorted partitions by topic, and omits unknown topics.
    func assignments(of partitions: [GroupPartition]) -> [TopicAssignment] {
        partitions.runsByTopic.compactMap { id, numbers in
            self[id: id].map { TopicAssignment(topicID: id, name: $0.name, partitions: numbers) }
        }
    }

    /// Replaces the topic ids of sorted partitions by names, and sorts by those.
    func name(_ partitions: [GroupPartition]) -> [TopicPartition] {
        assignments(of: partitions).sorted { $0.name < $1.name }.flatMap { topic in
            topic.partitions.map { TopicPartition(topic: topic.name, partition: $0) }
        }
    }
}
