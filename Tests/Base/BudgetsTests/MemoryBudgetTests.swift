// SPDX-License-Identifier: Apache-2.0

import Faults
import Synchronization
import Testing

@testable import Budgets

@Suite("Budgets of memory")
struct MemoryBudgetTests {
    private static let mebibyte = 1 << 20
    private let budget = MemoryBudget(limit: 16 * mebibyte)

    /// The callbacks that were made, in order.
    private final class Calls: Sendable {
        private let state = Mutex<[Int]>([])
        var all: [Int] { state.withLock { $0 } }
        func callback(_ number: Int) -> @Sendable () -> Void {
            { self.state.withLock { $0.append(number) } }
        }
    }

    private func take(_ mebibytes: Double, _ calls: Calls, _ number: Int) -> MemoryBudget.Ticket? {
        budget.take(Int(mebibytes * Double(Self.mebibyte)), orWait: calls.callback(number))
    }

    @Test("shrink by what is withheld, at most to a quarter, and grant when they grow again")
    func withholding() {
        let calls = Calls()
        budget.withhold(100 * Self.mebibyte)
        #expect(budget.size == 4 * Self.mebibyte)
        #expect(take(2, calls, 0) == nil)
        #expect(take(2, calls, 1) != nil)
        budget.withhold(0)
        #expect(calls.all == [1])
    }

    @Test("keep room for small amounts when they shrink below their use")
    func shrinkingInUse() {
        let calls = Calls()
        #expect(take(8, calls, 0) == nil)
        budget.withhold(12 * Self.mebibyte)
        #expect(take(1, calls, 1) != nil)
        #expect(take(0.0625, calls, 2) == nil)
    }

    @Test("grant in the order of arrival, which a caller that comes back keeps")
    func order() throws {
        let calls = Calls()
        #expect(take(8, calls, 0) == nil)
        let tickets = (1...4).compactMap { take(4, calls, $0) }
        try #require(tickets.count == 4)
        budget.cancel(tickets[0])
        budget.cancel(tickets[1])
        _ = budget.take(4 * Self.mebibyte, resuming: tickets[1], orWait: calls.callback(5))
        budget.giveBack(8 * Self.mebibyte)
        #expect(calls.all == [5, 3] && budget.waitingCount == 1)
    }

    @Test("keep an eighth for each smaller class, also beside an amount above the limit")
    func classes() {
        let calls = Calls()
        #expect(take(40, calls, 0) == nil && take(40, calls, 1) != nil)
        #expect((0..<10).count { _ in take(1, calls, 2) == nil } == 2)
        #expect((0..<100).count { _ in take(0.125, calls, 3) == nil } == 16)
        #expect(calls.all.isEmpty && budget.room == 0)
    }

    @Test("stay within the limit although a large amount has crossed its mark")
    func limit() {
        let calls = Calls()
        #expect(take(7, calls, 0) == nil && take(4, calls, 0) == nil)
        for size in [0.5, 0.125] { while take(size, calls, 1) == nil {} }
        #expect(budget.used == budget.limit)
    }

    @Test("make all amounts wait for a backlog, but not for other bytes that are in memory")
    func backlog() {
        let calls = Calls()
        budget.take(budget.limit)
        #expect(take(1, calls, 0) == nil)
        var backlog: Reservation? = Reservation(backlog: 8 * Self.mebibyte, in: budget)
        withExtendedLifetime(backlog) { #expect(take(0.125, calls, 1) != nil) }
        backlog = nil
        #expect(calls.all == [1])
    }

    @Test("count a claim as long as it lives, and tell what a refused one lacks")
    func claims() throws {
        let reservation = Reservation(in: budget)
        var claim = reservation.claim(10 * Self.mebibyte)
        #expect(reservation.claim(3 * Self.mebibyte) == nil)
        #expect(reservation.takeShortage() == 13 * Self.mebibyte && reservation.takeShortage() == 0)
        claim?.shrink(to: 5)
        #expect(budget.used == 5)
        claim = nil
        #expect(budget.used == 0)
    }

    @Test("keep nothing for a task that was cancelled while it waited")
    func cancelled() async {
        budget.take(16 * Self.mebibyte)
        let task = Task { [budget] in try await Reservation.wait(for: 2 << 20, in: budget) }
        while budget.waitingCount == 0 { await Task.yield() }
        task.cancel()
        await #expect(throws: Fault.self) { try await task.value }
        budget.giveBack(16 * Self.mebibyte)
        #expect(budget.used == 0 && budget.waitingCount == 0)
    }

    @Test("let senders of partial messages go on one after the other")
    func partialMessages() {
        let calls = Calls()
        let intakes = (0..<40).map { _ in Intake(in: budget) }
        // Together the beginnings exceed the limit.
        for intake in intakes { intake.add(Self.mebibyte) }
        func mayRead(_ number: Int) -> Bool {
            intakes[number].mayRead(
                partial: Self.mebibyte, missing: 7 * Self.mebibyte, orCall: calls.callback(number))
        }
        #expect(!intakes.indices.map(mayRead).contains(true))
        for number in intakes.indices {
            #expect(calls.all == Array(0...number) && mayRead(number))
            intakes[number].add(7 * Self.mebibyte)
            intakes[number].remove(8 * Self.mebibyte)
        }
        #expect(budget.used == 0)
    }

    @Test("make responses smaller for a slow reader, and for all when they are short")
    func pace() {
        var pace = ResponsePace()
        #expect(pace.size(in: budget) == 2 * Self.mebibyte)
        pace.note(1_000_000, sentIn: 4_000_000_000)
        #expect(pace.size(in: budget) == 250_000)
        pace.note(250_000, sentIn: 1000)
        #expect(pace.size(in: budget) == 500_000)
        budget.take(12 * Self.mebibyte)
        #expect(pace.size(in: budget) == ResponsePace.sizeMin)
    }
}
