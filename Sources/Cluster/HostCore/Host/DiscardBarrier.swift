// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import RaftCore
internal import Records
internal import Replication

/// Whether released replicas may lose their votes and their folders.
package enum DiscardPermit: Sendable {
    /// The metadata events that justify the discard are durable.
    case granted
    /// The events may not be durable, because the disk is full. Folders are removed to free space;
    /// votes stay.
    case forced
    /// The events cannot be made durable now, so votes and folders stay.
    case withheld
}

/// Delays discarding a replica until the metadata events that justify it are durable.
///
/// After a crash, a server applies only the events that its journal records as committed, which may
/// be fewer than it had applied before. It could then reopen a discarded replica under the same id,
/// but without the replica's votes and records.
struct DiscardBarrier {
    /// The commit index of the metadata log when the wait began; `nil` while nothing waits.
    private var awaitedCommit: LogIndex?
    /// The length of the journal when it first recorded that commit index.
    private var recordCount: UInt64?

    /// Returns a permit if the wait is over; otherwise has the journal written or synced, and
    /// returns `nil`.
    ///
    /// The call after a permit begins a new wait.
    mutating func pass(at node: ReplicaNode) -> DiscardPermit? {
        guard let permit = decide(at: node) else { return nil }
        awaitedCommit = nil
        recordCount = nil
        return permit
    }

    private mutating func decide(at node: ReplicaNode) -> DiscardPermit? {
        guard node.journalFailure == nil, let metadata = node.replica(of: .metadata),
            metadata.log.failure == nil, !metadata.raft.isRebuilding
        else { return .withheld }
        let commit = awaitedCommit ?? metadata.raft.commit
        awaitedCommit = commit
        guard node.journalRecord(of: .metadata)?.commit ?? .zero >= commit else {
            return node.recordCommit(commit, of: metadata) ? nil : .forced
        }
        let (count, syncedCount) = node.commons.journal.with { ($0.count, $0.syncedCount) }
        let wanted = recordCount ?? count
        recordCount = wanted
        // Use the lower count, because compaction may have shortened the journal.
        if syncedCount >= min(wanted, count) { return .granted }
        node.syncJournal()
        return nil
    }
}
