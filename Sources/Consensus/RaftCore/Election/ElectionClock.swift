// SPDX-License-Identifier: Apache-2.0

internal import Positions

/// The election timer, in ticks.
struct ElectionClock: Sendable {
    /// Ticks since the leader was last heard, or since the last vote was granted.
    var elapsed = 0
    /// The current election timeout.
    var timeout = 0
    /// The ticks that slow saves have added to the timeout, beyond their own time.
    var backoff = 0
    /// Consecutive campaigns without success.
    var failedRounds = 0
    /// The voters in the order in which they campaign, after the leader's node was lost.
    var heirs: [ReplicaID] = []
    /// The last pre-vote that was refused only because the leader was heard a moment ago.
    var refusedForLease: EarlyRequest?

    /// A request for a pre-vote, and the term that it is for.
    struct EarlyRequest: Sendable {
        var candidate: ReplicaID
        var term: Term
        var request: VoteRequest
    }
}

extension Raft {
    /// Restarts the election timer with a random timeout.
    ///
    /// The random part is as long as the minimum timeout, so that usually one replica campaigns
    /// well before the others (Raft 9.3). A reluctant replica waits longer in the first round only.
    mutating func resetClock() {
        clock.elapsed = 0
        clock.backoff = 0
        clock.refusedForLease = nil
        if !clock.heirs.isEmpty { clock.heirs = [] }
        let base = max(2, settings.electionTicks)
        guard settings.reluctance > 0, clock.failedRounds == 0 else {
            clock.timeout = base + Int.random(in: 0..<base, using: &random)
            return
        }
        marks.insert(.reluctanceWaited)
        let step = max(1, base / 4)
        let least = base + min(settings.reluctance, 3) * step
        clock.timeout = least + Int.random(in: 0..<step, using: &random)
    }

    /// Lengthens the election timeout for one tick in which a term or a vote waits for the disk.
    ///
    /// The other voters' disks may be as slow, and each may have to finish a running sync before it
    /// saves its vote. So the timer stands still during the save, and then runs twice as long in
    /// addition. The limit keeps a disk that has hung for long from delaying the next election as long.
    mutating func backOffForSlowSave() {
        clock.timeout += 1
        guard clock.backoff < 12 * settings.electionTicks else { return }
        clock.backoff += 2
        clock.timeout += 2
    }
}
