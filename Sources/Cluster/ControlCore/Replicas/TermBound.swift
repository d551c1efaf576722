// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Records

/// Derives an upper bound on a partition's Raft terms from the cluster state alone.
///
/// The bound is used when no replica can be asked for its term.
///
/// The bound grows with the partition's assignment number, which counts the changes of its
/// replicas. A recovery from a lost majority makes the term jump, at most to slightly above the
/// previous bound. The recovery also raises the assignment number, so the new bound covers the new
/// term.
///
/// A restore into a new cluster keeps the terms but resets the assignment number. The bound
/// therefore does not cover recoveries before such a restore.
enum TermBound {
    /// The maximum number of Raft terms that a partition is assumed to use between two changes of
    /// its replica assignment.
    private static let termsPerAssignment: UInt64 = 1 << 16
    /// The number of times that one majority recovery changes a partition's replica assignment.
    ///
    /// One change adds an empty replica, and another removes the lost replicas.
    private static let assignmentsPerRecovery: UInt64 = 2

    /// A Raft term above all terms that a partition used before its current replica assignment.
    static func aboveEarlierAssignments(of placement: Placement, in topic: ClusterState.Topic)
        -> Term
    {
        bound(UInt64(placement.assignment), topic)
    }

    /// A Raft term above all terms of a partition, even after a majority recovery that `placement`
    /// does not show yet.
    static func aboveNextRecovery(of placement: Placement, in topic: ClusterState.Topic) -> Term {
        bound(UInt64(placement.assignment) + assignmentsPerRecovery + 1, topic)
    }

    private static func bound(_ assignment: UInt64, _ topic: ClusterState.Topic) -> Term {
        Term(
            topic.initialTerm + min(assignment * termsPerAssignment, ClusterState.termFloorMax / 2))
    }
}
