// SPDX-License-Identifier: Apache-2.0

internal import Positions

// Elections: requesting, granting and counting votes.
extension Raft {
    /// Whether the replica may start an election.
    ///
    /// False if it has no vote, may lack entries that it acknowledged, or has a stalled disk.
    var mayCampaign: Bool {
        guard isNeededAsVoter, !isRemoved, installing == nil else { return false }
        guard !damaged.preventsLeading else { return false }
        if isStalled && !isAlone { return false }
        if case .leader = state { return false }
        return isAlone || !hasLostEntries
    }

    /// Whether the replica is a voter, or is one until its pending removal is committed.
    ///
    /// Until then its log may be the only complete one, so that no other replica can be elected and
    /// the others must be able to elect this one (thesis 4.2.2).
    var isNeededAsVoter: Bool {
        if configuration.isVoter(id) { return true }
        return members.latestIndex > commit && members.previous?.isVoter(id) == true
    }

    /// Whether this replica is the only voter.
    ///
    /// A log that is being rebuilt passes through the members of earlier times.
    public var isAlone: Bool {
        let configuration = configuration
        return configuration.voters.count == 1 && configuration.voters[0] == id
            && !configuration.isJoint && !isRebuilding
    }

    /// Whether the replica may lack entries that it acknowledged, or does not know their terms.
    ///
    /// It votes for no other replica, even if its log names no other voter: lost entries may do so.
    package var hasLostEntries: Bool {
        mayHaveLostEntries || damaged.hasUnknownTerms
    }

    /// Requests pre-votes, or starts the election directly if this replica is the only voter.
    mutating func campaign(into effects: inout [Effect]) {
        guard !isAlone else { return stand(isTransfer: false, into: &effects) }
        if case .candidate(let ballot, _) = state {
            // The election stays open. A voter with a slow disk sends its vote before it answers
            // this pre-vote, so no disk is too slow for an election.
            state = .candidate(ballot, preVotes: Ballot(version: version))
            resetClock()
        } else {
            // The order counts for one campaign of each heir: the first one may be unable to win.
            let heirs = role == .follower && clock.failedRounds < 2 ? clock.heirs : []
            becomeCandidate(.preCandidate(Ballot(version: version)), into: &effects)
            clock.heirs = heirs
        }
        effects.append(.observed(.electionStarted(term: nextTerm, isPreVote: true)))
        askForVotes(isPreVote: true, isTransfer: false, into: &effects)
        countPreVote(of: id, isGranted: true, into: &effects)
    }

    /// Increments the term and requests votes.
    mutating func stand(isTransfer: Bool, into effects: inout [Effect]) {
        guard term < .max else { return }
        setHardState(HardState(term: nextTerm, vote: id), into: &effects)
        // The replica's own vote counts once the hard state is saved.
        becomeCandidate(.candidate(Ballot(version: version)), into: &effects)
        effects.append(.observed(.electionStarted(term: term, isPreVote: false)))
        askForVotes(isPreVote: false, isTransfer: isTransfer, into: &effects)
        if configuration.isJoint { marks.insert(.electionInJointConfiguration) }
    }

    private var nextTerm: Term { Term(term.rawValue + 1) }

    private mutating func becomeCandidate(_ new: State, into effects: inout [Effect]) {
        state = new
        leader = nil
        resetClock()
        reportRole(into: &effects)
    }

    private mutating func askForVotes(
        isPreVote: Bool, isTransfer: Bool, into effects: inout [Effect]
    ) {
        let request = VoteRequest(
            isPreVote: isPreVote, isTransfer: isTransfer, lastIndex: lastIndex,
            lastTerm: entries.lastTerm)
        for voter in configuration.members where voter != id && configuration.isVoter(voter) {
            send(
                .voteRequest(request), to: voter, term: isPreVote ? nextTerm : term,
                into: &effects)
        }
    }

    // MARK: Granting votes

