// SPDX-License-Identifier: Apache-2.0

/// The assignor of share groups: every partition gets a member, and every member a part of each topic.
///
/// The subscribers divide a topic into equal intervals, and each gets all partitions that its interval
/// touches. So they can take equal loads whatever their number is:
///
/// ```
/// partitions │    0    │    1    │
/// members    │  a  │   b   │  c  │
/// ```
enum ShareAssignor {
    /// The name that Kafka's tools know.
    static let name = "simple"

    /// Returns the sorted partitions of each member, in the order of the members.
    static func assign(_ topics: [GroupTopic], to members: [Assignor.Member]) -> [[GroupPartition]]
    {
        var counts = topics.map { _ in 0 }
        var ranks = counts
        for topic in members.lazy.flatMap(\.topics) { counts[topic] += 1 }
        return members.map { member in
            member.topics.flatMap { index in
                let topic = topics[index]
                let count = counts[index]
                let rank = ranks[index]
                ranks[index] += 1
                let end = ((rank + 1) * topic.partitionCount + count - 1) / count
                return ((rank * topic.partitionCount / count)..<end).map {
                    GroupPartition(topicID: topic.id, partition: Int32($0))
                }
            }.sorted()
        }
    }
}
