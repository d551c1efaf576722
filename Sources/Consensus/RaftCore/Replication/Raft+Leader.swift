// SPDX-License-Identifier: Apache-2.0

internal import Positions

// Log replication on the leader.
extension Raft {
    /// Sends all members their missing entries, as far as their windows allow.
    mutating func replicateToAll(into effects: inout [Effect]) {
        for number in leadership.progress.indices { replicate(to: number, into: &effects) }
        // A leader without followers commits as soon as its own disk has synced.
        advanceCommit(into: &effects)
    }

    /// Sends one member its missing entries, or defers them.
    mutating func replicate(to number: Int, into effects: inout [Effect]) {
        guard mayDefer(to: number) else { return sendMissing(to: number, into: &effects) }
        leadership.progress[number].isDeferred = true
        hasDeferredEntries = true
    }

    /// Sends one member its missing entries now.
    ///
    /// - Parameter isProbing: Whether to send an append even without entries, to get a reply.
    mutating func sendMissing(
        to number: Int, isProbing: Bool = false, into effects: inout [Effect]
    ) {
        defer { leadership.progress[number].isDeferred = false }
        var isProbing = isProbing
        while maySend(to: number), leadership.progress[number].next <= lastIndex || isProbing {
            guard sendNext(to: number, isProbing: isProbing, into: &effects) else { return }
            isProbing = false
        }
    }

    private mutating func maySend(to number: Int) -> Bool {
        let progress = leadership.progress[number]
        // If its addition were truncated, a new member would keep a copy that no horizon counts.
        if members.latestIndex > commit, members.previous?.contains(progress.id) == false {
            return false
        }
        switch progress.state {
        case .snapshot: return false
        case .probe: return !progress.probeIsOut && !progress.storedIsOut
        case .replicate:
            guard !progress.storedIsOut else { return false }
            if progress.isFull(settings) {
                marks.insert(.windowFull)
                return false
            }
            return true
        }
    }

    /// Sends one message; returns false if the member must wait for a snapshot or a read from the log.
    private mutating func sendNext(
        to number: Int, isProbing: Bool, into effects: inout [Effect]
    ) -> Bool {
        let progress = leadership.progress[number]
        let first = progress.next
        guard first > startIndex else {
            sendSnapshot(to: number, into: &effects)
            return false
        }
        let previousTerm = entries.term(at: first.previous) ?? .zero
        if first <= lastIndex, isFarBehind(progress) {
            sendStored(to: number, first: first, previousTerm: previousTerm, into: &effects)
            return false
        }
        let (infos, bytes) = batch(from: first)
        // A follower takes entries that arrive committed for old ones: see ``lateIndex``.
        let announced = progress.isDeferred ? min(commit, first.previous) : commit
        let append = Append(
            previousIndex: first.previous, previousTerm: previousTerm, entries: infos,
            commit: announced)
        send(.append(append), to: progress.id, into: &effects)
        noteSent(to: number, through: append.lastIndex, bytes: bytes)
        return true
    }

    /// Whether a member's next entries are to be read from the log.
    private func isFarBehind(_ progress: Progress) -> Bool {
        guard progress.next >= entries.tailFirst else { return true }
        let isVoter = configuration.isVoter(progress.id)
        let missing =
            entries.bytes(upTo: lastIndex) - entries.bytes(upTo: progress.next.previous)
        return missing > UInt64(isVoter ? settings.voterLagMax : settings.learnerLagMax)
    }

    /// Whether this replica leads, and the other voters that keep up are too few to commit entries.
    public func isNeeded(_ member: ReplicaID) -> Bool {
        guard leads else { return false }
        return [configuration.voters, configuration.outgoing].contains { voters in
            let able = voters.count { voter in
                guard voter != id else { return true }
                guard voter != member, let number = leadership.number(of: voter) else {
                    return false
                }
                let progress = leadership.progress[number]
                return progress.match >= commit && (progress.isActive || progress.wasActive)
            }
            return voters.contains(member) && 2 * able <= voters.count
        }
    }

    private mutating func noteSent(to number: Int, through last: LogIndex, bytes: Int) {
        switch leadership.progress[number].state {
        case .probe: leadership.progress[number].probeIsOut = true
        case .replicate:
            guard last >= leadership.progress[number].next else { return }
            leadership.progress[number].next = last.next
            leadership.progress[number].note(sent: last, bytes: bytes)
        case .snapshot: break
        }
    }

