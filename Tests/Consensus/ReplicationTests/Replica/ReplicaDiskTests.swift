// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Disk
import RaftCore
import Records
import SimulatedDisk
import Testing

@testable import Replication

@Suite("A replica and its disk")
struct ReplicaDiskTests {
    private func names(_ range: Range<Int>) -> [String] { range.map { "r\($0)" } }

    private func hasFailed(_ harness: NodeHarness, _ number: Int) -> Bool {
        harness.events[number].contains { if case .failed = $0 { true } else { false } }
    }

    private func wasFull(_ harness: NodeHarness, _ number: Int) -> Bool {
        harness.events[number].contains { if case .diskFull = $0 { true } else { false } }
    }

    @Test("a quiet follower whose log fails in a roll says so")
    func failedRoll() throws {
        let harness = NodeHarness(3)
        harness.settings.quietTicks = 2
        harness.logSettings.segmentAgeMax = 60_000
        try harness.startAll()
        let leader = try #require(harness.elect())
        let follower = (leader + 1) % 3
        harness.append("a", at: leader)
        harness.run(ticks: 30)
        try #require(harness.replica(follower)?.isQuiet == true)
        harness.disks[follower].faults.write = .always
        harness.turn(follower) {
            $0.now.wall = Timestamp(milliseconds: $0.now.wall.rawValue + 120_000)
        }
        harness.keepHouse(follower)
        #expect(harness.replica(follower)?.log.failure != nil)
        #expect(hasFailed(harness, follower))
    }

    @Test("a quiet leader that fails is replaced, even if its first messages are lost")
    func failedQuietLeader() throws {
        let harness = NodeHarness(3)
        harness.settings.quietTicks = 2
        try harness.startAll()
        let first = try #require(harness.elect())
        harness.run(ticks: 30)
        try #require(harness.nodes.allSatisfy { $0?.awakeCount == 0 })
        harness.drops = { _ in true }
        harness.perform(.storageFailed, at: first)
        harness.settle()
        harness.drops = { _ in false }
        harness.run(ticks: 80)
        #expect(try #require(harness.leader) != first)
    }

    @Test("a follower whose disk is full takes nothing, and catches up when there is room")
    func fullFollower() throws {
        let harness = NodeHarness(3)
        try harness.startAll()
        let leader = try #require(harness.elect())
        let follower = (leader + 1) % 3
        for name in names(0..<5) { harness.append(name, at: leader) }
        harness.run(ticks: 3)
        harness.disks[follower].faults.capacity = harness.disks[follower].usedSpace + 150
        for name in names(5..<50) {
            harness.append(name, at: leader)
            harness.settle()
        }
        harness.run(ticks: 10)
        #expect(wasFull(harness, follower))
        #expect(!hasFailed(harness, follower))
        #expect(try harness.values(leader) == names(0..<50))
        #expect(try harness.values(follower).count < 50)
        #expect(harness.leader == leader)
        harness.disks[follower].faults.capacity = 1 << 40
        harness.run(ticks: 30)
        #expect(try harness.values(follower) == names(0..<50))
    }

