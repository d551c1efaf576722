// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Records

/// Bounds the terms of a partition by the cluster state alone, for when no replica can be asked.
///
/// Each recovery raises the partition's assignment, and continues at most a little above the bound of
/// the assignments before the new one. A restore into a new cluster keeps the terms and resets the
/// assignment, so the bound misses the recoveries before it.
enum TermBound {
    /// The terms that a partition is assumed to use in each assignment.
    private static let termsPerAssignment: UInt64 = 1 << 16
    /// A recovery places an empty replica, and then takes the lost ones out.
    private static let assignmentsPerRecovery: UInt64 = 2

    /// A term above those of a partition's earlier assignments.
    static func before(_ placement: Placement, of topic: ClusterState.Topic) -> Term {
        bound(UInt64(placement.assignment), topic)
    }

    /// A term above all those of a partition, even after a recovery that the placement does not show yet.
    static func after(_ placement: Placement, of topic: ClusterState.Topic) -> Term {
        bound(UInt64(placement.assignment) + assignmentsPerRecovery + 1, topic)
    }

    private static func bound(_ assignment: UInt64, _ topic: ClusterState.Topic) -> Term {
        Term(
            topic.initialTerm + min(assignment * termsPerAssignment, ClusterState.termFloorMax / 2))
    }
}
