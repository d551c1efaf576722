// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Faults
package import Replication

/// A command of the control plane for a ``ShardLoop``; each takes effect after those before it.
package enum ShardOrder<Handle> {
    /// Waits for a permit, and while a sync or a job uses the files of one of the groups.
    case release([GroupID], because: Fault)
    /// Waits for a permit.
    case remove([ReplicaFolder])
    /// Take a partition whose log is not open; with a fault if the opening has failed.
    case reopen(Handle, ReplicaSpec, after: Fault?)
    case configure([GroupID], TopicSettings)
    /// An urgent command overtakes the orders that wait.
    case host(HostCommand)
    /// Make all records durable, until ``ShardLoop/isFinished``.
    case stop
}

extension ShardOrder: Sendable where Handle: Sendable {}
