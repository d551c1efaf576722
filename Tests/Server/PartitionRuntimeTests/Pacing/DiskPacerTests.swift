// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Faults
import Glibc
import Meters
import Records
import Testing
import Threading

@testable import PartitionRuntime

@Suite("The threads of background work")
struct DiskPacerTests {
    @Test("have a lower priority than the thread that has started them")
    func priority() throws {
        let own = nice(0)
        let pool = JobPool.background(threadCount: 1)
        defer { pool.close() }
        #expect(try pool.wait { nice(0) } == min(own + 5, 19))
        #expect(nice(0) == own)
    }

    @Test("run at full speed while a shard waits for them")
    func awaited() {
        let queue = DecompressionQueue(MemorySettings())
        defer { queue.close() }
        let pacer = DiskPacer(space: SharedDiskState(), decompression: queue, clock: .system)
        pacer.noteSync(from: .now, to: .now)
        pacer.noteWait(isBeginning: true)
        #expect(pacer.stepSize == NoPacing.stepSize)
    }

    @Test("open a large batch in their turn among the producers, and a small one at once")
    func largeBatch() throws {
        let queue = DecompressionQueue(MemorySettings())
        defer { queue.close() }
        let pacer = DiskPacer(space: SharedDiskState(), decompression: queue, clock: .system)
        let events = Collector<String>()
        let latch = BlockingQueue<Void>()
        queue.pool.submit {
            _ = latch.takeOne()
            events.add("producer")
        }
        try pacer.openBatch { _ in events.add("small") }
        try pacer.openBatch { sizeMax throws(BatchError) in
            latch.close()
            guard sizeMax > 16 << 20 else { throw .decompression(.overLimit(limit: sizeMax)) }
            queue.pool.submit { events.add("next producer") }
            events.add("large")
        }
        try queue.pool.wait {}
        #expect(events.all == ["small", "producer", "large", "next producer"])
    }
}
