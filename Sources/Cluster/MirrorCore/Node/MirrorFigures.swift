// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import GroupCore
internal import HostCore
internal import Records

/// The state of the mirrors on one server, for its metrics and its report.
package struct MirrorFigures: Sendable {
    /// The partitions of a topic that this server leads.
    package struct Topic: Sendable {
        package var mirror: String
        package var name: String
        /// The sum of the offsets by which they were behind at the last contact.
        package var lagOffsets: Int64 = 0
        /// The longest time by which one is behind, which also grows without contact.
        package var lagMilliseconds: Int64 = 0
        /// Those that wait for an operator, or have failed for some seconds.
        package var stoppedCount = 0
    }

    package internal(set) var topics: [Topic] = []
    /// At the controller, the milliseconds since the last complete import of each mirror began.
    package internal(set) var importAges: [(mirror: String, milliseconds: Int64)] = []
    package internal(set) var failures: [String] = []

    package init() {}

    /// Counts a partition; those of a topic come together.
    mutating func add(_ copy: PartitionCopy, of mirror: String, isFailing: Bool, at now: Timestamp)
    {
        if topics.last?.name != copy.key.topic {
            topics.append(Topic(mirror: mirror, name: copy.key.topic))
        }
        let (last, end) = (topics.count - 1, copy.position?.end ?? .zero)
        topics[last].lagOffsets += min(
            Int64(max(0, (copy.clock.sourceEnd ?? end).distance(from: end))), MirroredTopic.gapMax)
        topics[last].lagMilliseconds = max(topics[last].lagMilliseconds, copy.lag(at: now))
        if isFailing || copy.lastStop?.holds == true {
            topics[last].stoppedCount += 1
        }
    }
}
