// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Records

/// Derives an upper bound on a partition's terms from the cluster state alone, for when no replica
/// can be asked.
///
/// Each recovery from a lost majority raises the partition's assignment number, and resumes at a
/// term at most slightly above the bound of the earlier assignments. A restore into a new cluster
/// keeps the terms but resets the assignment number, so the bound does not cover recoveries before
/// that restore.
enum TermBound {
    /// The maximum number of terms that a partition is assumed to use in one replica assignment.
    private static let termsPerAssignment: UInt64 = 1 << 16
    /// The number of replica assignments that one recovery uses.
    ///
    /// One assignment adds an empty replica, and another removes the lost replicas.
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
