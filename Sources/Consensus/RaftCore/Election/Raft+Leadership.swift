// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import Positions

// The leader's term of office: no-op, heartbeats, quorum checks, stepping down.
extension Raft {
    /// Becomes leader and appends a no-op, which is needed to commit entries of earlier terms.
    mutating func becomeLeader(into effects: inout [Effect]) {
        precondition(hardState.vote == id, "a leader has voted for itself")
        if configuration.isJoint { marks.insert(.leaderElectedInJointConfiguration) }
        let next = lastIndex.next
        state = .leader
        leadership = Leadership(
            firstIndex: next,
            progress: configuration.members.filter { $0 != id }.map { Progress(id: $0, next: next) }
        )
        leader = id
        clock.failedRounds = 0
        clock.elapsed = 0
        stalledTicks = 0
        verified = lastIndex
        reportRole(into: &effects)
        effects.append(.observed(.becameLeader(term: term)))
        appendOwn(.noOp, size: Self.controlEntrySize, into: &effects)
    }

    /// The approximate size of an entry without data, in bytes.
    static let controlEntrySize = 128

    /// Appends an entry created by the core, and replicates it.
    mutating func appendOwn(_ kind: EntryInfo.Kind, size: Int, into effects: inout [Effect]) {
        let info = EntryInfo(term: term, size: size, kind: kind)
        effects.append(
            .append(
                AppendRequest(
                    first: lastIndex.next, entries: [info], truncates: false,
                    skippedOfMessage: nil, epoch: epoch)))
        note([info], into: &effects)
        replicateToAll(into: &effects)
    }

    /// Records entries that were appended to the log.
    mutating func note(_ infos: [EntryInfo], into effects: inout [Effect]) {
        for info in infos {
            entries.append(info)
            if let configuration = info.configuration {
                members.append(configuration, at: lastIndex)
                membersHaveChanged(into: &effects)
            }
        }
        verified = leads ? lastIndex : verified
        trimTail()
        if leads { leadership.idleTicks = 0 }
    }

    /// Drops the sizes of old entries.
    mutating func trimTail() {
        // A leader keeps the sizes of all uncommitted entries, to limit their total.
        entries.trimTail(
            to: settings.tailEntriesMax, keepingFrom: leads ? commit.next : lastIndex.next)
        // Sizes serve only to send entries that a member lacks. A silent member gets its entries from
        // the log when it returns.
        var replicated = commit
        if leads {
            for progress in leadership.progress where progress.isActive || progress.wasActive {
                replicated = min(replicated, progress.match)
            }
        }
        entries.trimTail(to: EntryTable.tailCountMin, keepingFrom: replicated.next)
    }

    /// Processes entries that a caller has appended to the leader's log.
    mutating func appended(_ infos: [EntryInfo], into effects: inout [Effect]) {
        precondition(
            proposalRefusal(expecting: nil, bytes: 0) == nil
                || proposalRefusal(expecting: nil, bytes: 0) == .tooMuchUncommitted,
            "entries were appended that were not asked for")
        wake(into: &effects)
        for info in infos {
            precondition(info.term == term, "an entry of term \(info.term) in term \(term)")
        }
        note(infos, into: &effects)
        replicateToAll(into: &effects)
    }

    // MARK: Time

    mutating func tickLeader(into effects: inout [Effect]) {
        leadership.tick()
        if leadership.quorumElapsed >= settings.electionTicks + settings.graceTicks {
            leadership.quorumElapsed = 0
            guard hasActiveQuorum() else {
                marks.insert(.steppedDownWithoutQuorum)
                return becomeFollower(in: term, of: nil, because: .quorumLost, into: &effects)
            }
        }
        measureFollowerLatency()
        if isSlowerThanFollowers {
            marks.insert(.steppedDownForStalledDisk)
            return becomeFollower(in: term, of: nil, because: .storageStalled, into: &effects)
        }
        // No reply comes for a read of a leader that has become, or is becoming, the only voter.
        confirmReads(into: &effects)
        tickTransfer(into: &effects)
        watchCommits(into: &effects)
        noteCloseFollowers()
        if fallQuiet(into: &effects) { return }
        guard leadership.heartbeatElapsed >= settings.heartbeatTicks else { return }
        sendHeartbeats(into: &effects)
    }

    /// Whether a majority was heard since the last check (thesis 6.2).
    private mutating func hasActiveQuorum() -> Bool {
        let active = leadership.progress.filter(\.isActive).map(\.id)
        for number in leadership.progress.indices {
            leadership.progress[number].wasActive = leadership.progress[number].isActive
            leadership.progress[number].isActive = false
        }
        return configuration.hasMajority { $0 == id || active.contains($0) }
    }

    /// Sends a heartbeat to all other members.
    mutating func sendHeartbeats(quietIndex: LogIndex = .zero, into effects: inout [Effect]) {
        leadership.heartbeatElapsed = 0
        let round = leadership.round
        for progress in leadership.progress {
            // A follower may commit only entries that it is known to have.
            let known = min(commit, progress.match)
            send(
                .heartbeat(Heartbeat(commit: known, round: round, quietIndex: quietIndex)),
                to: progress.id, into: &effects)
        }
    }

    // MARK: Stepping down

    /// Fails the pending requests of local callers when the leader steps down.
    mutating func abdicate(
        _ leadership: Leadership, _ reason: Observation.StepDownReason,
        into effects: inout [Effect]
    ) {
        for read in leadership.reads { effects.append(.readFailed(read.id)) }
        for read in leadership.earlyReads { effects.append(.readFailed(read)) }
        if !leadership.reads.isEmpty || !leadership.earlyReads.isEmpty {
            marks.insert(.readFailed)
        }
        if leadership.transfer != nil {
            effects.append(.transferEnded)
            if reason == .higherTerm { marks.insert(.transferDone) }
        }
        if leadership.changeIsAwaited {
            effects.append(.changeEnded(.notLeader(leader: nil)))
        }
        effects.append(.observed(.steppedDown(term: term, reason)))
        stalledTicks = 0
        verified = lastIndex
    }

    mutating func storageFailed(into effects: inout [Effect]) {
        // The entries that name the leader may be lost.
        if let leader { formerMembers.append(leader) }
        // Fail the pending requests, then promise nothing more.
        nameSuccessor(into: &effects)
        becomeFollower(in: term, of: nil, because: .storageFailed, into: &effects)
        if configuration.members != [id] { wake(into: &effects) }
        wakeOthers(into: &effects)
        outbox = []
        hasFailed = true
    }
}
