// SPDX-License-Identifier: Apache-2.0

import CommitLog
import RaftCore
import Records
import Replication
import Testing

@Suite("Where the log of a group begins")
struct LogStartTests {
    private func names(_ range: Range<Int>) -> [String] { range.map { "r\($0)" } }

    /// A group with 40 committed records.
    private func group(_ count: Int = 3, voters: Int? = nil) throws -> (NodeHarness, leader: Int) {
        let harness = NodeHarness(count)
        harness.votersAtFirst = voters
        harness.logSettings.segmentSizeMax = 1024
        try harness.startAll()
        let leader = try #require(harness.elect())
        for name in names(0..<40) {
            harness.append(name, at: leader)
            harness.settle()
        }
        harness.run(ticks: 4)
        return (harness, leader)
    }

    private func delete(_ harness: NodeHarness, _ number: Int, before offset: Int64?) throws
        -> Offset
    {
        var result: Result<Offset, Replica.DeletionRefusal>?
        harness.turn(number) { node in
            guard let replica = node.replica(of: harness.group) else { return }
            result = Result { () throws(Replica.DeletionRefusal) in
                try node.deleteRecords(of: replica, before: offset.map { Offset($0) })
            }
        }
        return try #require(result).get()
    }

    private func start(_ harness: NodeHarness, _ number: Int) -> Offset? {
        harness.replica(number)?.log.logStartOffset
    }

    @Test("moves on all replicas, once a majority has the entry that says so")
    func agreed() throws {
        let (harness, leader) = try group()
        let others = harness.ids.indices.filter { $0 != leader }
        #expect(throws: Replica.DeletionRefusal.self) {
            try delete(harness, others[0], before: 30)
        }
        harness.cut = Set(others.map { harness.ids[$0].node })
        #expect(try delete(harness, leader, before: 30) == Offset(30))
        harness.settle()
        for number in 0..<3 { #expect(start(harness, number) == .zero) }
        harness.cut = []
        harness.run(ticks: 60)
        for number in 0..<3 {
            #expect(start(harness, number) == Offset(30))
            #expect(try harness.values(number) == names(30..<40))
            #expect(try #require(harness.replica(number)?.log.firstIndex) > LogIndex(1))
        }
    }

