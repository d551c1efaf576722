// SPDX-License-Identifier: Apache-2.0

/// A pure function that gives each partition of a subscribed topic to one of its subscribers.
public enum Assignor: String, Sendable, CaseIterable {
    /// Balances the number of partitions over all topics, and moves few of them; the default.
    case uniform
    /// Divides each topic into consecutive ranges in the order of the members.
    ///
    /// Topics with the same subscribers and partition count are divided alike.
    case range

    /// A member to assign to.
    public struct Member: Sendable {
        /// The distinct indexes of the subscribed topics.
        public var topics: [Int]
        /// The member's previous target.
        public var current: [GroupPartition]

        public init(topics: [Int], current: [GroupPartition] = []) {
            self.topics = topics
            self.current = current
        }
    }

    /// Returns the sorted partitions of each member, in the order of the members.
    public func assign(_ topics: [GroupTopic], to members: [Member]) -> [[GroupPartition]] {
        var subscribers = [[Int32]](repeating: [], count: topics.count)
        for (index, member) in members.enumerated() {
            for topic in member.topics { subscribers[topic].append(Int32(index)) }
        }
        switch self {
        case .uniform:
            var assignment = UniformAssignment(topics, subscribers: subscribers)
            return assignment.compute(for: members)
        case .range: return Self.ranges(of: topics, subscribers, memberCount: members.count)
        }
    }

    private static func ranges(
        of topics: [GroupTopic], _ subscribers: [[Int32]], memberCount: Int
    ) -> [[GroupPartition]] {
        var result = [[GroupPartition]](repeating: [], count: memberCount)
        for (topic, members) in zip(topics, subscribers) where !members.isEmpty {
            let (share, extra) = topic.partitionCount.quotientAndRemainder(
                dividingBy: members.count)
            for (rank, member) in members.prefix(topic.partitionCount).enumerated() {
                let start = rank * share + min(rank, extra)
                for number in start..<(start + share + (rank < extra ? 1 : 0)) {
                    result[Int(member)].append(
                        GroupPartition(topicID: topic.id, partition: Int32(number)))
                }
            }
        }
        return result.map { $0.sorted() }
    }
}
