// SPDX-License-Identifier: Apache-2.0

internal import Positions

// Succession: the order in which voters campaign after the node of their leader was lost.
//
//     leader's node lost ──▶ first heir campaigns at once ──refused for its log──▶ the next heir does
//                            the others wait for their turn ──────time is over──────────┘
//
// All voters know the same members and leader, so they agree on the order without a message. With
// random timers, two of them would now and then split the votes, and wait for another timeout.
//
// The first heir is a fixed number of places after the lost leader, so successive losses take the
// leadership around the voters, and not back to the one that has just failed. Clients delay their
// next connection to that one: librdkafka by up to 10 s.
extension Raft {
    /// The ticks between the campaigns of two heirs: longer than an election takes.
    private var turn: Int { max(1, settings.electionTicks / 4) }

    /// Replaces the leader, whose node was lost.
    ///
    /// A silent leader has the time of one more turn to be heard again, as on a busy machine.
    mutating func replaceLeader(isSilent: Bool, into effects: inout [Effect]) {
        let lost = leader
        let early = clock.refusedForLease
        // End the lease, so that the first heir can win pre-votes at once.
        leader = nil
        resetClock()
        reportRole(into: &effects)
        let voters = configuration.members.filter { $0 != lost && configuration.isVoter($0) }
        guard !voters.isEmpty else { return }
        let position = configuration.members.prefix { $0 != lost }.count(where: voters.contains)
        let count = UInt64(voters.count)
        let first = Int((UInt64(position) + 1 + settings.rotation % count) % count)
        clock.heirs = Array(voters[first...] + voters[..<first])
        if let early, grant(early, into: &effects) { return }
        guard isSilent else { return takeTurn(into: &effects) }
        setTurn()
        clock.timeout += turn
    }

    /// Grants a pre-vote that was refused for the lease: its candidate has noticed the loss earlier.
    private mutating func grant(
        _ early: ElectionClock.EarlyRequest, into effects: inout [Effect]
    ) -> Bool {
        guard early.term > term, isUpToDate(early.request), !hasLostEntries else { return false }
        marks.insert(.earlyPreVoteGranted)
        send(
            .voteReply(VoteReply(isPreVote: true, isGranted: true)), to: early.candidate,
            term: early.term, into: &effects)
        clock.heirs.removeAll { $0 == early.candidate }
        clock.heirs.insert(early.candidate, at: 0)
        setTurn()
        return true
    }

    /// Campaigns if this replica is the first heir; sets the timer to its turn otherwise.
    private mutating func takeTurn(into effects: inout [Effect]) {
        setTurn()
        guard clock.heirs.first == id, mayCampaign else { return }
        campaign(into: &effects)
    }

    private mutating func setTurn() {
        guard let index = clock.heirs.firstIndex(of: id) else { return }
        clock.timeout = clock.elapsed + max(1, index * turn)
    }

    /// Removes an heir that lacks entries, and so cannot win; the later ones move up.
    mutating func passOver(_ heir: ReplicaID, into effects: inout [Effect]) {
        guard role == .follower, let index = clock.heirs.firstIndex(of: heir) else { return }
        marks.insert(.heirPassedOver)
        clock.heirs.remove(at: index)
        takeTurn(into: &effects)
    }

    /// Whether this replica campaigns as an earlier heir than another one that has no more entries.
    ///
    /// On a busy machine the next heir's turn may come before the first one is elected. They must not
    /// grant each other's pre-votes, or they would split the votes.
    func precedes(_ other: ReplicaID, with request: VoteRequest) -> Bool {
        guard case .preCandidate = state, let own = clock.heirs.firstIndex(of: id),
            let index = clock.heirs.firstIndex(of: other)
        else { return false }
        return own < index
            && (request.lastTerm, request.lastIndex) == (entries.lastTerm, lastIndex)
    }

    /// Leaves a candidate that will probably win the time for its election.
    mutating func yield(to candidate: ReplicaID, into effects: inout [Effect]) {
        if case .preCandidate = state, clock.heirs.contains(candidate) {
            marks.insert(.heirYielded)
            state = .follower
            reportRole(into: &effects)
        }
        clock.timeout = max(clock.timeout, clock.elapsed + turn)
    }
}
