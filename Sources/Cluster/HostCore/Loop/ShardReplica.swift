// SPDX-License-Identifier: Apache-2.0

package import Replication

/// The state that the thread of a ``ShardLoop`` keeps for an open replica, such as its waiting
/// callers.
package protocol ShardReplica: AnyObject {
    /// The object through which callers use a partition; it stays the same when the log is
    /// reopened.
    associatedtype Handle: AnyObject

    var partition: Handle { get }
    var replica: Replica { get }
    /// The description from which the replica was opened, with the topic's current settings.
    var spec: ReplicaSpec { get set }

    /// Creates the state for a replica that was just opened.
    ///
    /// - Parameter replacesEarlierReplica: Whether the replica replaces an earlier replica of a
    ///   partition that callers already use.
    init(partition: Handle, replica: Replica, spec: ReplicaSpec, replacesEarlierReplica: Bool)
}
