// SPDX-License-Identifier: Apache-2.0

package import Replication

/// The state that the owner of a ``ShardLoop`` keeps for an open replica, such as its waiting callers.
package protocol ShardReplica: AnyObject {
    /// The partition as callers know it, which stays the same when its log is reopened.
    associatedtype Handle: AnyObject

    var partition: Handle { get }
    var replica: Replica { get }
    /// The spec from which the log was opened, with the current settings.
    var spec: ReplicaSpec { get set }

    /// - Parameter isSucceeding: Whether the replica takes over a partition that callers already use.
    init(partition: Handle, replica: Replica, spec: ReplicaSpec, isSucceeding: Bool)
}
