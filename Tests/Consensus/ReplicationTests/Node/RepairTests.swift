// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Disk
import RaftCore
import Records
import Replication
import SimulatedDisk
import Testing

@Suite("Repair from other replicas")
struct RepairTests {
    private static let values = ["alpha", "bravo", "charlie", "delta"]

    /// Three nodes that have the values, and their leader.
    private func makeGroup(quietTicks: Int? = nil) throws -> (NodeHarness, leader: Int) {
        let harness = NodeHarness(3)
        harness.settings.quietTicks = quietTicks
        try harness.startAll()
        let leader = try #require(harness.elect())
        for value in Self.values {
            harness.append(value, at: leader)
            harness.settle()
        }
        harness.run(ticks: 30)
        return (harness, leader)
    }

    private static let store = "/store/log/00000000000000000000.store"

    /// Flips a bit of a value in a node's first segment.
    private func damage(_ value: String, at number: Int, of harness: NodeHarness) throws {
        let bytes = try #require(harness.disks[number].contents(Self.store))
        let range = try #require(bytes.firstRange(of: Array(value.utf8)))
        harness.disks[number].flipBit(Self.store, at: range.lowerBound)
    }

    @discardableResult
    private func check(_ number: Int, of harness: NodeHarness) throws -> Log.Finding? {
        let replica = try #require(harness.replica(number))
        let result = try #require(replica.log.check(ofStore: Self.store)).run()
        var finding: Log.Finding?
        harness.turn(number) { finding = $0.apply(result, to: replica) }
        return finding
    }

    private func halts(_ number: Int, of harness: NodeHarness) -> [Observation.HaltReason] {
        harness.events[number].compactMap { event in
            if case .observed(.halted(let reason)) = event { reason } else { nil }
        }
    }

    @Test("a leader rewrites its damaged entry, and goes on leading")
    func leader() throws {
        let (harness, leader) = try makeGroup(quietTicks: 4)
        let term = harness.replica(leader)?.raft.term
        try damage("bravo", at: leader, of: harness)
        #expect(throws: (any Error).self) { try harness.values(leader) }
        try check(leader, of: harness)
        harness.settle()
        #expect(try harness.values(leader) == Self.values)
        #expect(try check(leader, of: harness) == .sound)
        #expect(harness.leader == leader && harness.replica(leader)?.raft.term == term)
    }

    @Test("every flipped bit of a running replica's segment is found and rewritten")
    func everyByte() throws {
        let (harness, leader) = try makeGroup()
        let size = try #require(harness.replica(leader)?.log.size)
        for position in 0..<Int(size) {
            harness.disks[leader].flipBit(Self.store, at: position, bit: position % 8)
            #expect(try check(leader, of: harness) != .sound, "byte \(position)")
            harness.settle()
            #expect(try check(leader, of: harness) == .sound, "byte \(position)")
        }
        #expect(try harness.values(leader) == Self.values)
    }

    @Test("a replica asks the next member if one has the same damage")
    func sameDamage() throws {
        let (harness, _) = try makeGroup()
        for number in 0...1 { try damage("bravo", at: number, of: harness) }
        try check(0, of: harness)
        harness.run(ticks: 5)
        #expect(try harness.values(0) == Self.values)
        #expect(harness.events[1].contains { if case .unreadable = $0 { true } else { false } })
    }

