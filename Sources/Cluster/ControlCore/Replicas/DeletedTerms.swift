// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore
internal import Records

/// Chooses the initial terms of new partitions above the terms of deleted topics, in the cases
/// where the metadata log does not record those terms.
///
/// Kafka's clients ignore a leader epoch below the last epoch that they saw for a topic name; with
/// an equal epoch they keep their position in the deleted topic.
///
/// Three values set a lower bound for new terms, and each is part of a stored format:
/// ``ClusterCore/ClusterState/termFloor``, the term of the metadata log, and the `termFloor` in a
/// standalone server's ``HostCore/DeletionCount``.
///
/// Invariant: each start of a standalone server raises all terms by one, so no term exceeds the
/// metadata log's term plus the number of deletions. If the server founds a cluster, its metadata
/// log continues above the deleted terms.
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

    /// Counts a topic deletion that a standalone server is about to propose, and writes the count
    /// to disk.
    ///
    /// The count in memory rises even if the write fails.
    mutating func countDeletion(metadataTerm: Term) throws(Fault) {
        deletions.count += 1
        deletions.termFloor = firstTerm(metadataTerm: metadataTerm)
        if deletions.termFloor > ClusterState.termFloorMax { deletions = DeletionCount() }
        try deletions.write(in: directory)
    }

    /// Makes new partitions start above the last term of a deleted partition.
    ///
    /// The deletion count alone is not enough: a log that was reopened has had more elections than
    /// the server has had starts.
    mutating func noteDeletion(inTerm term: Term) {
        deletions.termFloor = max(deletions.termFloor, term.rawValue + 1)
    }
}