    @Test(
        "a leader whose disk is full takes nothing, loses nothing, and goes on when there is room")
    func fullLeader() throws {
        let harness = NodeHarness(3)
        try harness.startAll()
        let first = try #require(harness.elect())
        harness.append("a", at: first)
        harness.settle()
        harness.disks[first].faults.capacity = harness.disks[first].usedSpace + 10
        #expect(harness.append(String(repeating: "refused", count: 1000), at: first) == nil)
        #expect(wasFull(harness, first))
        #expect(!hasFailed(harness, first))
        harness.run(ticks: 10)
        harness.disks[first].faults.capacity = 1 << 40
        let second = try #require(harness.elect())
        #expect(harness.append("b", at: second) != nil)
        harness.run(ticks: 10)
        for number in 0..<3 { #expect(try harness.values(number) == ["a", "b"]) }
    }

    @Test("the first sync that fails ends a follower for good; the others go on")
    func failedSyncOfFollower() throws {
        let harness = NodeHarness(3)
        try harness.startAll()
        let leader = try #require(harness.elect())
        let follower = (leader + 1) % 3
        harness.disks[follower].faults.pathPart = "/log/"
        harness.disks[follower].faults.failedSyncRepeats = false
        harness.disks[follower].faults.sync = .onCall(1)
        harness.append("a", at: leader)
        harness.settle()
        #expect(hasFailed(harness, follower))
        // From here on its syncs would succeed.
        for name in names(0..<5) { harness.append(name, at: leader) }
        harness.run(ticks: 60)
        #expect(harness.leader == leader)
        #expect(try harness.values(leader) == ["a"] + names(0..<5))
        #expect(try harness.values((leader + 2) % 3) == ["a"] + names(0..<5))
        let reports = try #require(harness.replica(leader)?.raft.followers)
        let match = reports.first { $0.id == harness.ids[follower] }?.match
        #expect(try #require(match) <= LogIndex(1))
        // After a restart the replica works again.
        harness.crash(follower)
        try harness.start(follower)
        harness.run(ticks: 30)
        #expect(try harness.values(follower) == ["a"] + names(0..<5))
    }

    @Test("the first sync that fails ends a leader; another one has all that was acknowledged")
    func failedSyncOfLeader() throws {
        let harness = NodeHarness(3)
        try harness.startAll()
        let first = try #require(harness.elect())
        harness.append("a", at: first)
        harness.run(ticks: 3)
        harness.disks[first].faults.pathPart = "/log/"
        harness.disks[first].faults.failedSyncRepeats = false
        harness.disks[first].faults.sync = .onCall(1)
        harness.append("b", at: first)
        harness.settle()
        #expect(hasFailed(harness, first))
        harness.run(ticks: 80)
        let second = try #require(harness.leader)
        #expect(second != first)
        harness.append("c", at: second)
        harness.run(ticks: 5)
        let values = try harness.values(second)
        #expect(values.first == "a" && values.last == "c")
        #expect(try harness.values(3 - first - second) == values)
    }

    @Test("a sync that cannot even begin ends a leader, too")
    func failedBeginning() throws {
        let harness = NodeHarness(3)
        harness.logSettings.segmentSizeMax = 1024
        try harness.startAll()
        let first = try #require(harness.elect())
        // Beginning a sync saves the index of every segment, and a checkpoint.
        harness.disks[first].faults.pathPart = "index"
        harness.disks[first].faults.write = .always
        for number in 0..<20 where harness.replica(first)?.log.failure == nil {
            harness.append("r\(number)", at: first)
            harness.settle()
        }
        #expect(harness.replica(first)?.log.failure != nil)
        harness.tick(first)
        #expect(hasFailed(harness, first))
        #expect(harness.replica(first)?.raft.role == .follower)
        harness.run(ticks: 80)
        let second = try #require(harness.leader)
        #expect(second != first)
        harness.append("after", at: second)
        harness.run(ticks: 4)
        #expect(try harness.values(second).last == "after")
    }

    @Test("relaxed replicas commit what a majority has written, before any sync")
    func relaxed() throws {
        let harness = NodeHarness(3)
        harness.syncing = .never
        try harness.startAll()
        let leader = try #require(harness.elect())
        harness.append("a", at: leader)
        harness.settle(syncing: [])
        #expect(try harness.values(leader) == ["a"])
        for number in 0..<3 {
            #expect(harness.replica(number)?.needsSync == true)
        }
        let strict = NodeHarness(3)
        try strict.startAll()
        let other = try #require(strict.elect())
        strict.append("a", at: other)
        strict.settle(syncing: [])
        #expect(try strict.values(other).isEmpty)
    }

    @Test("a leader whose own disk is slow commits with the others' syncs")
    func slowLeader() throws {
        let harness = NodeHarness(3)
        try harness.startAll()
        let leader = try #require(harness.elect())
        harness.append("a", at: leader)
        harness.settle(syncing: (0..<3).filter { $0 != leader })
        #expect(try harness.values(leader) == ["a"])
        #expect(harness.replica(leader)?.needsSync == true)
    }

    @Test("a follower far behind is fed from the log where neither cache nor core remember")
    func storedSends() throws {
        let harness = NodeHarness(3)
        harness.cacheBytesMax = 1
        harness.settings.tailEntriesMax = 2
        harness.settings.messageEntriesMax = 3
        harness.logSettings.segmentSizeMax = 1024
        try harness.startAll()
        let leader = try #require(harness.elect())
        let behind = (leader + 1) % 3
        harness.cut = [harness.ids[behind].node]
        for name in names(0..<60) {
            harness.append(name, at: leader)
            harness.settle()
        }
        let before = harness.readCount
        harness.cut = []
        harness.run(ticks: 40)
        #expect(try harness.values(behind) == names(0..<60))
        #expect(harness.readCount > before)
        #expect(try #require(harness.replica(leader)?.log.segmentCount) > 2)
    }

    @Test("what was known to be committed is shown right after a restart, by the journal's hint")
    func commitHint() throws {
        let harness = NodeHarness(3)
        try harness.startAll()
        let leader = try #require(harness.elect())
        for name in names(0..<10) { harness.append(name, at: leader) }
        harness.run(ticks: 4)
        // The new term is saved together with the commit hint.
        let next = (leader + 1) % 3
        harness.perform(.transfer(to: harness.ids[next]), at: leader)
        harness.run(ticks: 4)
        #expect(harness.leader == next)
        for number in 0..<3 {
            harness.crash(number)
            try harness.start(number)
            #expect(try #require(harness.replica(number)?.raft.commit) >= LogIndex(11))
            #expect(try harness.values(number) == names(0..<10))
        }
    }

    @Test("entries that are damaged on a follower's disk are fetched from the leader")
    func repaired() throws {
        let harness = NodeHarness(3)
        try harness.startAll()
        let leader = try #require(harness.elect())
        for name in names(0..<40) {
            harness.append(name, at: leader)
            harness.settle()
        }
        harness.run(ticks: 4)
        let follower = (leader + 1) % 3
        harness.nodes[follower] = nil
        harness.disks[follower].crashKeepingCache()
        let store = try #require(
            try harness.disks[follower].list("/store/log").first { $0.hasSuffix(".store") })
        #expect(harness.disks[follower].flipBit("/store/log/" + store, at: 2000))
        try harness.start(follower)
        #expect(harness.replica(follower)?.log.damagedEntries.isEmpty == false)
        harness.run(ticks: 60)
        #expect(harness.replica(follower)?.log.damagedEntries.isEmpty == true)
        #expect(try harness.values(follower) == names(0..<40))
        #expect(!hasFailed(harness, follower))
        harness.append("after", at: try #require(harness.leader))
        harness.run(ticks: 4)
        #expect(try harness.values(follower) == names(0..<40) + ["after"])
    }

    @Test("a snapshot that the disk has no room for is installed when there is room")
    func snapshotWithoutRoom() throws {
        let harness = try behindTheStart()
        let behind = try #require(harness.cut.first).advanced(by: -1)
        let number = Int(behind)
        let leader = try #require(harness.leader)
        harness.disks[number].faults.capacity = harness.disks[number].usedSpace
        harness.cut = []
        harness.run(ticks: 10)
        #expect(wasFull(harness, number))
        #expect(harness.replica(number)?.raft.startIndex == .zero)
        harness.disks[number].faults.capacity = 1 << 40
        harness.run(ticks: 60)
        #expect(harness.replica(number)?.raft.startIndex != .zero)
        #expect(try harness.values(number) == harness.values(leader))
    }

    @Test("a snapshot names an index and an offset that belong together, or is not sent")
    func snapshotWhileTheStartMoves() throws {
        let harness = try behindTheStart()
        let number = Int(try #require(harness.cut.first)) - 1
        let leader = try #require(harness.leader)
        let log = try #require(harness.replica(leader)?.log)
        let told = try #require(harness.replica(leader)?.raft.startIndex)
        try log.deleteRecords(before: Offset(log.highWatermark.rawValue - 10))
        #expect(log.firstIndex.previous > told)
        // Without the other follower nothing is committed, so the core does not learn the new start.
        let other = try #require((0..<3).first { $0 != number && $0 != leader })
        harness.cut = [harness.ids[other].node]
        harness.run(ticks: 20)
        #expect(harness.replica(number)?.raft.startIndex == .zero)
        harness.turn(leader) { node in
            guard let replica = node.replica(of: harness.group) else { return }
            node.call(replica) { $0.noteLogStart(into: &$1) }
        }
        harness.cut = []
        harness.run(ticks: 60)
        let replica = try #require(harness.replica(number))
        #expect(replica.raft.startIndex == log.firstIndex.previous)
        #expect(replica.log.startOffset == log.startOffset)
        #expect(replica.log.highWatermark == log.highWatermark)
    }

    /// Creates a group in which a follower is cut off while retention removes entries that it
    /// lacks.
    private func behindTheStart() throws -> NodeHarness {
        let harness = NodeHarness(3)
        harness.logSettings.segmentSizeMax = 1024
        harness.logSettings.retentionSize = 4096
        harness.cacheBytesMax = 1
        harness.settings.tailEntriesMax = 4
        try harness.startAll()
        let leader = try #require(harness.elect())
        harness.cut = [harness.ids[(leader + 1) % 3].node]
        for name in names(0..<80) {
            harness.append(name, at: leader)
            harness.settle()
        }
        // Wait until the leader's retention ignores the silent follower.
        harness.run(ticks: 40)
        harness.keepHouse(leader)
        #expect(try #require(harness.replica(leader)?.raft.startIndex) > LogIndex(5))
        return harness
    }
}