    /// Returns the entries of the next message.
    private func batch(from first: LogIndex) -> (infos: [EntryInfo], bytes: Int) {
        var infos: [EntryInfo] = []
        var bytes = 0
        var index = first
        while let entry = entries.entry(at: index), infos.count < max(1, settings.messageEntriesMax)
        {
            guard infos.isEmpty || bytes + entry.size <= settings.messageBytesMax else { break }
            infos.append(entry)
            bytes += entry.size
            index = index.next
        }
        return (infos, bytes)
    }

    /// Asks the shell to read and send entries that are too old for the core to know their sizes.
    private mutating func sendStored(
        to number: Int, first: LogIndex, previousTerm: Term, into effects: inout [Effect]
    ) {
        marks.insert(.sentFromLog)
        leadership.progress[number].storedIsOut = true
        effects.append(
            .sendStored(
                StoredRequest(
                    to: leadership.progress[number].id, term: term, first: first,
                    last: min(
                        lastIndex, first.advanced(by: max(1, settings.messageEntriesMax) - 1)),
                    bytesMax: settings.messageBytesMax,
                    append: StoredRequest.Envelope(previousTerm: previousTerm, commit: commit),
                    isUrgent: isNeeded(leadership.progress[number].id))))
    }

    mutating func storedSent(
        to follower: ReplicaID, first: LogIndex, last: LogIndex, term sentTerm: Term,
        into effects: inout [Effect]
    ) {
        guard leads, sentTerm == term, let number = leadership.number(of: follower) else { return }
        leadership.progress[number].storedIsOut = false
        guard last >= first else {
            // The read failed; the entries may have been removed from the front of the log.
            if first <= startIndex { sendSnapshot(to: number, into: &effects) }
            return
        }
        // A reply may have moved `next` during the read.
        if leadership.progress[number].next == first {
            noteSent(to: number, through: last, bytes: settings.messageBytesMax)
        }
        replicate(to: number, into: &effects)
    }

    // MARK: Replies

    mutating func receive(
        _ reply: AppendReply, of message: Message, into effects: inout [Effect]
    ) {
        guard leads, let number = leadership.number(of: message.from) else { return }
        leadership.progress[number].isActive = true
        switch reply {
        case .accepted(let match): accepted(match, by: number, into: &effects)
        case .rejected(let previous, let hintIndex, let hintTerm):
            let end = CommitWait.LogEnd(term: hintTerm, index: hintIndex)
            leadership.commitWait.noteRejection(of: previous, by: message.from, end: end)
            rejected(
                previous, by: number, hintIndex: hintIndex, hintTerm: hintTerm, into: &effects)
        }
    }

    private mutating func accepted(
        _ match: LogIndex, by number: Int, into effects: inout [Effect]
    ) {
        guard match <= lastIndex else { return contradict(match, of: number, into: &effects) }
        let follower = leadership.progress[number].id
        let isNews = match > leadership.progress[number].match
        if isNews {
            leadership.progress[number].match = match
            leadership.progress[number].stuckTicks = 0
            leadership.progress[number].widenWindow()
        }
        let known = leadership.progress[number].match
        switch leadership.progress[number].state {
        case .probe:
            leadership.progress[number].state = .replicate
            leadership.progress[number].probeIsOut = false
            leadership.progress[number].next = known.next
        case .snapshot where known >= startIndex:
            leadership.progress[number].state = .replicate
            leadership.progress[number].next = known.next
        case .snapshot, .replicate:
            leadership.progress[number].next = max(leadership.progress[number].next, known.next)
        }
        leadership.progress[number].release(upTo: known)
        if isNews {
            leadership.idleTicks = 0
            let before = commit
            advanceCommit(into: &effects)
            if commit == before { announceCommit(to: follower, into: &effects) }
        }
        // Committing may have ended the leadership, or removed the follower.
        guard leads, let number = leadership.number(of: follower) else { return }
        if isNews { askTarget(into: &effects) }
        replicate(to: number, into: &effects)
    }

    /// Stops a follower that has committed an entry beyond the end of the leader's log.
    ///
    /// A leader has all committed entries (Raft 5.4), unless a majority has lost some, as in a
    /// restore from backups. That majority can repeat a term, so equal terms prove nothing here.
    /// The append therefore names a term that no entry has, which the follower finds to conflict.
    private mutating func contradict(
        _ index: LogIndex, of number: Int, into effects: inout [Effect]
    ) {
        // Once a tick: a follower of an earlier release may repeat its reply.
        guard leadership.progress[number].contradictedTick != leadership.ticks else { return }
        leadership.progress[number].contradictedTick = leadership.ticks
        let append = Append(previousIndex: index, previousTerm: .max, entries: [], commit: .zero)
        send(.append(append), to: leadership.progress[number].id, into: &effects)
    }

