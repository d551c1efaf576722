// SPDX-License-Identifier: Apache-2.0

import Testing
import Threading

@Suite("Watched threads", .timeLimit(.minutes(10)))
struct WatchedThreadsTests {
    @Test("show whether a thread waits, works or calls the disk, until it ends")
    func activities() async throws {
        let threads = WatchedThreads()
        let pool = JobPool(threadCount: 1) { threads.addCurrent(as: .pooled("test")) }
        let seen = try await pool.run {
            threads.readings + Pulse.callingDisk { threads.readings } + threads.readings
        }
        #expect(seen.map(\.activity) == [.working, .callingDisk, .working])
        #expect(Set(seen.map(\.step)).count == 3)
        #expect(seen.allSatisfy { $0.role == .pooled("test") && $0.processorTime > .zero })
        while threads.readings.first?.activity != .waiting {
            try await Task.sleep(for: .milliseconds(1))
        }
        pool.close()
        #expect(threads.readings.isEmpty)
    }
}
