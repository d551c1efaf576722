// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Replication

/// The state of a replica's compaction, for metrics and the cluster's health.
package struct CleaningFacts: Sendable {
    package var group: GroupID
    /// The estimated bytes of closed segments that no pass has reached.
    package var dirtySize: UInt64
    /// The milliseconds for which tombstones have waited for other replicas to clean.
    package var horizonWait: Int64
    /// The reason why the last pass has failed, if it has.
    package var failure: String?
    /// The servers for which a leader's tombstones have waited unusually long.
    package var lateServers: [UInt32]
}

extension ServerReport {
    /// Adds what is wrong with the compaction of the server's replicas.
    package mutating func add(_ cleanings: [CleaningFacts]) {
        for facts in cleanings {
            let (topic, partition) = (facts.group.topic, facts.group.partition)
            if let reason = facts.failure {
                cleaningFailures.append(Failure(topic: topic, partition: partition, reason: reason))
            }
            guard !facts.lateServers.isEmpty else { continue }
            delayedPurges.append(
                DelayedPurge(topic: topic, partition: partition, servers: facts.lateServers))
        }
    }
}
