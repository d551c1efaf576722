// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import RaftCore
internal import Records
internal import Replication

/// The terms on which replicas may be released and their folders removed.
package enum DiscardPermit: Sendable {
    /// The events that justify it survive a crash.
    case granted
    /// They may not, because the disk is full. Folders are removed to make room, and votes stay.
    case forced
    /// They cannot be made durable at present, so votes and folders stay.
    case withheld
}

/// Holds the discarding of a replica back until the events that justify it survive a crash.
///
/// A server starts with the events that its journal records as committed, which may be fewer than it had
/// applied. By such a state it would open a discarded replica again, under the same id but without its
/// votes and records.
struct DiscardBarrier {
    /// The entry of the metadata log that was committed when the wait began.
    private var needed: LogIndex?
    /// The length of the journal once it had a record of that entry.
    private var recordCount: UInt64?

    /// Returns a permit once the wait is over, and the next call begins another; otherwise asks for the
    /// record.
    mutating func pass(at node: ReplicaNode) -> DiscardPermit? {
        guard let permit = decide(at: node) else { return nil }
        (needed, recordCount) = (nil, nil)
        return permit
    }

    private mutating func decide(at node: ReplicaNode) -> DiscardPermit? {
        guard node.journalFailure == nil, let metadata = node.replica(of: .metadata),
            metadata.log.failure == nil, !metadata.raft.isRebuilding
        else { return .withheld }
        let commit = needed ?? metadata.raft.commit
        needed = commit
        guard node.journalRecord(of: .metadata)?.commit ?? .zero >= commit else {
            return node.recordCommit(commit, of: metadata) ? nil : .forced
        }
        let (count, syncedCount) = node.commons.journal.with { ($0.count, $0.syncedCount) }
        let wanted = recordCount ?? count
        recordCount = wanted
        // A compaction shortens the journal.
        if syncedCount >= min(wanted, count) { return .granted }
        node.syncJournal()
        return nil
    }
}
