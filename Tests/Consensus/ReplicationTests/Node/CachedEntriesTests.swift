// SPDX-License-Identifier: Apache-2.0

import RaftCore
import Testing

@testable import Replication

@Suite("Entries in memory for followers")
struct CachedEntriesTests {
    @Test("are only at a leader, until its group is quiet")
    func leader() throws {
        let harness = NodeHarness(3)
        harness.settings.quietTicks = 4
        try harness.startAll()
        let leader = try #require(harness.elect())
        for number in 0..<20 { harness.append("r\(number)", at: leader) }
        harness.settle()
        for number in 0..<3 {
            #expect(((harness.nodes[number]?.cachedBytes ?? 0) > 0) == (number == leader))
        }
        harness.run(ticks: 20)
        #expect(harness.nodes[leader]?.cachedBytes == 0)
    }

    @Test("make room for those of another group, the oldest first")
    func sharing() throws {
        let fleet = Fleet(nodes: 3, groups: 9)
        fleet.cachesBytesMax = 1000
        try fleet.startAll()
        fleet.elect()
        let groups = fleet.groups.filter { fleet.leaders(of: $0) == [0] }
        try #require(groups.count > 1)
        func cached(_ group: RaftGroupID) -> Int { fleet.replica(0, group)?.cache.bytes ?? 0 }
        while cached(groups[0]) < 700 {
            #expect(fleet.append("r", to: groups[0], at: 0) != nil)
            fleet.settle()
        }
        fleet.append(String(repeating: "r", count: 300), to: groups[1], at: 0)
        #expect(cached(groups[0]) == 0)
        #expect(cached(groups[1]) > 300)
        #expect((fleet.nodes[0]?.cachedBytes ?? .max) <= 1000)
    }

    @Test("stay within the node's limit, and followers get those beyond it from the log")
    func limit() throws {
        let harness = NodeHarness(3)
        harness.cachesBytesMax = 1000
        try harness.startAll()
        let leader = try #require(harness.elect())
        let behind = (leader + 1) % 3
        harness.cut = [harness.ids[behind].node]
        for number in 0..<60 {
            harness.append("r\(number)", at: leader)
            harness.settle()
            #expect((harness.nodes[leader]?.cachedBytes ?? .max) <= 1000)
        }
        harness.cut = []
        harness.run(ticks: 20)
        #expect(try harness.values(behind) == (0..<60).map { "r\($0)" })
    }
}
