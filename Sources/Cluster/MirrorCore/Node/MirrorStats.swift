// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import GroupCore
internal import HostCore
internal import Records

/// The state of the mirrors on one server, for its metrics and its health report.
package struct MirrorStats: Sendable {
    /// The totals for one topic, over the partitions that this server leads.
    package struct Topic: Sendable {
        package var mirror: String
        package var name: String
        /// The sum of the partitions' offset lags at their last fetch.
        package var lagOffsets: Int64 = 0
        /// The highest lag of a partition in milliseconds; it also grows while the source is
        /// unreachable.
        package var lagMilliseconds: Int64 = 0
        /// The number of partitions that are not being copied because of a problem.
        ///
        /// Such a partition either is stopped and waits for an operator, or has been failing for
        /// some seconds.
        package var stoppedCount = 0
    }

    package internal(set) var topics: [Topic] = []
    /// For each mirror, the age of its last successful import of committed offsets.
    ///
    /// The age counts from the start of that import. Only the controller fills this list.
    package internal(set) var importAges: [(mirror: String, milliseconds: Int64)] = []
    /// One message for each current problem of a mirror, for the health report.
    package internal(set) var failures: [String] = []

    package init() {}

    /// Adds a partition to its topic's totals; a topic's partitions must be added consecutively.
    mutating func add(
        _ copier: PartitionCopier, of mirror: String, isFailing: Bool, at now: Timestamp
    ) {
        if topics.last?.name != copier.key.topic {
            topics.append(Topic(mirror: mirror, name: copier.key.topic))
        }
        let last = topics.count - 1
        let end = copier.position?.end ?? .zero
        let lagOffsets = Int64(max(0, (copier.sourceEnd(beyond: end) ?? end).distance(from: end)))
        topics[last].lagOffsets += min(lagOffsets, MirroredTopic.gapMax)
        topics[last].lagMilliseconds = max(topics[last].lagMilliseconds, copier.lag(at: now))
        if isFailing || copier.lastStop?.holds == true {
            topics[last].stoppedCount += 1
        }
    }
}
