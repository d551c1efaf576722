// SPDX-License-Identifier: Apache-2.0

import Bytes
import Faults
import GroupCore
import Records
import Replication
import Testing

@testable import Coordination

@Suite("The log of a coordinator")
struct FactLogTests {
    @Test("reports outcomes in the order of the appends, though a refusal overtakes")
    func order() throws {
        var owner = Owner(DictionaryCore())
        for key in ["a", "b", "c"] { owner.request(.set(key, "1")) }
        owner.refuse(1, with: .overloaded)
        #expect(owner.answers.isEmpty)
        try owner.settle()
        #expect(owner.responses == [true, false, true])
        #expect(owner.replayed == ["a": "1", "c": "1"])
    }

    @Test("stays small however often facts change, and loses none of those that hold")
    func growth() throws {
        var owner = Owner(DictionaryCore(), snapshotSizeMin: 4096)
        for number in 0..<1000 {
            owner.request(.set("key \(number % 7)", "\(number)"))
            if number % 10 == 0 { try owner.settle() }
        }
        try owner.settle()
        #expect(owner.snapshotCount > 10)
        #expect(owner.log.records.count < 100)
        #expect(owner.replayed.count == 7)
        #expect(owner.replayed == owner.node.core.durable)
    }

    /// A coordinator that has begun a snapshot of 20 parts, and holds the fact `late` back.
    private func ownerInLargeSnapshot() throws -> Owner<DictionaryCore> {
        let value = String(repeating: "x", count: FactBatcher.batchSize)
        var owner = Owner(DictionaryCore(), snapshotSizeMin: 1)
        for number in 0..<20 { owner.request(.set("key \(number)", value)) }
        try owner.commit()
        owner.request(.set("late", "1"))
        for _ in 1..<20 { try owner.commit() }
        return owner
    }

    @Test("limits the parts of a snapshot in flight, and lets no fact come between them")
    func largeSnapshot() throws {
        var owner = try ownerInLargeSnapshot()
        #expect(owner.inFlight.count == FactLog.partsUnderWayMax)
        for _ in 0..<19 { try owner.commit() }
        #expect(owner.snapshotCount == 0)
        try owner.settle()
        #expect(owner.snapshotCount == 1)
        #expect(owner.log.records.count == 21)
        #expect(owner.log.records.last?.key == Array("late".utf8))
        #expect(owner.replayed == owner.node.core.durable)
    }

    @Test("keeps the old facts and goes on if a part of a snapshot is refused")
    func failedSnapshot() throws {
        var owner = try ownerInLargeSnapshot()
        owner.refuse(3, with: .overloaded)
        owner.refuse(3, with: .overloaded)
        try owner.settle()
        #expect(owner.snapshotFailureCount == 1)
        #expect(owner.responses == Array(repeating: true, count: 21))
        #expect(owner.replayed.count == 21)
    }

    @Test("writes a snapshot early on a full disk, even if no fact comes")
    func fullDisk() throws {
        var owner = Owner(DictionaryCore())
        for _ in 0..<30 { owner.request(.set("key", String(repeating: "x", count: 10_000))) }
        try owner.settle()
        owner.send(.diskState(isFull: false))
        #expect(owner.inFlight.isEmpty)
        owner.send(.diskState(isFull: true))
        try owner.settle()
        #expect(owner.log.records.count == 1)
        #expect(owner.replayed == owner.node.core.durable)
    }

    @Test("claims space for the whole rest of a snapshot with each of its parts")
    func snapshotClaims() throws {
        let owner = try ownerInLargeSnapshot()
        let partSize = owner.inFlight[0].batch.count
        let counts = owner.inFlight.map { part -> Int? in
            guard case .groupSnapshot(let remainingSize) = part.id.claim else { return nil }
            return (remainingSize + partSize / 2) / partSize
        }
        #expect(counts == (5...20).reversed().map { Optional($0) })
    }

    @Test("deletes all records when no fact holds, and goes on behind them")
    func emptySnapshot() throws {
        var first = Owner(DictionaryCore())
        for value in ["1", "2", nil] { first.request(.set("key", value)) }
        try first.settle()
        var second = Owner(DictionaryCore(), log: first.log, snapshotSizeMin: 1)
        second.request(.set("key", "3"))
        #expect(second.log.records.isEmpty)
        try second.settle()
        #expect(second.replayed == ["key": "3"])
        second.request(.set("key", nil))
        try second.settle()
        for _ in 0..<20 where !second.log.records.isEmpty {
            second.request(.set("key", nil))
            try second.settle()
        }
        #expect(second.log.records.isEmpty)
    }

    @Test("holds exactly the acknowledged state after every step, snapshots included")
    func everyStep() throws {
        var snapshotCount = 0
        for seed in 0..<20 as Range<UInt64> {
            var random = SplitMix64(seed: seed)
            var owner = Owner(DictionaryCore(), snapshotSizeMin: 600)
            for step in 0..<200 {
                let draw = Int.random(in: 0..<20, using: &random)
                if owner.inFlight.isEmpty || draw < 9 {
                    let key = "key \(Int.random(in: 0..<6, using: &random))"
                    owner.request(.set(key, draw % 5 == 0 ? nil : "\(step)"))
                } else if draw == 9 {
                    owner.refuse(with: .overloaded)
                } else {
                    try owner.commit()
                }
                #expect(owner.replayed == owner.node.core.durable, "seed \(seed), step \(step)")
            }
            snapshotCount += owner.snapshotCount
        }
        #expect(snapshotCount > 20)
    }
}
