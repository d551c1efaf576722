// SPDX-License-Identifier: Apache-2.0

import CommitLog
import RaftCore
import Records
import Replication
import Testing

@Suite("Clocks of nodes that differ")
struct PeerClocksTests {
    private static let hour: Int64 = 3_600_000

    /// A node of a cluster, whose clocks are given by their leads over the true time.
    private struct Node {
        static let epoch = 1000 * hour

        var clocks = PeerClocks(since: 0)
        var lead: Int64
        var uptime: Int64 = 0

        init(lead: Int64 = 0, hearing others: [Int64] = []) {
            self.lead = lead
            clocks.hasOthers = true
            hear(others)
        }

        var machine: NodeTime { NodeTime(wall: wall(lead), milliseconds: uptime) }

        func wall(_ lead: Int64) -> Timestamp {
            Timestamp(milliseconds: Self.epoch + uptime).advanced(by: lead)
        }

        mutating func hear(_ others: [Int64]) {
            let now = machine
            for (node, time) in others.map(wall).enumerated() {
                clocks.note(time, of: UInt32(node), at: now)
            }
            _ = clocks.time(at: now)
        }

        var time: NodeTime {
            var clocks = clocks
            return clocks.time(at: machine)
        }

        /// The lead of the time with which the node dates records.
        var stamp: Int64 { time.wall.milliseconds(since: wall(0)) }
        var error: Int64? { time.verdict.error }
    }

    @Test("a clock is wrong if it is over a minute from the median of all")
    func median() {
        let hour = Self.hour
        #expect(Node().error == nil)
        #expect(Node(hearing: [60_000, -60_000]).error == nil)
        #expect(Node(hearing: [hour, hour]).error == -hour)
        #expect(Node(hearing: [-hour, -hour]).error == hour)
        #expect(Node(hearing: [hour, 0]).error == nil)
        #expect(Node(hearing: [-hour, hour]).error == nil)
        #expect(Node(hearing: [hour, hour, 0, 0, 100]).error == nil)
        #expect(Node(hearing: [.min, .min]).error != nil)
        #expect(Node(hearing: [.max, .max]).error != nil)
    }

    @Test("a node that is outvoted takes the time of the others", arguments: [-hour, hour])
    func outvoted(lead: Int64) {
        var node = Node(lead: lead, hearing: [0, 0])
        #expect(node.stamp == 0)
        #expect(node.time.machineWall == node.machine.wall)
        #expect(!node.time.countsAge)
        #expect(Node(hearing: [lead, 0]).stamp == 0)
        // It keeps that time when the others fall silent, and when its clock is corrected.
        node.uptime += Self.hour
        #expect(node.stamp == 0)
        #expect(!node.time.countsAge)
        node.lead = 0
        #expect(node.stamp == 0)
    }

    @Test("a corrected clock is not outvoted by its own past", arguments: [-hour, hour])
    func corrected(lead: Int64) {
        var node = Node(lead: lead, hearing: [0, 0])
        node.lead = 0
        #expect(node.stamp == 0)
        #expect(!node.time.countsAge)
        node.hear([0, 0])
        #expect(node.time == node.machine)
    }

    @Test("two nodes that have never agreed take the later clock, and delete nothing")
    func two() {
        let (behind, ahead) = (Node(hearing: [Self.hour]), Node(hearing: [-Self.hour]))
        #expect(behind.error == -Self.hour)
        #expect(ahead.error == Self.hour)
        #expect(behind.stamp == Self.hour)
        #expect(ahead.stamp == 0)
        #expect(behind.time.verdict.spread == Self.hour)
    }

    @Test("the last agreement decides between two nodes", arguments: [-hour, hour])
    func tie(lead: Int64) {
        var (steady, stepping) = (Node(hearing: [0]), Node(hearing: [0]))
        steady.hear([lead])
        stepping.lead = lead
        stepping.hear([0])
        #expect(steady.stamp == 0)
        #expect(stepping.stamp == 0)
    }

    @Test("a step of the node's own clock shows at once, and dates nothing earlier")
    func steps() {
        var node = Node(hearing: [0, 0])
        node.lead = -Self.hour
        #expect(node.error == -Self.hour)
        #expect(node.stamp == 0)
        // All machines may have been suspended.
        node.lead = Self.hour
        #expect(node.error == Self.hour)
        #expect(node.stamp == Self.hour)
        var suspended = node
        suspended.hear([Self.hour, Self.hour])
        #expect(suspended.time == suspended.machine)
        node.hear([0, 0])
        #expect(node.stamp == 0)
    }

    @Test("the old reading of a wrong clock does not confirm a later step of the node's own")
    func oldReading() {
        var node = Node(hearing: [0, -Self.hour])
        #expect(node.error == nil)
        node.lead = -Self.hour
        #expect(node.error == -Self.hour)
        #expect(node.stamp == 0)
    }

    @Test("a node that hears nobody after its start continues from the time in its files")
    func start() {
        var node = Node(lead: -Self.hour)
        let (stored, now) = (node.wall(0), node.machine)
        node.clocks.noteStored(stored, at: now)
        #expect(!node.time.verdict.isCompared)
        node.uptime += Self.hour
        #expect(node.stamp == 0)
        #expect(!node.time.countsAge)
        node.lead = 5000
        #expect(node.time == node.machine)
    }

    @Test("the last node of a cluster trusts its clock")
    func last() {
        var node = Node(lead: Self.hour, hearing: [0, 0])
        node.clocks.hasOthers = false
        node.uptime += Self.hour
        #expect(node.time == node.machine)
    }

    @Test("a leader with a wrong clock removes nothing by age")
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
                let now = NodeTime(
                    wall: Timestamp(milliseconds: 20 * Self.hour),
                    milliseconds: node.now.milliseconds)
                var clocks = PeerClocks(since: 0)
                for other: UInt32 in 11...12 {
                    clocks.note(Timestamp(milliseconds: others), of: other, at: now)
                }
                node.now = clocks.time(at: now)
            }
            harness.keepHouse(leader)
            harness.keepHouse(leader)
        }
        let before = try #require(start())
        keepHouse(others: 1)
        keepHouse(others: 40 * Self.hour)
        #expect(start() == before)
        keepHouse(others: 20 * Self.hour)
        let after = try #require(start())
        #expect(after > before)
    }
}
