// SPDX-License-Identifier: Apache-2.0

internal import Positions

// Membership changes (thesis 4.3).
//
//     old ──▶ entry "old and new" ──committed──▶ entry "new" ──committed──▶ done
//             in effect when appended             in effect when appended
//
// A change of a single member takes the same path, which leaves only one path to verify.
extension Raft {
    mutating func changeMembers(
        voters: [ReplicaID], learners: [ReplicaID], into effects: inout [Effect]
    ) {
        let target = Configuration(voters: voters, learners: learners)
        if let refusal = refusal(of: target) {
            return effects.append(.changeEnded(refusal))
        }
        wake(into: &effects)
        leadership.changeIsAwaited = true
        append(configuration.joined(with: target), into: &effects)
    }

    /// Whether this replica would begin a change to these members now.
    package func acceptsChange(voters: [ReplicaID], learners: [ReplicaID]) -> Bool {
        refusal(of: Configuration(voters: voters, learners: learners)) == nil
    }

    private func refusal(of target: Configuration) -> ChangeRefusal? {
        guard leads else { return .notLeader(leader: leader) }
        guard !target.voters.isEmpty else { return .noVoters }
        guard target.members.count + configuration.members.count <= Configuration.membersMax else {
            return .tooManyMembers
        }
        guard leadership.transfer == nil else { return .transferring }
        guard isReady else { return .leaderIsNew }
        guard !configuration.isJoint, members.latestIndex <= commit else {
            return .changeInProgress
        }
        for voter in target.voters where !configuration.isVoter(voter) {
            guard let number = leadership.number(of: voter),
                leadership.progress[number].closeTicks >= settings.electionTicks
            else { return .notCaughtUp(voter) }
        }
        return nil
    }

    private mutating func append(_ new: Configuration, into effects: inout [Effect]) {
        appendOwn(
            .configuration(new), size: Self.controlEntrySize + 16 * new.members.count,
            into: &effects)
    }

    /// Counts how long each member has been close enough to the end of the log to become a voter.
    ///
    /// While the log is short, even a member that has never answered is close to its end.
    mutating func noteCloseFollowers() {
        let first = leadership.firstIndex
        for number in leadership.progress.indices {
            let progress = leadership.progress[number]
            let isClose =
                progress.match > .zero && (progress.isActive || progress.wasActive)
                && isClose(progress.match, leadingFrom: first)
            leadership.progress[number].closeTicks =
                isClose ? leadership.progress[number].closeTicks + 1 : 0
            leadership.progress[number].stuckTicks =
                progress.match < commit ? progress.stuckTicks + 1 : 0
        }
    }

    /// Whether a member votes, and did so before a change of members that is under way.
    ///
    /// Until a change is complete, the new voters cannot stand in for the old ones.
    package func hasSettledVote(_ member: ReplicaID) -> Bool {
        guard configuration.isVoter(member) else { return false }
        guard !membersAreSettled else { return true }
        let joint = configuration.isJoint ? configuration : members.previous
        return joint?.outgoing.contains(member) ?? true
    }

    /// Whether a member with this last entry lacks at most the entries that may be in flight.
    func isClose(_ match: LogIndex, leadingFrom first: LogIndex) -> Bool {
        let behind = entries.bytes(upTo: lastIndex) - entries.bytes(upTo: match)
        return match >= first.previous && match.next >= entries.tailFirst
            && behind <= UInt64(settings.inflightBytesMax)
    }

    /// Applies the configuration of an entry that was just appended.
    mutating func membersHaveChanged(into effects: inout [Effect]) {
        effects.append(.membersChanged(configuration))
        guard leads else { return }
        var progress: [Progress] = []
        for member in configuration.members where member != id {
            if let number = leadership.number(of: member) {
                progress.append(leadership.progress[number])
            } else {
                progress.append(Progress(id: member, next: lastIndex))
            }
        }
        leadership.progress = progress
    }

    /// Continues or completes a membership change after its configuration was committed.
    mutating func membersAreCommitted(into effects: inout [Effect]) {
        guard leads, members.latestIndex <= commit, isReady else { return }
        if configuration.isJoint {
            if !leadership.changeIsAwaited { marks.insert(.jointLeftByNewLeader) }
            return append(configuration.settled, into: &effects)
        }
        if leadership.changeIsAwaited {
            leadership.changeIsAwaited = false
            effects.append(.changeEnded(nil))
        }
        guard !configuration.isVoter(id) else { return }
        // A leader that has committed its own removal steps down.
        marks.insert(.leaderRemoved)
        let heir = leadership.progress.filter { configuration.isVoter($0.id) }
            .max { ($0.match, $0.id) < ($1.match, $1.id) }
        if let heir { send(.timeoutNow, to: heir.id, into: &effects) }
        for progress in leadership.progress {
            // Let the others commit the removal without waiting for the next leader.
            send(
                .heartbeat(
                    Heartbeat(commit: min(commit, progress.match), round: leadership.round)),
                to: progress.id, into: &effects)
        }
        becomeFollower(in: term, of: nil, because: .removed, into: &effects)
    }
}
