// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Replication

/// The state of a replica's compaction, for metrics and the cluster's health.
package struct CleaningStatus: Sendable {
    package var group: RaftGroupID
    /// The estimated bytes of closed segments that were never compacted.
    package var dirtySize: UInt64
    /// Milliseconds for which the removal of tombstones has waited for other replicas to compact.
    package var horizonWait: Int64
    /// The reason why the last compaction pass failed; `nil` if it did not fail.
    package var failure: String?
    /// The servers that are so far behind in compaction that tombstones are kept unusually long.
    ///
    /// Only a leader reports these servers.
    package var lateServers: [UInt32]
}

extension ServerReport {
    /// Adds the compaction failures and delays of the server's replicas.
    package mutating func add(_ cleaningStatuses: [CleaningStatus]) {
        for status in cleaningStatuses {
            let topic = status.group.topic
            let partition = status.group.partition
            if let reason = status.failure {
                cleaningFailures.append(Failure(topic: topic, partition: partition, reason: reason))
            }
            guard !status.lateServers.isEmpty else { continue }
            delayedPurges.append(
                DelayedPurge(topic: topic, partition: partition, servers: status.lateServers))
        }
    }
}
