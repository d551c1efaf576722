// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Replication

@Suite("The grace that a node with a slow disk grants its peers")
struct SyncLatencyTests {
    private var latency = SyncLatency(timeout: 10)

    /// Runs one sync, and returns the least grace during it.
    @discardableResult
    private mutating func sync(ticks: Int) -> Int {
        var least = Int.max
        for _ in 0..<ticks {
            latency.tick(isSyncing: true)
            least = min(least, latency.graceTicks)
        }
        latency.syncEnded()
        return least
    }

    private mutating func idle(ticks: Int) {
        for _ in 0..<ticks { latency.tick(isSyncing: false) }
    }

    @Test("a fast disk grants none, and a hung one a limited grace")
    mutating func limits() {
        sync(ticks: 2)
        #expect(latency.graceTicks == 0)
        sync(ticks: 1000)
        #expect(latency.graceTicks == 120)
    }

    @Test("a slow sync is forgotten after 16 timeouts")
    mutating func forgets() {
        sync(ticks: 15)
        idle(ticks: 160)
        #expect(latency.graceTicks == 50)
        idle(ticks: 10)
        #expect(latency.graceTicks == 0)
    }

    @Test("the grace lasts when the slowest sync is forgotten and later ones are slow too")
    mutating func outlier() {
        sync(ticks: 25)
        let graces = (0..<20).map { _ in sync(ticks: 20) }
        #expect(graces.min() == 70)
    }
}
