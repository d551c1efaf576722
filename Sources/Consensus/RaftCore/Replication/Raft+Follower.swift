// SPDX-License-Identifier: Apache-2.0

internal import Positions

// Log replication on the follower.
extension Raft {
    mutating func receive(
        _ append: Append, from leader: ReplicaID, into effects: inout [Effect]
    ) {
        announcedCommit = max(announcedCommit, append.commit)
        // Ignore appends while a snapshot is being installed; the leader retries.
        guard installing == nil else { return }
        if contradictsCommitted(append.previousIndex, term: append.previousTerm) {
            return halt(.committedConflict, into: &effects)
        }
        guard append.lastIndex >= commit else {
            // All of these entries are committed here: the message is old, or the leader is
            // probing. If the last entry matches, all earlier entries do.
            if let last = append.entries.last,
                contradictsCommitted(append.lastIndex, term: last.term)
            {
                return halt(.committedConflict, into: &effects)
            }
            return promise(through: commit, into: &effects)
        }
        guard !hasLost(append.previousIndex, term: append.previousTerm) else {
            return noteLoss(into: &effects)
        }
        // Committed entries are equal on all replicas, also if their terms are not known here.
        guard append.previousIndex <= commit || matches(append) else {
            return reject(append, from: leader, into: &effects)
        }
        if min(append.commit, append.lastIndex) > lastIndex { lateIndex = append.lastIndex }
        guard take(append, into: &effects) else { return }
        promise(through: append.lastIndex, into: &effects)
        learnCommit(append.commit, verified: append.lastIndex, into: &effects)
    }

    /// Whether a committed entry is known to have another term here than in the leader's log.
    private func contradictsCommitted(_ index: LogIndex, term: Term) -> Bool {
        guard index <= commit, term != .zero else { return false }
        // The leader names this term for an entry that it lacks, so the term here does not matter.
        if term == .max { return true }
        return index > startIndex && knownTerm(at: index).map { $0 != term } == true
    }

    private func matches(_ append: Append) -> Bool {
        entries.term(at: append.previousIndex) == append.previousTerm
    }

    /// An entry's term; `nil` if it is too old to be known, or was lost with the entry.
    func knownTerm(at index: LogIndex) -> Term? {
        damaged.range(with: index)?.termsAreKnown == false ? nil : entries.term(at: index)
    }

    private mutating func reject(
        _ append: Append, from leader: ReplicaID, into effects: inout [Effect]
    ) {
        let hint = entries.lastIndex(
            upTo: min(append.previousIndex, lastIndex), ofTermUpTo: append.previousTerm)
        // Committed entries are equal on all replicas.
        let index = max(hint, min(commit, append.previousIndex.previous))
        send(
            .appendReply(
                .rejected(
                    previousIndex: append.previousIndex, hintIndex: index,
                    hintTerm: entries.term(at: index) ?? .zero)),
            to: leader, into: &effects)
    }

    /// Appends the missing entries, and replaces conflicting ones.
    ///
    /// Keeps entries that match, and all entries after them: the message may be an old one.
    ///
    /// - Returns: Whether the log has all entries of the message now.
    private mutating func take(_ append: Append, into effects: inout [Effect]) -> Bool {
        var skipped = 0
        var index = append.previousIndex.next
        for info in append.entries {
            let end = index.advanced(by: info.span)
            index = firstMissing(of: info, at: index)
            guard index == end else { break }
            skipped += 1
        }
        guard skipped < append.entries.count else { return true }
        guard index > commit,
            append.entries[skipped].term >= entries.term(at: index.previous) ?? .zero
        else {
            halt(index > commit ? .fallingTerm : .committedConflict, into: &effects)
            return false
        }
        guard mayRemove(from: index) else { return false }
        let truncates = index <= lastIndex
        if truncates {
            marks.insert(.conflictTruncated)
            if skipped > 0 { marks.insert(.conflictInsideMessage) }
            cut(from: index, into: &effects)
        }
        write(append, skipping: skipped, from: index, truncates: truncates, into: &effects)
        return true
    }

    /// The first index of a leader's entry that the log lacks; the one after the entry if it has all.
    private func firstMissing(of info: EntryInfo, at first: LogIndex) -> LogIndex {
        guard first <= lastIndex else { return first }
        let last = first.advanced(by: info.span - 1)
        // An entry with the same index and term implies that all before it match.
        let matching = entries.lastIndex(upTo: last, ofTermUpTo: info.term)
        let held = entries.term(at: matching) == info.term ? matching : .zero
        let committed = min(last, commit)
        let isTrusted = committed <= startIndex || knownTerm(at: committed) == nil
        return max(first, max(held, isTrusted ? committed : .zero).next)
    }

