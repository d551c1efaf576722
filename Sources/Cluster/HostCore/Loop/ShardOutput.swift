// SPDX-License-Identifier: Apache-2.0

package import CommitLog
package import Disk
package import Faults
package import Replication

/// An action for the owner of a ``ShardLoop``, to be performed in order.
package enum ShardOutput<Open: ShardReplica> {
    /// Publish a replica that runs from now on, and append the batches that wait for it.
    case adopted(Open)
    /// Fail the callers of a log that was closed, and will be opened again.
    case closed(Open, forRebuild: Bool)
    /// Refuse all calls until a new copy of the log has caught up.
    case rebuilding(Open.Handle)
    /// Fail the callers of a replica, since terms and votes cannot be saved.
    case journalFailed(Open, FileError)
    /// Fail the callers of a partition for good.
    case ended(Open.Handle, Open?, because: Fault, DiscardPermit?)
    /// Another replica of the group may be opened, with this record of the journal.
    case released(GroupID, HardStateRecord?)
    /// Refuse new batches, and append those that wait.
    case stopping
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
}
