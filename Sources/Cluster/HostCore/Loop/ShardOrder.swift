// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Faults
package import Replication

/// A command from the control plane to a ``ShardLoop``; orders take effect in sequence.
package enum ShardOrder<Handle> {
    /// Waits for a discard permit, and for all syncs and jobs that use the groups' files.
    case release([GroupID], because: Fault)
    /// Waits for a discard permit.
    case remove([ReplicaFolder])
    /// Reopen a partition's log later; the fault is that of a failed attempt to open it.
    case reopen(Handle, ReplicaSpec, after: Fault?)
    case configure([GroupID], TopicSettings)
    /// An urgent command overtakes the orders that wait.
    case host(HostCommand)
    /// Make all records durable; ``ShardLoop/isFinished`` tells when that is done.
    case stop
}

extension ShardOrder: Sendable where Handle: Sendable {}
