// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import HostCore
internal import Records

/// Chooses the initial Raft term of each new partition, so that this term is above the terms of
/// deleted topics.
///
/// This type covers the cases where the metadata log does not record the terms of a deleted topic.
///
/// The term is Kafka's leader epoch. Kafka's clients ignore a leader epoch below the last epoch
/// that they saw for a topic name. With an equal epoch, they do not notice the new topic, and keep
/// their old offsets.
///
/// Three values set a lower bound for new terms, and each is part of a stored format:
/// ``ClusterCore/ClusterState/termFloor``, the term of the metadata log, and the `termFloor` in a
/// standalone server's ``HostCore/TopicDeletionCount``.
///
/// Invariant: on a standalone server, no term exceeds the metadata log's term plus the number of
/// topic deletions. This holds because a new partition starts at that sum, and each restart raises
/// both the partition's term and the metadata log's term by one. `recordDeletion(inTerm:)` handles
/// the one exception.
///
/// If the server founds a cluster, the metadata log continues with a term above those of the
/// deleted topics.
struct DeletedTopicTerms {
    private let directory: DataDirectory
    private let isStandalone: Bool
    private var deletions: TopicDeletionCount

    init(_ deletions: TopicDeletionCount, in directory: DataDirectory, isStandalone: Bool) {
        self.directory = directory
        self.isStandalone = isStandalone
        self.deletions = deletions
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
        if deletions.termFloor > ClusterState.termFloorMax { deletions = TopicDeletionCount() }
        try deletions.write(in: directory)
    }

    /// Records a deleted partition's last term, so that new partitions start at a higher term.
    ///
    /// Counting deletions is not enough. A log that was reopened while the server ran has had extra
    /// elections, so its term has risen by more than one per restart.
    mutating func recordDeletion(inTerm term: Term) {
        deletions.termFloor = max(deletions.termFloor, term.rawValue + 1)
    }
}
