// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import Testing

@testable import Agent

@Suite("The numbers of threads")
struct ThreadCountsTests {
    @Test(
        "follow the cores", arguments: [(1, 2, 1), (2, 2, 1), (5, 2, 2), (12, 6, 6), (96, 16, 8)])
    func automatic(coreCount: Int, eventLoops: Int, shards: Int) {
        let counts = ThreadCounts(Settings(), coreCount: coreCount)
        #expect(counts.eventLoops == eventLoops && counts.shards == shards)
    }

    @Test("are as configured")
    func configured() {
        var settings = Settings()
        (settings.listen.threads, settings.disk.shardCount) = (1, 5)
        #expect(ThreadCounts(settings, coreCount: 96).eventLoops == 1)
        #expect(settings.broker.shardCount == 5)
    }
}
