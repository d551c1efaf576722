// SPDX-License-Identifier: Apache-2.0

/// The id of a node's copy of a group's log on one disk.
///
/// Never reused: a node whose disk was wiped returns with another ``incarnation``, so that it cannot vote
/// again in a term whose vote it has lost (KIP-853). Messages with equal ids come from the same
/// disk.
public struct ReplicaID: Hashable, Comparable, Sendable {
    /// The node that holds the replica.
    public var node: UInt64
    /// Distinguishes successive replicas of the group on the same node; derived from the store's id
    /// and the number of the assignment.
    public var incarnation: UInt64

    /// Creates an id.
    public init(node: UInt64, incarnation: UInt64 = 0) {
        self.node = node
        self.incarnation = incarnation
    }

    @inlinable
    public static func < (left: ReplicaID, right: ReplicaID) -> Bool {
        (left.node, left.incarnation) < (right.node, right.incarnation)
    }
}

extension ReplicaID: CustomStringConvertible {
    public var description: String { incarnation == 0 ? "\(node)" : "\(node).\(incarnation)" }
}
