// SPDX-License-Identifier: Apache-2.0

/// A partition by its topic's id.
public struct GroupPartition: Sendable, Hashable, Comparable {
    public var topicID: UInt128
    public var partition: Int32

    public init(topicID: UInt128, partition: Int32) {
        self.topicID = topicID
        self.partition = partition
    }

    public static func < (left: GroupPartition, right: GroupPartition) -> Bool {
        left.topicID == right.topicID
            ? left.partition < right.partition : left.topicID < right.topicID
    }
}

/// A member's partitions of one topic.
public struct TopicAssignment: Sendable, Equatable {
    public var topicID: UInt128
    public var name: String
    /// Ascending.
    public var partitions: [Int32]

    public init(topicID: UInt128, name: String, partitions: [Int32]) {
        self.topicID = topicID
        self.name = name
        self.partitions = partitions
    }
}

extension [TopicAssignment] {
    /// The partitions of all topics, as a heartbeat reports them.
    public var groupPartitions: [GroupPartition] {
        flatMap { topic in
            topic.partitions.map { GroupPartition(topicID: topic.topicID, partition: $0) }
        }
    }
}

extension [GroupPartition] {
    /// The numbers of consecutive partitions with the same topic.
    var runsByTopic: [(topicID: UInt128, numbers: [Int32])] {
        var runs: [(topicID: UInt128, numbers: [Int32])] = []
        for element in self {
            if runs.last?.topicID != element.topicID { runs.append((element.topicID, [])) }
            runs[runs.count - 1].numbers.append(element.partition)
        }
        return runs
    }
}
