// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Records

/// Derives an upper bound on a partition's terms from the cluster state alone, for when no replica
/// can be asked.
///
/// Each recovery raises the partition's assignment number, and continues at most slightly above the
/// bound of the earlier assignments. A restore into a new cluster keeps the terms but resets the
/// assignment number, so the bound misses recoveries before that restore.
enum TermBound {
    /// The terms that a partition is assumed to use in each assignment.
    private static let termsPerAssignment: UInt64 = 1 << 16
    /// A recovery takes two assignments: one adds an empty replica, and one removes the lost
    /// replicas.
    private static let assignmentsPerRecovery: UInt64 = 2

    /// A term above all terms of a partition's earlier assignments.
    static func before(_ placement: Placement, of topic: ClusterState.Topic) -> Term {
        bound(UInt64(placement.assignment), topic)
    }

    /// A term above all terms of a partition, even after a recovery that the placement does not
    /// show yet.
    static func after(_ placement: Placement, of topic: ClusterState.Topic) -> Term {
        bound(UInt64(placement.assignment) + assignmentsPerRecovery + 1, topic)
    }

    private static func bound(_ assignment: UInt64, _ topic: ClusterState.Topic) -> Term {
        Term(
            topic.initialTerm + min(assignment * termsPerAssignment, ClusterState.termFloorMax / 2))
    }
}
