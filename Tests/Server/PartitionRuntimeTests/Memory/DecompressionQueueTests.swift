// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Faults
import Records
import SimulatedDisk
import Testing
import Threading

@testable import PartitionRuntime

@Suite("The queue for large batches")
struct DecompressionQueueTests {
    /// Occupies the queue's thread until the result is closed.
    private func block(_ queue: DecompressionQueue) -> BlockingQueue<Int> {
        let latch = BlockingQueue<Int>()
        queue.pool.submit { _ = latch.takeOne() }
        return latch
    }

    private func packed(_ numbers: Range<Int>, size: Int) throws -> BatchBuffer {
        try BatchContent.accept(
            Samples.batch(numbers, size: size), sizeMax: 64 << 20, packedBy: .gzip)
    }

    @Test("runs jobs in their order, skips unwanted ones, and refuses too many")
    func order() throws {
        let (queue, outcomes) = (DecompressionQueue(MemorySettings()), Collector<String>())
        defer { queue.close() }
        let (latch, count) = (block(queue), DecompressionQueue.jobCountMax)
        for number in 0...count {
            queue.submit(
                { number }, if: { number != 0 },
                then: { result in
                    switch result {
                    case .success(let value): outcomes.add("\(value)")
                    case .failure(let fault): outcomes.add(fault.code.text)
                    }
                })
        }
        latch.close()
        try queue.pool.wait {}
        let refusals = [ErrorCode.overloaded.text, ErrorCode.cancelled.text]
        #expect(outcomes.all == refusals + (1..<count).map { "\($0)" })
    }

    @Test("releases a cancelled task before its turn, and does not run its job")
    func cancelled() async throws {
        let (queue, runs) = (DecompressionQueue(MemorySettings()), Collector<Int>())
        defer { queue.close() }
        let latch = block(queue)
        let task = Task { try await queue.run { runs.add(1) } }
        task.cancel()
        await #expect(throws: Fault.self) { try await task.value }
        latch.close()
        try await queue.run { runs.add(2) }
        #expect(runs.all == [2])
    }

    @Test("holds up no small batch while a large one waits")
    func smallBatches() async throws {
        let server = try TestServer(SimulatedFileSystem())
        try await server.open("logs", partitionCount: 1)
        let partition = try server.partition(0)
        let (large, latch) = (try packed(1..<4, size: 1 << 20), block(partition.decompression))
        #expect(partition.checkInline(large, as: nil) == nil)
        let waiting = Task { try await partition.append(large) }
        let small = try await partition.append(packed(0..<1, size: 1 << 20))
        latch.close()
        let offsets = [small.baseOffset, try await waiting.value.baseOffset]
        #expect(offsets == [Offset(0), Offset(1)])
        await server.close()
    }
}
