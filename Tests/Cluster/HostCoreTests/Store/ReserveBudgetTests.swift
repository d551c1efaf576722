// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Faults
import HostCore
import Replication
import Testing

@Suite("The budget of a full disk")
struct ReserveBudgetTests {
    /// The size of a batch that takes 1,000 bytes of the disk.
    private let size = 1000 - FrameHeader.size

    private func makeBudget(free: UInt64) -> ReserveBudget {
        ReserveBudget(freeBytes: free, reserveBytes: 16_000, refusal: Fault(.diskFull, "full"))
    }

    /// Offers 100 batches, and returns the number of those that were admitted.
    private func admittedCount(_ claim: ReserveClaim, in budget: inout ReserveBudget) -> Int {
        var count = 0
        for _ in 0..<100 where budget.take(size, for: claim) == nil { count += 1 }
        return count
    }

    @Test("refuses ordinary batches however much is free")
    func ordinary() {
        var budget = makeBudget(free: 1 << 30)
        let fault = budget.take(1, for: .ordinary)
        #expect(fault?.message == "full")
    }

    @Test("groups must leave half of the reserve free, snapshots a quarter, essential batches none")
    func floors() {
        var budget = makeBudget(free: 16_000)
        let claims: [ReserveClaim] = [.groupFacts, .groupSnapshot(remainingSize: size), .essential]
        let counts = claims.map { admittedCount($0, in: &budget) }
        #expect(counts == [8, 4, 100])
    }

    @Test("counts essential batches against the part of groups")
    func essential() {
        var budget = makeBudget(free: 16_000)
        _ = budget.take(size + 4000, for: .essential)
        let count = admittedCount(.groupFacts, in: &budget)
        #expect(count == 3)
    }

    @Test("takes no part of a snapshot that does not fit as a whole")
    func largeSnapshot() {
        var budget = makeBudget(free: 16_000)
        let first = budget.take(size, for: .groupSnapshot(remainingSize: 13_000))
        let last = budget.take(size, for: .groupSnapshot(remainingSize: size))
        let count = admittedCount(.groupFacts, in: &budget)
        #expect(first?.code == .diskFull)
        #expect(last?.code == .diskFull)
        #expect(count == 8)
    }

    @Test("names the space that groups must leave")
    func message() {
        var budget = makeBudget(free: 8999)
        let fault = budget.take(size, for: .groupFacts)
        #expect(fault?.code == .diskFull)
        #expect(fault?.message.contains("leave 8000 bytes (half of disk.reserve)") == true)
    }
}
