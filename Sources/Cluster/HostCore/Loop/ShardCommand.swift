// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Faults
package import Replication

/// A command from the control plane to a ``ShardLoop``; commands take effect in the order of their
/// arrival.
package enum ShardCommand<Handle> {
    /// Close the replicas of these Raft groups permanently.
    ///
    /// The command waits for a ``DeletionPermit``, and for all syncs and jobs that use the
    /// replicas' files.
    case release([RaftGroupID], because: Fault)
    /// Remove the folders of replicas; the command waits for a ``DeletionPermit``.
    case remove([ReplicaFolder])
    /// Reopen a partition's log later; `after` is the error of the last attempt to open it.
    case reopen(Handle, ReplicaSpec, after: Fault?)
    case configure([RaftGroupID], TopicSettings)
    /// A command for the ``ReplicaHost``; if it is urgent, it skips the queue.
    case host(HostCommand)
    /// Refuse new records, and make all accepted records durable; ``ShardLoop/isFinished`` tells
    /// when that is done.
    case stop
}

extension ShardCommand: Sendable where Handle: Sendable {}
