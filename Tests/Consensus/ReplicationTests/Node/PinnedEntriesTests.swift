// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Disk
import RaftCore
import Records
import SimulatedDisk
import Testing

@testable import Replication

@Suite("Entries that a replica has acknowledged without learning of their commit")
struct PinnedEntriesTests {
    private let harness = NodeHarness(3)
    private let (leader, follower, third): (Int, Int, Int)
    private let store = "/store/log/00000000000000000000.store"

    init() throws {
        try harness.startAll()
        leader = try #require(harness.elect())
        (follower, third) = ((leader + 1) % 3, (leader + 2) % 3)
        harness.run(ticks: 5)
    }

    private func vouch(at number: Int) {
        harness.turn(number) { $0.vouch() }
        harness.sync(number)
    }

    private func pin(at number: Int) -> LogIndex? {
        harness.nodes[number]?.journalRecord(of: harness.group)?.pinnedIndex
    }

    @Test("are not lost when its store and its checkpoint are cut")
    func cutStore() throws {
        let size = try #require(harness.replica(follower)).log.size
        harness.cut = [harness.ids[third].node]
        harness.append("acknowledged", at: leader)
        harness.settle(syncing: [leader])
        harness.drops = { [id = harness.ids[follower]] in $0.message.to == id }
        harness.settle()
        #expect(harness.outcomes[leader] == [true])
        #expect(try harness.values(follower).isEmpty)
        vouch(at: follower)

        harness.crash(follower)
        harness.disks[follower].truncate(store, to: Int(size))
        harness.disks[follower].erase("/store/log/checkpoint")
        harness.crash(leader)
        (harness.cut, harness.drops) = ([], { _ in false })
        try harness.start(follower)
        #expect(harness.elect() == nil)
        try harness.start(leader)
        #expect(harness.elect() == leader)
        harness.run(ticks: 40)
        for number in 0..<3 { #expect(try harness.values(number) == ["acknowledged"]) }
        #expect(harness.replica(follower)?.raft.hasLostEntries == false)
    }

    @Test("tell an older copy of the store whose replaced entry ends at the same offset")
    func olderStore() throws {
        // Two batches of one record are replaced by a no-op and a batch of two.
        harness.cut = [harness.ids[leader].node]
        harness.append("replaced", at: leader)
        harness.append("replaced", at: leader)
        harness.settle()
        let file = try harness.disks[leader].open(store, .read)
        let older = try file.bytes(at: 0, count: Int(file.size()))
        harness.run(ticks: 100)
        let successor = try #require(harness.leader)
        harness.cut = []
        var batch = BatchBuilder()
        for _ in 0..<2 { batch.append(key: nil, value: [1], timestamp: Timestamp(milliseconds: 1)) }
        let (bytes, leading) = (batch.finish(), try #require(harness.replica(successor)))
        harness.turn(successor) { _ = try? $0.append([bytes], bytes: bytes.count, to: leading) }
        harness.run(ticks: 40)
        try #require(try harness.values(leader).count == 2)
        vouch(at: leader)
        let record = try #require(harness.nodes[leader]?.journalRecord(of: harness.group))
        harness.crash(leader)

        let disk = harness.disks[leader]
        disk.truncate(store, to: 0)
        try disk.open(store, .readWrite).write(older, at: 0)
        disk.erase("/store/log/checkpoint")
        let report = try LogVerifier.verify(
            directory: "/store/log", group: 99, on: disk, vouched: record.durable,
            witness: record.lastEntry)
        #expect(report.damages.map(\.path) == [store])
        #expect(throws: LogError.damaged(try #require(report.damages.first))) {
            try harness.start(leader)
        }
    }

    /// Pins entries that only the leader has, and lets the others elect a successor.
    ///
    /// - Returns: The last pinned entry.
    private func deposeWithPinnedEntries() throws -> LogIndex {
        harness.cut = [harness.ids[leader].node]
        for text in ["a", "b", "c"] { harness.append(text, at: leader) }
        harness.settle()
        vouch(at: leader)
        let last = try #require(harness.replica(leader)).log.lastIndex
        #expect(pin(at: leader) == last)
        harness.run(ticks: 100)
        try #require(harness.leader != nil && harness.leader != leader)
        harness.cut = []
        return last
    }

    @Test("are replaced although other groups write to the journal during each of its syncs")
    func busyJournal() throws {
        let last = try deposeWithPinnedEntries()
        for partition in UInt32(0)..<80 {
            let group = RaftGroupID(high: 3, low: 4, partition: partition)
            let record = HardStateRecord(group: group, incarnation: 7, state: HardState())
            harness.turn(leader) { $0.ask(record) }
            // The sync that ends has begun before this record was written.
            if partition > 0 { harness.sync(leader) }
            for number in 0..<3 { harness.tick(number) }
            harness.settle(syncing: [follower, third])
        }
        #expect(try #require(harness.replica(leader)).log.lastIndex < last)
    }

    @Test("are replaced by a later leader only after they have left the journal")
    func replacing() throws {
        let last = try deposeWithPinnedEntries()
        // The journal's sync never ends.
        for _ in 0..<40 {
            for number in 0..<3 { harness.tick(number) }
            harness.settle(syncing: [follower, third])
        }
        #expect(harness.replica(leader)?.log.lastIndex == last)
        harness.run(ticks: 40)
        #expect(try #require(harness.replica(leader)).log.lastIndex < last)
        harness.crash(leader)
        try harness.start(leader)
        #expect(harness.replica(leader)?.raft.hasLostEntries == false)
    }
}
