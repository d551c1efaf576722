// SPDX-License-Identifier: Apache-2.0

public import CommitLog
public import RaftCore
public import Records

// Where a replica's log begins.
//
// A group of one moves its log start by itself. In a larger group, the leader decides: it appends an
// entry with the new start, and every replica moves its own once that entry is committed. So a record
// that was deleted, or has expired, stays gone whoever leads next.
extension Replica {
    /// Why records are not deleted.
    public enum DeletionRefusal: Error, Sendable {
        /// The replica does not lead its group, or cannot append an entry at present.
        case proposal(ProposalRefusal)
        case log(LogError)
    }

    /// Whether other servers have replicas of the log, which have to learn its start.
    ///
    /// True also for a replica that joins a group and does not know its members yet.
    package var hasCopies: Bool { ask { !$0.isOnlyMember || $0.isRebuilding } }

    /// Whether the log start moves by an entry: with copies, and while it lies within an archive.
    package var statesStarts: Bool { hasCopies || log.needsStartEntries }

    /// Deletes the records before an offset.
    ///
    /// - Parameter offset: The new log start offset; `nil` for the high watermark.
    /// - Returns: The offset that the log start will have reached once ``hasDeleted(before:)``
    ///   is true.
    func deleteRecords(
        before offset: Offset?, into outputs: inout [ReplicaOutput]
    ) throws(DeletionRefusal) -> Offset {
        let offset = offset ?? log.highWatermark
        guard statesStarts else {
            do throws(LogError) {
                try log.deleteRecords(before: offset)
            } catch { throw .log(error) }
            noteLogStart(into: &outputs)
            return log.logStartOffset
        }
        if let failure = log.failure { throw .log(.failed(failure)) }
        guard raft.isReady else { throw .proposal(.notLeader(leader: raft.leader)) }
        guard offset >= .zero, offset <= log.highWatermark else {
            throw .log(
                .offsetOutOfRange(
                    offset, valid: log.logStartOffset.rawValue..<log.highWatermark.rawValue))
        }
        let wantedBefore = wantedStart
        wantedStart = max(wantedStart, offset)
        if let error = stateStart(into: &outputs) {
            wantedStart = wantedBefore
            throw .log(error)
        }
        return max(offset, log.logStartOffset)
    }

    /// Whether the records before an offset are deleted, whoever leads next and also after a crash.
    ///
    /// A leader may have deleted them while it was its group's only member. The others then have to
    /// learn it first.
    public func hasDeleted(before offset: Offset) -> Bool {
        guard log.logStartOffset >= offset else { return false }
        if log.agreedStart >= offset { return true }
        return !hasCopies && (log.needsStartEntries || log.durableLogStart >= offset)
    }

    /// The offset up to which the retention settings delete records; `nil` if they delete none, or if
    /// another replica decides.
    ///
    /// Covers only committed entries. A leader keeps entries that its slowest live follower lacks,
    /// up to a limit, so that a follower that is slightly behind does not have to reset its log.
    ///
    /// - Parameter countsAge: Whether segments are removed for their age.
    func expiredEnd(countsAge: Bool) -> Offset? {
        guard !statesStarts || raft.isReady else { return nil }
        let expired = log.expiredEnd(
            now: now, keepingFrom: firstNeeded(beyond: log.settings.retentionSize),
            countsAge: countsAge)
        let end = max(expired, log.followedStart, evictedEnd ?? .zero)
        return end > log.logStartOffset ? end : nil
    }

    /// Removes segments that exceed the retention settings, or has the group remove them.
    ///
    /// - Parameters:
    ///   - limit: The highest offset that may become the log start offset.
    ///   - countsAge: Whether segments are removed for their age.
    func applyRetention(upTo limit: Offset, countsAge: Bool, into outputs: inout [ReplicaOutput]) {
        if let end = expiredEnd(countsAge: countsAge).map({ min($0, limit) }) {
            if statesStarts {
                wantedStart = max(wantedStart, end)
            } else {
                log.moveLogStart(to: end)
            }
        }
        if statesStarts { stateStart(into: &outputs) }
        noteLogStart(into: &outputs)
    }

    /// Appends an entry with the log start, if the log does not state it yet.
    ///
    /// Waits while an earlier such entry is uncommitted; each tick retries. A leader may have a start
    /// that its log does not state: one from the time when it was its group's only member.
    ///
    /// - Returns: The error that prevented the write, which was reported.
    @discardableResult
    func stateStart(into outputs: inout [ReplicaOutput]) -> LogError? {
        let start = max(wantedStart, log.logStartOffset)
        guard start > log.statedStart, !log.hasPendingStart, mayAppendControl(in: nil),
            !raft.followersAreNone || start > log.logStartOffset
        else { return nil }
        return appendEntries(into: &outputs) { () throws(LogError) in
            [try log.appendStart(start, now: now)]
        }
    }

    /// Whether the replica leads and takes an entry without records, which no limit of bytes refuses.
    func mayAppendControl(in term: Term?) -> Bool {
        guard raft.isReady else { return false }
        return switch raft.proposalRefusal(expecting: term, bytes: 0) {
        case nil, .tooMuchUncommitted: true
        case .notLeader, .staleTerm, .transferring, .storageFailed: false
        }
    }

    /// Has the log append entries that no caller waits for, and replicates them.
    ///
    /// - Returns: The error that prevented the write, which was reported.
    func appendEntries(
        into outputs: inout [ReplicaOutput], _ append: () throws(LogError) -> [LogEntry]
    ) -> LogError? {
        do throws(LogError) {
            let first = log.nextIndex
            let entries = try append()
            if !raft.followersAreNone {
                for (index, entry) in entries.enumerated() {
                    cache.add(entry, at: first.advanced(by: index))
                }
            }
            outputs.append(.wrote)
            step(.appended(entries.map { EntryInfo(term: $0.term, size: $0.size) }), into: &outputs)
            if isRelaxed { tellWritten(into: &outputs) }
            return nil
        } catch {
            note(error, into: &outputs)
            return error
        }
    }

    /// The first entry that a live follower lacks.
    ///
    /// `nil` if no follower lacks any, or if the log exceeds a size by more than ``lagBytesMax``.
    func firstNeeded(beyond kept: UInt64?) -> LogIndex? {
        guard raft.role == .leader else { return nil }
        if let kept, log.size > kept &+ lagBytesMax { return nil }
        return raft.followers.filter(\.isActive).map(\.match.next).min()
    }

    /// Informs the core that entries were removed from the front of the log.
    ///
    /// Call this immediately after the log's start has moved for any reason outside the replica.
    func noteLogStart(into outputs: inout [ReplicaOutput]) {
        guard let moved = moveCacheStart() else { return }
        step(moved, into: &outputs)
    }

    /// Evicts removed entries from the cache; returns the input for the core, if the start has
    /// moved.
    func moveCacheStart() -> Input? {
        let gone = log.firstIndex.previous
        guard gone > raft.startIndex else { return nil }
        cache.removeFirst(through: gone)
        return .logStartMoved(lastGone: gone)
    }
}
