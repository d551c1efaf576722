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
/// Invariant: each start of a standalone server raises all terms by one, so none exceeds that of the
/// metadata log plus the number of deletions. That number is in a file of its own, which earlier
/// releases ignore.
struct DeletedTerms {
    private let directory: DataDirectory
    private var count: UInt64
    /// The term after the highest one of the topics that were deleted since the start.
    private var floor: UInt64 = 0

    /// Reads the number of deletions; a damaged file counts as none, which loses no data.
    init(in directory: DataDirectory) {
        self.directory = directory
        count = min((try? directory.readDeletionCount()) ?? 0, ClusterState.termFloorMax)
    }

    /// The term of the first leader of a new partition.
    func firstTerm(metadataTerm: Term) -> UInt64 { max(1, metadataTerm.rawValue + count, floor) }

    /// Counts a deletion that a standalone server is about to propose, also if this throws.
    mutating func countDeletion() throws(Fault) {
        count = count < ClusterState.termFloorMax ? count + 1 : 0
        try directory.write(deletionCount: count)
    }

    /// Notes a deleted partition: a log that was reopened has had more elections than there were starts.
    mutating func noteDeletion(inTerm term: Term) { floor = max(floor, term.rawValue + 1) }
}
