// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Disk
package import Faults
package import Replication

/// An action that a ``ShardLoop`` asks the shard's thread to perform; actions are performed in
/// order.
package enum ShardOutput<Open: ShardReplica> {
    /// Make a newly opened replica visible to callers, and append the batches that wait for it.
    case adopted(Open)
    /// Fail the calls in progress on a closed log; queued batches wait until the log is reopened.
    case closed(Open)
    /// Fail the queued batches, and the batches that wait for their transaction coordinators.
    case refuseQueued(Open, Fault)
    /// Fail only the batches that wait for their transaction coordinators.
    case refuseUnadmitted(Open, Fault)
    /// Refuse all calls to the partition until its rebuilt log has caught up.
    case rebuilding(Open.Handle)
    /// Fail the callers of a replica, since Raft terms and votes cannot be saved.
    case journalFailed(Open, FileError)
    /// Fail the callers of a partition permanently.
    case ended(Open.Handle, Open?, because: Fault, DeletionPermit?)
    /// The Raft group's replica was closed permanently, so a new replica may be opened.
    ///
    /// The second value is the Raft group's term and vote from the journal. It is `nil` if the
    /// replica was open.
    case released(RaftGroupID, HardStateRecord?)
    /// The shard is stopping: append the queued batches, and refuse new batches.
    case appendLast(Open)
    /// Ask whether replicas may be deleted: call ``ShardLoop/issuePermit(to:)`` on the shard with
    /// the metadata log, and pass the answer back.
    case needsPermit
    /// Run a job on another thread; then call ``ShardLoop/end(_:)``.
    case run(ShardJob, for: Open.Handle?)
    /// Record on disk that the replica has lost entries, with ``ReplicaSpec/markIncomplete(in:)``.
    case markIncomplete(Open)
    case reply(() -> Void)
    /// An event for logs and metrics.
    case event(Open.Handle, ShardEvent)
}

/// An event of a partition in a ``ShardLoop``.
package enum ShardEvent {
    /// The log was reopened; it is empty if it is being rebuilt.
    case reopened(Log, forRebuild: Bool)
    case reopeningFailed(Fault)
    case settingsFailed(LogError)
    case repair(RepairEvent)
    case cleaning(CleaningEvent)
    case archive(ArchiveEvent)
    case download(DownloadEvent)
}
