// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import RaftCore
internal import Records
internal import Replication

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
    /// Whether the last wait has ended without the record, because the disk is full.
    private(set) var wasForced = false

    /// Returns whether the wait is over, and the next call begins another; otherwise asks for the record.
    mutating func isPassed(at node: ReplicaNode) -> Bool {
        guard isDurable(at: node) else { return false }
        (needed, recordCount) = (nil, nil)
        return true
    }

    /// The replica of the metadata log; `nil` while it cannot make the applied events durable.
    static func metadata(at node: ReplicaNode) -> Replica? {
        guard node.journal.failure == nil else { return nil }
        return node.replica(of: .metadata).flatMap {
            $0.log.failure == nil && !$0.raft.isRebuilding ? $0 : nil
        }
    }

    private mutating func isDurable(at node: ReplicaNode) -> Bool {
        let journal = node.journal
        wasForced = false
        guard let metadata = Self.metadata(at: node) else { return true }
        let commit = needed ?? metadata.raft.commit
        needed = commit
        guard journal.record(of: .metadata)?.commit ?? .zero >= commit else {
            // On a full disk, the removal of folders may be the only way to make room.
            wasForced = !node.recordCommit(commit, of: metadata)
            return wasForced
        }
        let count = recordCount ?? journal.count
        recordCount = count
        // A compaction shortens the journal.
        return journal.syncedCount >= min(count, journal.count)
    }
}
