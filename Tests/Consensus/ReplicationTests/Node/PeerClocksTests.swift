// SPDX-License-Identifier: Apache-2.0

import CommitLog
import RaftCore
import Records
import Replication
import Testing

@Suite("Clocks of nodes that differ")
struct PeerClocksTests {
    private static let hour: Int64 = 3_600_000

    private func time(_ wall: Int64, _ milliseconds: Int64 = 0) -> NodeTime {
        NodeTime(wall: Timestamp(milliseconds: wall), milliseconds: milliseconds)
    }

    /// The error of a clock that shows 0, beside others that show these times.
    private func error(beside others: [Int64]) -> Int64? {
        var clocks = PeerClocks()
        for (node, wall) in others.enumerated() {
            clocks.note(Timestamp(milliseconds: wall), of: UInt64(node), at: time(0))
        }
        return clocks.error(at: time(0))
    }

    @Test("a clock is wrong if it is over a minute from the median of all")
    func median() {
        let hour = Self.hour
        #expect(error(beside: []) == nil)
        #expect(error(beside: [60_000, -60_000]) == nil)
        #expect(error(beside: [hour, hour]) == -hour)
        #expect(error(beside: [-hour, -hour]) == hour)
        #expect(error(beside: [hour, 0]) == nil)
        #expect(error(beside: [-hour, hour]) == nil)
        #expect(error(beside: [hour, hour, 0, 0, 100]) == nil)
        #expect(error(beside: [.min, .min]) != nil)
        #expect(error(beside: [.max, .max]) != nil)
    }

    @Test("two nodes that disagree cannot know which clock is right")
    func two() {
        #expect(error(beside: [Self.hour]) == -Self.hour)
        #expect(error(beside: [-Self.hour]) == Self.hour)
    }

    @Test("a step of the node's own clock shows at once, and silent nodes do not count")
    func steps() {
        var clocks = PeerClocks()
        for node: UInt64 in 1...2 {
            clocks.note(Timestamp(milliseconds: 5000), of: node, at: time(5000, 700))
        }
        #expect(clocks.error(at: time(6000, 1700)) == nil)
        #expect(clocks.error(at: time(6000 + Self.hour, 1700)) == Self.hour)
        #expect(clocks.error(at: time(70_000 + Self.hour, 65_701)) == nil)
    }

    @Test("the old reading of a wrong clock does not confirm a later step of the node's own")
    func oldReading() {
        var clocks = PeerClocks()
        clocks.note(Timestamp(milliseconds: 5000), of: 1, at: time(5000, 700))
        clocks.note(Timestamp(milliseconds: 5000 + Self.hour), of: 2, at: time(5000, 700))
        #expect(clocks.error(at: time(6000, 1700)) == nil)
        #expect(clocks.error(at: time(6000 + Self.hour, 1700)) == Self.hour)
    }

    /// A node with several old segments, and the clocks of two others.
    @Test("a leader with a wrong clock removes nothing by age, but by size")
    func retention() throws {
        let harness = NodeHarness(3)
        harness.logSettings.segmentSizeMax = 1024
        harness.logSettings.retentionAge = 10 * Self.hour
        try harness.startAll()
        let leader = try #require(harness.elect())
        for number in 0..<60 {
            harness.append("r\(number)", at: leader)
            harness.settle()
        }
        func start() -> LogIndex? { harness.replica(leader)?.raft.startIndex }
        func keepHouse(others: Int64) {
            harness.turn(leader) { node in
                node.now.wall = Timestamp(milliseconds: 20 * Self.hour)
                for other: UInt64 in 11...12 {
                    node.clocks.note(Timestamp(milliseconds: others), of: other, at: node.now)
                }
            }
            harness.keepHouse(leader)
            harness.keepHouse(leader)
        }
        let before = try #require(start())
        keepHouse(others: 1)
        #expect(start() == before)
        keepHouse(others: 40 * Self.hour)
        #expect(harness.replica(leader)?.log.clockIsBehind() == true)
        keepHouse(others: 20 * Self.hour)
        let after = try #require(start())
        #expect(after > before)
    }
}
