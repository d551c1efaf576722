// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
package import Disk
internal import RaftCore
package import Records
package import Replication

/// Decides which state of a replica is visible to producers and consumers.
///
/// After a log is reopened or rebuilt, readers keep their snapshot of the old log until the new log
/// has caught up.
package struct ReplicaPublisher {
    /// The state of a replica to make visible to producers and consumers.
    package struct Publication {
        /// The snapshot of the log that readers see next.
        package enum VisibleSnapshot {
            /// Readers keep the snapshot from before the log was reopened.
            case oldLog
            /// Readers get the first snapshot of the reopened log.
            case reopenedLog
            /// Readers get the log's current snapshot.
            case currentLog
        }

        /// Which snapshot of the log readers see next.
        package var snapshot: VisibleSnapshot
        /// The error that keeps the replica from accepting records.
        package var failure: FileError?
        /// The term in which the replica leads; `nil` if callers must not treat it as the leader.
        package var term: Term?
    }

    /// The error with which the journal of Raft terms and votes has failed.
    ///
    /// After such an error, no replica accepts records.
    package var journalFailure: FileError?
    /// Whether the log was reopened or is being rebuilt, and readers still see the earlier
    /// snapshot.
    private var readersSeeOldLog: Bool

    /// Creates the publisher of a replica that was just opened.
    ///
    /// - Parameter replacesEarlierReplica: Whether the replica replaces an earlier replica of a
    ///   partition that callers already use.
    package init(of replica: Replica, replacesEarlierReplica: Bool) {
        readersSeeOldLog = replacesEarlierReplica || replica.raft.isRebuilding
    }

    /// The error that keeps a replica from accepting records.
    package func failure(of replica: Replica) -> FileError? {
        replica.log.failure ?? journalFailure
    }

    /// Returns the replica's state as producers and consumers must see it next.
    ///
    /// - Parameter shown: The high watermark that readers currently see.
    package mutating func nextPublication(
        of replica: Replica, after shown: @autoclosure () -> Offset
    )
        -> Publication
    {
        let failure = failure(of: replica)
        let term = failure == nil && replica.isReady ? replica.raft.term : nil
        guard readersSeeOldLog else {
            return Publication(snapshot: .currentLog, failure: failure, term: term)
        }
        // Never lower the high watermark: a reopened follower's commit index lags until the
        // leader's next message arrives.
        guard failure == nil, !replica.raft.isRebuilding,
            replica.isAlone || replica.log.highWatermark >= shown()
        else { return Publication(snapshot: .oldLog, failure: failure) }
        readersSeeOldLog = false
        return Publication(snapshot: .reopenedLog, term: term)
    }
}
