// SPDX-License-Identifier: Apache-2.0

internal import Positions

// A leader that answers heartbeats may still hold its group up. It gives way in two cases, and only
// if the other voters can do better without it:
//
// - Its disk is stalled, and theirs are much faster.
// - Its entries do not reach them, as over a link that drops large packets.
//
// If all disks are slow, the leader stays: an election would only add syncs.
extension Raft {
    // MARK: A slow disk

    /// Whether the followers have overtaken the leader's stalled disk, by more than a run of syncs at
    /// their speed would explain.
    var isSlowerThanFollowers: Bool {
        let syncTicks = settings.syncsInARow * leadership.followerLatency.ticks
        return stalledTicks >= settings.electionTicks + syncTicks
            && followersHaveMajority(for: durableIndex.next)
    }

    mutating func measureFollowerLatency() {
        if let sample = leadership.followerLatency.sample, followersHaveMajority(for: sample) {
            leadership.followerLatency.endSample()
        }
        if !followersHaveMajority(for: lastIndex) {
            leadership.followerLatency.tick(
                lastIndex: lastIndex, ticksMax: 12 * settings.electionTicks)
        } else if durableIndex >= lastIndex {
            // Syncs between two ticks are never timed, so no later result would replace that of a
            // follower's outage. If the followers are still slow, the next entry shows it.
            leadership.followerLatency = FollowerLatency()
        }
    }

    /// Whether an entry is durable on a majority of the voters without the leader.
    private func followersHaveMajority(for index: LogIndex) -> Bool {
        configuration.hasMajority { voter in
            leadership.progress.contains { $0.id == voter && $0.match >= index }
        }
    }

    // MARK: Entries that do not arrive

    /// Whether the replica, when it last led, has told another voter to campaign because its entries
    /// did not arrive.
    package var hasGivenWay: Bool { latestLeadership.commitWait.hasGivenWay }

    /// The election timeouts without a commit after which a leader asks the voters for the reason.
    private static let timeoutsBeforeCheck = 5

    /// Counts a tick without a commit, and acts at each election timeout of a long wait.
    mutating func watchCommits(into effects: inout [Effect]) {
        guard commit < lastIndex, commit == leadership.commitWait.commit else {
            leadership.commitWait = CommitWait(commit: commit)
            return
        }
        leadership.commitWait.ticks += 1
        let (timeouts, rest) = leadership.commitWait.ticks.quotientAndRemainder(
            dividingBy: max(1, settings.electionTicks))
        guard timeouts >= Self.timeoutsBeforeCheck, rest == 0 else { return }
        if let heir = heirForLostEntries() {
            leadership.commitWait.hasGivenWay = true
            send(.timeoutNow, to: heir, into: &effects)
        }
        askForNeededEntry(into: &effects)
    }

    /// Asks the voters whether they have the entry that the next commit needs.
    ///
    /// The question is an append without entries, which is small. A voter that lacks the entry
    /// rejects it at once, and a voter with a slow disk stays silent until it has synced the entry.
    private mutating func askForNeededEntry(into effects: inout [Effect]) {
        let needed = max(commit.next, leadership.firstIndex)
        leadership.commitWait.beginCheck(of: needed)
        let append = Append(previousIndex: needed, previousTerm: term, entries: [], commit: commit)
        for follower in leadership.progress where configuration.isVoter(follower.id) {
            send(.append(append), to: follower.id, into: &effects)
        }
    }

    /// The voter that should lead instead, if so many voters lack the needed entry that the leader
    /// cannot commit, and the responding voters can elect one of themselves.
    ///
    /// The leader then has entries of an ended term, so it cannot win the next election.
    private func heirForLostEntries() -> ReplicaID? {
        let lacking = leadership.commitWait.lacking
        let responding = leadership.progress.filter { $0.isActive || $0.wasActive }
        func responds(_ voter: ReplicaID) -> Bool { responding.contains { $0.id == voter } }
        guard configuration.hasMajority(where: responds),
            !configuration.hasMajority(where: { $0 == id || responds($0) && lacking[$0] == nil })
        else { return nil }
        func end(of follower: Progress) -> CommitWait.LogEnd {
            lacking[follower.id]
                ?? .init(term: entries.term(at: follower.match) ?? .zero, index: follower.match)
        }
        let heir = responding.filter { configuration.voters.contains($0.id) }
            .max { (end(of: $0), $0.id) < (end(of: $1), $1.id) }
        // A voter that lacks committed entries cannot be elected.
        return heir.flatMap { end(of: $0).index >= commit ? $0.id : nil }
    }
}