    /// Answers a vote request of the current term, or a pre-vote request of the current or a later
    /// term.
    mutating func receive(
        _ request: VoteRequest, of message: Message, into effects: inout [Effect]
    ) {
        guard !hasLostEntries else {
            marks.insert(.abstained)
            return
        }
        if !configuration.isVoter(id) { marks.insert(.learnerVoted) }
        let isUpToDate = isUpToDate(request)
        if !isUpToDate { marks.insert(.voteRefusedForLog) }
        if request.isPreVote {
            let isGranted =
                isUpToDate && !hasLease && message.term > term
                && !precedes(message.from, with: request)
            send(
                .voteReply(VoteReply(isPreVote: true, isGranted: isGranted)), to: message.from,
                term: isGranted ? message.term : term, into: &effects)
            if hasLease {
                marks.insert(.preVoteRefusedForLease)
                clock.refusedForLease = ElectionClock.EarlyRequest(
                    candidate: message.from, term: message.term, request: request)
            } else if isGranted {
                yield(to: message.from, into: &effects)
            } else if !isUpToDate {
                passOver(message.from, into: &effects)
            }
            return
        }
        let isGranted =
            isUpToDate
            && (hardState.vote == message.from || (hardState.vote == nil && leader == nil))
        if isGranted {
            setHardState(HardState(term: term, vote: message.from), into: &effects)
            resetClock()
        }
        send(
            .voteReply(VoteReply(isPreVote: false, isGranted: isGranted)), to: message.from,
            into: &effects)
    }

    /// Whether the candidate's log is at least as up to date as this one (Raft 5.4.1).
    func isUpToDate(_ request: VoteRequest) -> Bool {
        (request.lastTerm, request.lastIndex) >= (entries.lastTerm, lastIndex)
    }

    /// Whether this replica leads or has heard the leader within the minimum election timeout
    /// (thesis 6.2).
    var hasLease: Bool {
        if case .leader = state { return true }
        return leader != nil && clock.elapsed < settings.electionTicks
    }

    // MARK: Counting votes

    mutating func receive(_ reply: VoteReply, of message: Message, into effects: inout [Effect]) {
        if reply.isPreVote {
            // A granted pre-vote is valid only for the term that was requested.
            guard !reply.isGranted || message.term == nextTerm else { return }
            countPreVote(of: message.from, isGranted: reply.isGranted, into: &effects)
        } else if message.term == term {
            countVote(of: message.from, isGranted: reply.isGranted, into: &effects)
        }
    }

    /// Notes a pre-vote, and starts the election once a majority has granted theirs.
    private mutating func countPreVote(
        of voter: ReplicaID, isGranted: Bool, into effects: inout [Effect]
    ) {
        switch state {
        case .preCandidate(var preVotes):
            preVotes.note(voter, isGranted: isGranted)
            state = .preCandidate(preVotes)
            switch preVotes.outcome(in: configuration) {
            case .open: break
            case .lost: concede(into: &effects)
            case .won: stand(isTransfer: false, into: &effects)
            }
        case .candidate(let ballot, var preVotes?):
            preVotes.note(voter, isGranted: isGranted)
            state = .candidate(ballot, preVotes: preVotes)
            guard preVotes.outcome(in: configuration) == .won else { return }
            stand(isTransfer: false, into: &effects)
        case .follower, .candidate, .leader: break
        }
    }

    /// Notes a vote, and ends the election if its outcome is decided.
    mutating func countVote(of voter: ReplicaID, isGranted: Bool, into effects: inout [Effect]) {
        guard case .candidate(var ballot, let preVotes) = state else { return }
        ballot.note(voter, isGranted: isGranted)
        state = .candidate(ballot, preVotes: preVotes)
        switch ballot.outcome(in: configuration) {
        case .open: break
        case .lost: concede(into: &effects)
        case .won:
            guard savedVersion == version else { return }
            becomeLeader(into: &effects)
        }
    }

    private mutating func concede(into effects: inout [Effect]) {
        marks.insert(.electionLost)
        state = .follower
        reportRole(into: &effects)
    }

    // MARK: Following

    /// Becomes a follower, in the current or a later term; the leader may be unknown.
    mutating func becomeFollower(
        in newTerm: Term, of newLeader: ReplicaID?,
        because reason: Observation.StepDownReason = .higherTerm, keepingClock: Bool = false,
        into effects: inout [Effect]
    ) {
        let wasFollower = role == .follower
        if leads { abdicate(leadership, reason, into: &effects) }
        let isChanged = role != .follower || newTerm != term || newLeader != leader
        if newTerm > term {
            // A new term begins without a vote.
            setHardState(HardState(term: newTerm, vote: nil), into: &effects)
        }
        state = .follower
        // A new leader may fall quiet before the next attempt.
        if newLeader != nil, newLeader != leader { damaged.hurry() }
        leader = newLeader
        if newLeader != nil { clock.failedRounds = 0 }
        // A rejected vote request does not reset the election timer.
        if !(keepingClock && wasFollower) { resetClock() }
        if isChanged { reportRole(into: &effects) }
    }
}
