// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
internal import Positions

// Linearizable reads by index (thesis 6.4).
//
// A read records the current commit index and waits until a majority answers a round of heartbeats.
// One round confirms all reads that arrived before the round began.
extension Raft {
    mutating func read(_ read: ReadID, into effects: inout [Effect]) {
        guard leads else { return effects.append(.readFailed(read)) }
        wake(into: &effects)
        guard leadership.reads.count + leadership.earlyReads.count < settings.readsMax else {
            return effects.append(.readFailed(read))
        }
        guard isReady else {
            // The commit index is up to date only after the leader has committed its no-op.
            marks.insert(.readWaitedForNoOp)
            leadership.earlyReads.append(read)
            return
        }
        begin(read, into: &effects)
    }

    private mutating func begin(_ read: ReadID, into effects: inout [Effect]) {
        guard !isAlone else { return effects.append(.readReady(read, commit)) }
        // A round in progress may have been answered before this read arrived.
        let isUnderWay = leadership.round > leadership.confirmedRound
        leadership.reads.append(
            Leadership.PendingRead(id: read, index: commit, round: leadership.round + 1))
        if !isUnderWay { beginRound(into: &effects) }
    }

    private mutating func beginRound(into effects: inout [Effect]) {
        leadership.round += 1
        sendHeartbeats(into: &effects)
    }

    /// Starts the reads that arrived before the no-op was committed.
    mutating func beginEarlyReads(into effects: inout [Effect]) {
        let reads = leadership.earlyReads
        guard !reads.isEmpty else { return }
        leadership.earlyReads = []
        for read in reads { begin(read, into: &effects) }
    }

    /// Completes the reads whose round a majority has answered.
    mutating func confirmReads(into effects: inout [Effect]) {
        guard !leadership.reads.isEmpty || leadership.round > leadership.confirmedRound else {
            return
        }
        func rounds(_ voters: [ReplicaID]) -> [UInt64] {
            voters.map { voter in
                if voter == id { return leadership.round }
                return leadership.number(of: voter).map { leadership.progress[$0].round } ?? 0
            }
        }
        let reached = Commitment.reached(
            voters: rounds(configuration.voters), outgoing: rounds(configuration.outgoing))
        leadership.confirmedRound = max(leadership.confirmedRound, reached)
        while let first = leadership.reads.first, first.round <= leadership.confirmedRound {
            leadership.reads.removeFirst()
            marks.insert(.readConfirmed)
            effects.append(.readReady(first.id, first.index))
        }
        if leadership.confirmedRound >= leadership.round, !leadership.reads.isEmpty {
            beginRound(into: &effects)
        }
    }
}
