// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore
internal import Records

/// Chooses terms above those of deleted topics where the metadata log has no term floor.
///
/// Kafka's clients ignore a leader epoch below the last one that they saw for a topic's name, and with an
/// equal one they keep their position in the deleted topic.
///
/// There are three floors, each part of a stored format: ``ClusterCore/ClusterState/termFloor``, the
/// term of the metadata log, and the one in a standalone server's ``HostCore/DeletionCount``.
///
/// Invariant: each start of a standalone server raises all terms by one, so none exceeds that of the
/// metadata log plus the number of deletions. If the server founds a cluster, its metadata log
/// continues above the deleted terms.
struct DeletedTerms {
    private let directory: DataDirectory
    private let isStandalone: Bool
    private var deletions: DeletionCount

    init(in directory: DataDirectory, isStandalone: Bool) {
        self.directory = directory
        self.isStandalone = isStandalone
        deletions = DeletionCount(in: directory)
    }

    /// The term of the first leader of a new partition.
    func firstTerm(metadataTerm: Term) -> UInt64 {
        max(1, metadataTerm.rawValue + (isStandalone ? deletions.count : 0), deletions.termFloor)
    }

    /// Counts a deletion that a standalone server is about to propose, also if this throws.
    mutating func countDeletion(metadataTerm: Term) throws(Fault) {
        deletions.count += 1
        deletions.termFloor = firstTerm(metadataTerm: metadataTerm)
        if deletions.termFloor > ClusterState.termFloorMax { deletions = DeletionCount() }
        try deletions.write(in: directory)
    }

    /// Notes a deleted partition: a log that was reopened has had more elections than there were starts.
    mutating func noteDeletion(inTerm term: Term) {
        deletions.termFloor = max(deletions.termFloor, term.rawValue + 1)
    }
}
