// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Replication

@Suite("The lanes of syncs")
struct SyncLanesTests {
    private let first = SyncScheduler.Target.log(RaftGroupID(high: 0, low: 0, partition: 0))
    private let second = SyncScheduler.Target.log(RaftGroupID(high: 0, low: 0, partition: 1))

    private func beginRounds(_ lanes: inout SyncLanes) -> [[SyncScheduler.Target]] {
        var rounds: [[SyncScheduler.Target]] = []
        while let (round, _) = lanes.beginRound() { rounds.append(round.targets) }
        return rounds
    }

    @Test("votes and metadata events do not wait for a round of partitions, or for each other")
    func separate() {
        var lanes = SyncLanes(areSeparate: true)
        lanes.markDirty(first)
        #expect(beginRounds(&lanes) == [[first]])
        lanes.markDirty(second)
        #expect(!lanes.canBeginRound)
        lanes.markDirty(.log(.metadata))
        #expect(lanes.canBeginRound)
        #expect(beginRounds(&lanes) == [[.log(.metadata)]])
        for _ in 0..<2 {
            lanes.markDirty(.journal)
            #expect(beginRounds(&lanes) == [[.journal]])
            lanes.end(.journal)
        }
        lanes.end(first)
        #expect(beginRounds(&lanes) == [[second]])
    }

    @Test("a detached log holds up no round, and is synced again if it was written meanwhile")
    func detached() {
        var lanes = SyncLanes(areSeparate: true)
        lanes.markDirty(first)
        #expect(beginRounds(&lanes) == [[first]])
        lanes.detach(first)
        lanes.markDirty(first)
        lanes.markDirty(second)
        #expect(beginRounds(&lanes) == [[second]])
        lanes.end(second)
        #expect(lanes.isBusy && !lanes.canBeginRound)
        lanes.end(first)
        #expect(beginRounds(&lanes) == [[first]])
        lanes.end(first)
        #expect(!lanes.isBusy && !lanes.hasWork)
    }

    @Test("without separate lanes, one round is in flight at most")
    func shared() {
        var lanes = SyncLanes(areSeparate: false)
        lanes.markDirty(first)
        #expect(beginRounds(&lanes) == [[first]])
        lanes.markDirty(.log(.metadata))
        lanes.markDirty(.journal)
        #expect(beginRounds(&lanes).isEmpty)
        lanes.end(first)
        #expect(beginRounds(&lanes) == [[.journal, .log(.metadata)]])
    }
}