    @Test("replicas that start with different damage heal each other without a leader")
    func withoutLeader() throws {
        let (harness, _) = try makeGroup()
        for number in 0..<3 {
            harness.crash(number)
            try damage(Self.values[number], at: number, of: harness)
        }
        try harness.startAll()
        #expect((0..<3).allSatisfy { harness.replica($0)?.log.damagedEntries.count == 1 })
        #expect(harness.elect() != nil)
        harness.run(ticks: 5)
        for number in 0..<3 { #expect(try harness.values(number) == Self.values) }
    }

    @Test("a quiet group elects another leader when the leader's storage fails")
    func quietFailure() throws {
        let (harness, leader) = try makeGroup(quietTicks: 4)
        let replica = try #require(harness.replica(leader))
        #expect(replica.isQuiet)
        harness.turn(leader) {
            $0.fail(replica, FileError(.write, Self.store, code: 5, reason: .inputOutput))
        }
        // The first messages are lost.
        harness.network = []
        let next = try #require(harness.elect())
        #expect(next != leader)
    }

    @Test("a follower whose disk was rolled back catches up, and does not vote before")
    func rolledBack() throws {
        let (harness, leader) = try makeGroup()
        let (follower, third) = ((leader + 1) % 3, (leader + 2) % 3)
        let snapshot = harness.disks[follower].copy(seed: 1)
        harness.cut = [harness.ids[third].node]
        harness.append("echo", at: leader)
        harness.settle()
        #expect(harness.outcomes[leader].allSatisfy { $0 } && harness.outcomes[leader].count == 5)
        harness.disks[follower] = snapshot
        try harness.start(follower)
        harness.run(ticks: 3)
        // Only the former leader has the last record.
        harness.cut = [harness.ids[leader].node]
        harness.run(ticks: 100)
        #expect(harness.leader == nil)
        harness.cut = []
        #expect(harness.elect() == leader)
        harness.run(ticks: 5)
        for number in 0..<3 { #expect(try harness.values(number) == Self.values + ["echo"]) }
        #expect(harness.replica(follower)?.raft.survivor.votes == true)
    }

    @Test("a log that is cut back into an earlier term does not vote")
    func cutTail() throws {
        let (harness, first) = try makeGroup()
        let size = try #require(harness.replica(first)?.log.size)
        harness.perform(.transfer(to: harness.ids[(first + 1) % 3]), at: first)
        harness.run(ticks: 5)
        harness.append("echo", at: try #require(harness.leader))
        harness.run(ticks: 30)
        harness.crash(first)
        harness.disks[first].truncate(Self.store, to: Int(size) - 1)
        try harness.start(first)
        #expect(harness.replica(first)?.needsRebuild == true)
        #expect(harness.replica(first)?.raft.survivor.votes == false)
    }

    @Test("an older copy of a store does not show the entries that a leader has replaced since")
    func olderStore() throws {
        let (harness, first) = try makeGroup()
        harness.cut = [harness.ids[first].node]
        harness.append("replaced", at: first)
        harness.run(ticks: 100)
        let older = harness.disks[first].copy(seed: 1)
        harness.cut = []
        for value in ["echo", "foxtrot"] { harness.append(value, at: try #require(harness.leader)) }
        harness.run(ticks: 40)
        try #require(harness.values(first) == Self.values + ["echo", "foxtrot"])
        harness.turn(first) { $0.vouch() }
        harness.sync(first)
        harness.crash(first)
        harness.disks[first].restore(Self.store, from: older)
        try harness.start(first)
        let replica = try #require(harness.replica(first))
        #expect(replica.needsRebuild && replica.log.highWatermark <= Offset(4))
    }

    @Test(
        "a closed segment that has lost only entries without records is not sound",
        arguments: [0, 10])
    func cutClosedSegment(rest: Int) throws {
        let (harness, first) = try makeGroup()
        let size = try #require(harness.replica(first)?.log.size)
        harness.perform(.transfer(to: harness.ids[(first + 1) % 3]), at: first)
        harness.run(ticks: 5)
        try harness.replica(first)?.log.rollIfOld(now: Timestamp(rawValue: 1 << 50))
        harness.append("echo", at: try #require(harness.leader))
        harness.run(ticks: 30)
        #expect(try check(first, of: harness) == .sound)
        harness.crash(first)
        harness.disks[first].truncate(Self.store, to: Int(size) + rest)
        try harness.start(first)
        guard rest > 0 else {
            #expect(harness.replica(first)?.log.recovery.damages.map(\.path) == [Self.store])
            return
        }
        let cut = FileError(.read, Self.store, code: 0, reason: .inputOutput)
        #expect(try check(first, of: harness) == .beyondRepair(cut))
        let scrubbed = try harness.replica(first)?.log.snapshot.scrub(from: nil, bytesMax: .max)
        #expect(scrubbed?.damages.map(\.path) == [Self.store])
    }

    @Test("a contradiction stops the replica, not the process", arguments: [true, false])
    func contradiction(atLeader: Bool) throws {
        let (harness, leader) = try makeGroup()
        let (target, sender) = (atLeader ? leader : (leader + 1) % 3, (leader + 2) % 3)
        let raft = try #require(harness.replica(target)?.raft)
        let term = Term(raft.term.rawValue + (atLeader ? 0 : 1))
        // Another entry in place of the last one, which is committed.
        let entry = LogEntry(.noOp, term: term, baseOffset: Offset(3))
        let append = Append(
            previousIndex: raft.commit.previous, previousTerm: raft.term,
            entries: [EntryInfo(term: term, size: entry.size, kind: .noOp)], commit: .zero)
        let (from, to) = (harness.ids[sender], harness.ids[target])
        let message = PeerMessage(
            group: harness.group,
            message: Message(from: from, to: to, term: term, body: .append(append)),
            entries: [entry])
        harness.turn(target) {
            $0.receive(
                NodeMessage(
                    from: from.node, incarnation: 9, to: to.node, cluster: 5, messages: [message]))
        }
        #expect(halts(target, of: harness) == [atLeader ? .twoLeaders : .committedConflict])
        #expect(harness.replica(target)?.log.failure != nil)
        #expect(try harness.values(target) == Self.values)
    }

    @Test("a replica that has missed more terms than a log remembers catches up")
    func manyTerms() throws {
        let (harness, first) = try makeGroup()
        var (leader, other) = (first, (first + 1) % 3)
        let absent = (first + 2) % 3
        harness.crash(absent)
        for _ in 0...TermHistory.termsMax {
            harness.perform(.transfer(to: harness.ids[other]), at: leader)
            harness.settle()
            swap(&leader, &other)
        }
        harness.append("echo", at: leader)
        harness.run(ticks: 30)
        for number in 0..<3 { harness.crash(number) }
        harness.settings.messageEntriesMax = 4
        try harness.startAll()
        let elected = try #require(harness.elect())
        #expect(harness.replica(elected)?.raft.term(at: LogIndex(2)) == nil)
        harness.run(ticks: 60)
        #expect(try harness.values(absent) == Self.values + ["echo"])
    }
}