    @Test("stays where it is under a new leader, and through crashes of all")
    func remains() throws {
        let (harness, leader) = try group()
        _ = try delete(harness, leader, before: 30)
        harness.settle()
        #expect(start(harness, leader) == Offset(30))
        harness.crash(leader)
        let next = try #require(harness.elect())
        #expect(next != leader)
        #expect(try harness.values(next) == names(30..<40))
        try harness.start(leader)
        harness.run(ticks: 10)
        for number in 0..<3 {
            harness.crash(number)
            try harness.start(number)
        }
        _ = try #require(harness.elect())
        harness.run(ticks: 10)
        for number in 0..<3 { #expect(try harness.values(number) == names(30..<40)) }
    }

    @Test("moves once for several deletions that wait, to the highest offset")
    func several() throws {
        let (harness, leader) = try group()
        let last = try #require(harness.replica(leader)?.log.lastIndex)
        for offset in [10, 20, 30, 25] as [Int64] {
            #expect(try delete(harness, leader, before: offset) == Offset(offset))
        }
        harness.run(ticks: 10)
        #expect(start(harness, leader) == Offset(30))
        #expect(harness.replica(leader)?.log.lastIndex == last.advanced(by: 2))
        #expect(try delete(harness, leader, before: 5) == Offset(30), "it never falls")
        #expect(throws: Replica.DeletionRefusal.self) { try delete(harness, leader, before: 41) }
        #expect(try delete(harness, leader, before: nil) == Offset(40))
        harness.run(ticks: 10)
        for number in 0..<3 { #expect(try harness.values(number).isEmpty) }
    }

    @Test("is moved by the leader's retention alone, and an idle group writes nothing more")
    func retention() throws {
        let harness = NodeHarness(3)
        harness.logSettings.segmentSizeMax = 1024
        harness.logSettings.retentionSize = 4096
        harness.settings.quietTicks = 4
        try harness.startAll()
        let leader = try #require(harness.elect())
        for name in names(0..<80) {
            harness.append(name, at: leader)
            harness.settle()
        }
        harness.run(ticks: 4)
        for number in 0..<3 where number != leader { harness.keepHouse(number) }
        for number in 0..<3 { #expect(start(harness, number) == .zero) }
        harness.keepHouse(leader)
        harness.run(ticks: 4)
        let moved = try #require(start(harness, leader))
        #expect(moved > .zero)
        for number in 0..<3 { #expect(start(harness, number) == moved) }
        // The entry itself may make the log larger than its limit, once.
        harness.keepHouse(leader)
        harness.run(ticks: 4)
        let last = harness.replica(leader)?.log.lastIndex
        for _ in 0..<6 {
            for number in 0..<3 { harness.keepHouse(number) }
            harness.run(ticks: 8)
        }
        #expect(harness.replica(leader)?.log.lastIndex == last)
        for number in 0..<3 { #expect(harness.replica(number)?.isQuiet == true) }
    }

    @Test("is learned by the first members that join a single replica")
    func grown() throws {
        let (harness, leader) = try group(3, voters: 1)
        let last = harness.replica(leader)?.log.lastIndex
        #expect(try delete(harness, leader, before: 2) == Offset(2))
        #expect(start(harness, leader) == Offset(2))
        #expect(harness.replica(leader)?.log.lastIndex == last, "a single replica writes no entry")
        #expect(harness.replica(leader)?.log.firstIndex == LogIndex(1))
        let others = harness.ids.filter { $0 != harness.ids[leader] }
        harness.perform(.changeMembers(voters: [harness.ids[leader]], learners: others), at: leader)
        harness.run(ticks: 40)
        harness.perform(.changeMembers(voters: harness.ids, learners: []), at: leader)
        harness.run(ticks: 40)
        harness.crash(leader)
        let next = try #require(harness.elect())
        #expect(next != leader)
        #expect(try harness.values(next) == names(2..<40))
    }

    @Test("is certain only once the group has agreed on it, also if its leader was alone before")
    func deletedTwice() throws {
        let (harness, leader) = try group(3, voters: 1)
        let others = harness.ids.filter { $0 != harness.ids[leader] }
        #expect(try delete(harness, leader, before: 30) == Offset(30))
        let replica = try #require(harness.replica(leader))
        #expect(replica.log.logStartOffset == Offset(30), "a single replica writes no entry")
        #expect(!replica.hasDeleted(before: Offset(30)), "the checkpoint is not synced yet")
        harness.settle()
        #expect(replica.hasDeleted(before: Offset(30)))
        harness.perform(.changeMembers(voters: [harness.ids[leader]], learners: others), at: leader)
        #expect(try delete(harness, leader, before: 30) == Offset(30))
        #expect(replica.log.logStartOffset == Offset(30))
        #expect(!replica.hasDeleted(before: Offset(30)), "the entry is not synced yet")
        harness.settle()
        #expect(replica.hasDeleted(before: Offset(30)))
    }

    @Test("is where a follower begins that lacks what was deleted")
    func late() throws {
        let (harness, leader) = try group()
        let behind = (leader + 1) % 3
        harness.cut = [harness.ids[behind].node]
        for name in names(40..<80) {
            harness.append(name, at: leader)
            harness.settle()
        }
        _ = try delete(harness, leader, before: 75)
        harness.settle()
        #expect(start(harness, leader) == Offset(75))
        harness.cut = []
        harness.run(ticks: 60)
        #expect(try harness.values(behind) == names(75..<80))
        #expect(start(harness, behind) == Offset(75))
    }
}
