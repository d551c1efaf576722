// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Disk
package import Faults
package import Replication

/// An action for the owner of a ``ShardLoop``, to be performed in order.
package enum ShardOutput<Open: ShardReplica> {
    /// Publish a replica that runs from now on, and append the batches that wait for it.
    case adopted(Open)
    /// Fail the calls that a closed log has begun; queued batches wait until it is opened again.
    case closed(Open)
    /// Fail the batches that are queued, and those that wait for the coordinators of their transactions.
    case refuseQueued(Open, Fault)
    /// Fail only the latter.
    case refuseUnadmitted(Open, Fault)
    /// Refuse all calls until a new copy of the log has caught up.
    case rebuilding(Open.Handle)
    /// Fail the callers of a replica, since terms and votes cannot be saved.
    case journalFailed(Open, FileError)
    /// Fail the callers of a partition for good.
    case ended(Open.Handle, Open?, because: Fault, DiscardPermit?)
    /// Another replica of the group may be opened, with this record of the journal.
    case released(GroupID, HardStateRecord?)
    /// Refuse new batches, and append those that wait.
    case appendLast(Open)
    /// Call ``ShardLoop/issuePermit(to:)`` in the shard with the metadata log, and pass the permit in.
    case needsPermit
    /// Run a job on another thread; then call ``ShardLoop/end(_:)``.
    case run(ShardJob, for: Open.Handle?)
    /// Call ``ReplicaSpec/markIncomplete(in:)``.
    case mark(Open)
    case reply(() -> Void)
    /// An event for logs and metrics.
    case event(Open.Handle, ShardEvent)
}

/// An event of a partition in a ``ShardLoop``.
package enum ShardEvent {
    /// The log was recovered; as an empty one, if it is rebuilt.
    case reopened(Log, forRebuild: Bool)
    case reopeningFailed(Fault)
    case settingsFailed(LogError)
    case repair(RepairEvent)
    case cleaning(CleaningEvent)
    case archive(ArchiveEvent)
    case download(DownloadEvent)
}