    private mutating func rejected(
        _ previous: LogIndex, by number: Int, hintIndex: LogIndex, hintTerm: Term,
        into effects: inout [Effect]
    ) {
        let progress = leadership.progress[number]
        switch progress.state {
        case .snapshot: return
        case .replicate:
            guard previous > progress.match else {
                marks.insert(.staleRejectIgnored)
                return
            }
        case .probe:
            guard previous == progress.next.previous else {
                marks.insert(.staleRejectIgnored)
                return
            }
        }
        effects.append(.observed(.probing(progress.id)))
        let agreed = entries.lastIndex(
            upTo: min(hintIndex, previous.previous), ofTermUpTo: hintTerm)
        leadership.progress[number].next = max(progress.match.next, agreed.next)
        leadership.progress[number].state = .probe
        leadership.progress[number].probeIsOut = false
        leadership.progress[number].narrowWindow()
        sendMissing(to: number, isProbing: true, into: &effects)
    }

    mutating func receive(
        _ reply: HeartbeatReply, of message: Message, into effects: inout [Effect]
    ) {
        guard leads, let number = leadership.number(of: message.from) else { return }
        leadership.progress[number].isActive = true
        leadership.progress[number].round = max(leadership.progress[number].round, reply.round)
        confirmReads(into: &effects)
        reopen(number, into: &effects)
    }

    /// Resends entries to a member that answers heartbeats but has not acknowledged the entries.
    private mutating func reopen(_ number: Int, into effects: inout [Effect]) {
        let progress = leadership.progress[number]
        switch progress.state {
        case .probe:
            leadership.progress[number].probeIsOut = false
            sendMissing(to: number, isProbing: progress.match < lastIndex, into: &effects)
        case .replicate:
            // Once a tick: under load there are heartbeats after each commit as well.
            guard progress.checkedTick != leadership.ticks else { return }
            leadership.progress[number].checkedTick = leadership.ticks
            leadership.progress[number].matchAtCheck = progress.match
            // A follower that has advanced since the last check needs no resend.
            guard progress.match < lastIndex, progress.match == progress.matchAtCheck else {
                return
            }
            if progress.isFull(settings) {
                // Free one message's space in the window, to find out whether the messages in
                // flight were lost.
                leadership.progress[number].releaseFirst()
                marks.insert(.windowReopenedByHeartbeat)
            }
            sendMissing(to: number, isProbing: true, into: &effects)
        case .snapshot:
            leadership.progress[number].snapshotTicks += 1
            guard leadership.progress[number].snapshotTicks >= settings.electionTicks else {
                return
            }
            sendSnapshot(to: number, into: &effects)
        }
    }

    // MARK: Committing

    /// Advances the commit index to the last entry that a quorum has on disk.
    mutating func advanceCommit(into effects: inout [Effect]) {
        guard leads else { return }
        let own = min(durableIndex, lastIndex)
        guard own > commit || leadership.progress.contains(where: { $0.match > commit }) else {
            return
        }
        func reached(_ voters: [ReplicaID]) -> [UInt64] {
            voters.map { voter in
                if voter == id { return own.rawValue }
                return leadership.number(of: voter)
                    .map { leadership.progress[$0].match.rawValue } ?? 0
            }
        }
        let commitment = Commitment(
            voters: reached(configuration.voters), outgoing: reached(configuration.outgoing),
            firstOfTerm: leadership.firstIndex.rawValue, last: lastIndex.rawValue)
        let index = LogIndex(commitment.index(after: commit.rawValue))
        guard index > commit else { return }
        leadership.isDiskBehind = index > durableIndex
        if leadership.isDiskBehind { marks.insert(.committedWithoutOwnDisk) }
        commit = index
        effects.append(.commit(index))
        trimTail()
        if settings.announcesCommits { sendHeartbeats(into: &effects) }
        if leadership.firstIndex <= commit { beginEarlyReads(into: &effects) }
        membersAreCommitted(into: &effects)
    }
    /// Tells a follower that its last entries were committed before it had them.
    private mutating func announceCommit(to follower: ReplicaID, into effects: inout [Effect]) {
        guard settings.announcesCommits, leads, let number = leadership.number(of: follower),
            leadership.progress[number].match <= commit
        else { return }
        let heartbeat = Heartbeat(
            commit: leadership.progress[number].match, round: leadership.round)
        send(.heartbeat(heartbeat), to: follower, into: &effects)
    }
}