    private mutating func write(
        _ append: Append, skipping skipped: Int, from index: LogIndex, truncates: Bool,
        into effects: inout [Effect]
    ) {
        var infos = Array(append.entries[skipped...])
        // The log may end inside of the first entry.
        if !infos.isEmpty {
            infos[0].span -= infos.span - append.lastIndex.next.distance(from: index)
        }
        effects.append(
            .append(
                AppendRequest(
                    first: index, entries: infos, truncates: truncates,
                    skippedOfMessage: skipped, epoch: epoch)))
        note(infos, into: &effects)
    }

    /// Removes an entry and all later ones from the core's state.
    ///
    /// - Parameter wasWritten: Whether the log holds the entries, so that a running sync may cover
    ///   them.
    private mutating func cut(
        from index: LogIndex, wasWritten: Bool = true, into effects: inout [Effect]
    ) {
        entries.truncate(from: index)
        if wasWritten {
            effects.append(.observed(.truncated(from: index)))
            epoch += 1
        }
        durableIndex = min(durableIndex, index.previous)
        verified = min(verified, index.previous)
        acked = min(acked, index.previous)
        commitLimit = min(commitLimit, index.previous)
        damaged.keep(from: startIndex.next, through: index.previous)
        guard members.truncate(from: index) else { return }
        marks.insert(.configurationTakenBack)
        effects.append(.membersChanged(configuration))
    }

    // MARK: Acknowledgements

    /// Records that the log matches the leader's up to an entry, and acknowledges it.
    private mutating func promise(through index: LogIndex, into effects: inout [Effect]) {
        verified = max(verified, min(index, lastIndex))
        owesAck = true
        acknowledge(into: &effects)
    }

    /// Acknowledges the durable part of the leader's log, if that has grown or is complete.
    ///
    /// Never acknowledges more than the leader has verified: later entries may be another leader's.
    mutating func acknowledge(into effects: inout [Effect]) {
        guard owesAck, case .follower = state, let leader else { return }
        let ready = min(verified, durableIndex)
        guard ready > acked || ready >= verified else { return }
        acked = ready
        owesAck = ready < verified
        send(.appendReply(.accepted(match: ready)), to: leader, into: &effects)
    }

    /// Advances the commit index to the leader's, limited to durable entries that match its log.
    mutating func learnCommit(
        _ leaderCommit: LogIndex, verified index: LogIndex, into effects: inout [Effect]
    ) {
        commitLimit = max(commitLimit, min(leaderCommit, index))
        followCommit(into: &effects)
    }

    mutating func followCommit(into effects: inout [Effect]) {
        guard !leads else { return }
        let index = min(commitLimit, durableIndex)
        guard index > commit else { return }
        commit = index
        effects.append(.commit(index))
        trimTail()
        endLoss()
    }

    mutating func receive(
        _ heartbeat: Heartbeat, from leader: ReplicaID, into effects: inout [Effect]
    ) {
        // The leader sends no commit index beyond this replica's own acknowledgements.
        claimed = max(claimed, heartbeat.commit)
        // A group falls quiet at an entry of its leader.
        let known = heartbeat.quietIndex == heartbeat.commit ? term : nil
        guard !hasLost(heartbeat.commit, term: known) else { return noteLoss(into: &effects) }
        // An earlier process has acknowledged the rest, perhaps with another copy of the log.
        let isLeaders = entries.term(at: heartbeat.commit) == term
        learnCommit(heartbeat.commit, verified: isLeaders ? lastIndex : verified, into: &effects)
        if heartbeat.quietIndex != .zero {
            let isSame =
                lastIndex == heartbeat.quietIndex && commit == heartbeat.quietIndex
                && savedVersion == version && damaged.isEmpty && installing == nil
            guard isSame else { return wake(into: &effects) }
            return stopClock(into: &effects)
        }
        send(
            .heartbeatReply(HeartbeatReply(round: heartbeat.round)), to: leader, into: &effects)
    }

    // MARK: The disk

    /// Processes a completed sync of entries.
    mutating func entriesStored(
        through index: LogIndex, epoch syncedEpoch: UInt64, into effects: inout [Effect]
    ) {
        guard syncedEpoch == epoch else {
            // The sync began before a truncation and does not cover later writes, which have their
            // own sync.
            marks.insert(.staleCompletionIgnored)
            return
        }
        let index = min(index, lastIndex)
        guard index > durableIndex else { return }
        durableIndex = index
        stalledTicks = 0
        lacksRoom = false
        if leads {
            advanceCommit(into: &effects)
        } else {
            acknowledge(into: &effects)
            followCommit(into: &effects)
        }
    }

    /// Drops entries that were not written because the disk is full.
    mutating func entriesRefused(last: LogIndex, into effects: inout [Effect]) {
        marks.insert(.entriesRefused)
        lacksRoom = true
        guard last < lastIndex else { return }
        precondition(last >= commit, "committed entries were refused")
        cut(from: last.next, wasWritten: false, into: &effects)
        owesAck = false
        if leads { becomeFollower(in: term, of: nil, because: .noRoom, into: &effects) }
    }
}
