// SPDX-License-Identifier: Apache-2.0

package import Replication

/// The state that the owner of a ``ShardLoop`` keeps for an open replica, such as its waiting callers.
package protocol ShardReplica: AnyObject {
    /// The replica as its callers know it, which outlasts a reopening of its log.
    associatedtype Handle: AnyObject

    var partition: Handle { get }
    var replica: Replica { get }
    /// How the log was opened, with the present settings.
    var spec: ReplicaSpec { get set }

    /// - Parameter isSucceeding: Whether the partition was in use before, with another log or none.
    init(partition: Handle, replica: Replica, spec: ReplicaSpec, isSucceeding: Bool)
}
