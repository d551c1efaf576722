// SPDX-License-Identifier: Apache-2.0

import NIOCore
import PartitionRuntime
import Testing

@testable import KafkaService

@Suite("The buffers of large reads")
struct ReadBufferPoolTests {
    private let size = ReadBufferPool.sizeMin
    private let budget = MemoryBudget(limit: 64 * ReadBufferPool.sizeMin)

    /// Gives the pool a buffer that begins with a number.
    private func give(_ number: UInt8, to pool: ReadBufferPool) {
        var buffer = ByteBufferAllocator().buffer(capacity: size)
        buffer.writeInteger(number)
        pool.giveBack(buffer, size: size)
    }

    private func take(_ size: Int, from pool: ReadBufferPool) -> UInt8? {
        pool.take(size).getInteger(at: 0)
    }

    @Test("serve only reads of their size, and count while they are idle")
    func reuse() {
        let pool = ReadBufferPool(in: budget)
        give(1, to: pool)
        #expect(budget.used == size)
        #expect(take(size + 1, from: pool) == nil)
        #expect(take(size, from: pool) == 1)
        #expect(budget.used == 0)
        #expect(take(size, from: pool) == nil)
    }

    @Test("take at most a sixteenth of the budget, for the latest ones")
    func bounded() {
        let pool = ReadBufferPool(in: budget)
        for number in UInt8(1)...6 { give(number, to: pool) }
        #expect(budget.used == 4 * size)
        #expect((0..<5).map { _ in take(size, from: pool) } == [6, 5, 4, 3, nil])
    }

    @Test("are not kept while responses lack memory")
    func shortage() {
        let pool = ReadBufferPool(in: budget)
        budget.take(budget.limit / 2)
        give(1, to: pool)
        #expect(budget.used == budget.limit / 2)
        #expect(take(size, from: pool) == nil)
    }

    @Test("are freed once they have been idle, and with their pool")
    func freed() {
        do {
            let pool = ReadBufferPool(in: budget)
            give(1, to: pool)
            pool.trim(idleFor: .max)
            #expect(budget.used == size)
            pool.trim(idleFor: 0)
            #expect(budget.used == 0)
            give(2, to: pool)
        }
        #expect(budget.used == 0)
    }
}
