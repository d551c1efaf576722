// SPDX-License-Identifier: Apache-2.0

internal import Positions

// A replica that has lost entries, or cannot go on.
//
//     entries lost ──▶ next term, no votes ──▶ the others elect a leader ──▶ its no-op commits here
//
// The leader counts on acknowledgements that no longer hold. A new term ends that: its leader knows
// nothing about this replica, and its no-op follows every entry that this replica has helped to commit.
// With the no-op the replica has all of them again, and votes.

extension Raft {
    /// Whether the leader has shown that this replica acknowledged an entry that it does not have.
    ///
    /// - Parameter term: The entry's term in the leader's log, if the message tells.
    func hasLost(_ index: LogIndex, term: Term?) -> Bool {
        guard index > commit, index <= claimed else { return false }
        guard index <= lastIndex else { return true }
        return term != nil && knownTerm(at: index).map { $0 != term } == true
    }

    /// Ends the leader's term, after the log has turned out to be an older copy.
    mutating func noteLoss(into effects: inout [Effect]) {
        guard term < .max else { return }
        effects.append(.observed(.lostEntries))
        if mayAbstain { mayHaveLostEntries = true }
        let former = leader
        wake(into: &effects)
        becomeFollower(in: Term(term.rawValue + 1), of: nil, into: &effects)
        if let former {
            send(.heartbeatReply(HeartbeatReply(round: 0)), to: former, into: &effects)
        }
    }

    /// Lets the replica vote again once it has committed an entry of the present term.
    mutating func endLoss() {
        guard mayHaveLostEntries, entries.term(at: commit) == term else { return }
        (mayHaveLostEntries, isRebuilding) = (false, false)
        marks.insert(.caughtUpAfterLoss)
    }

    /// Stops a replica whose log contradicts that of a peer.
    mutating func halt(_ reason: Observation.HaltReason, into effects: inout [Effect]) {
        effects.append(.observed(.halted(reason)))
        storageFailed(into: &effects)
    }

    /// Has the voter with the most entries campaign at once, as a leader that cannot go on.
    func nameSuccessor(into effects: inout [Effect]) {
        guard leads else { return }
        let heir = leadership.progress
            .filter { configuration.voters.contains($0.id) && ($0.isActive || $0.wasActive) }
            .max { ($0.match, $0.id) < ($1.match, $1.id) }
        guard let heir else { return }
        effects.append(.send(Message(from: id, to: heir.id, term: term, body: .timeoutNow)))
    }

    /// Starts the clocks of the other members, which cannot tell a quiet replica from a missing one.
    ///
    /// Any message does that; this one promises nothing and is older than every term.
    func wakeOthers(into effects: inout [Effect]) {
        guard settings.quietTicks != nil else { return }
        let body = Message.Body.voteReply(VoteReply(isPreVote: true, isGranted: false))
        for member in Set(configuration.members + formerMembers).sorted() where member != id {
            effects.append(.send(Message(from: id, to: member, term: .zero, body: body)))
        }
    }
}
