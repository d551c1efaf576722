// SPDX-License-Identifier: Apache-2.0

import CommitLog
import RaftCore
import Records
import SimulatedDisk
import Testing

@testable import Replication

@Suite("A replica that has more committed entries than a restored majority")
struct RestoredMajorityTests {
    private static let values = ["alpha", "bravo", "charlie", "delta"]

    /// Restores two nodes from copies that have only the first value, while the third is cut off.
    ///
    /// - Parameter changesLeader: Whether a new term begins right after the copies are made.
    /// - Returns: Also the third node's copy.
    private func restoreTwo(
        changesLeader: Bool
    ) throws -> (NodeHarness, third: Int, copy: SimulatedFileSystem) {
        let harness = NodeHarness(3)
        harness.settings.messageEntriesMax = 1
        try harness.startAll()
        let first = try #require(harness.elect())
        let (second, third) = ((first + 1) % 3, (first + 2) % 3)
        harness.append(Self.values[0], at: first)
        harness.run(ticks: 30)
        let copies = harness.disks.map { $0.copy(seed: 1) }
        if changesLeader {
            harness.perform(.transfer(to: harness.ids[second]), at: first)
            harness.run(ticks: 5)
        }
        for value in Self.values.dropFirst() {
            harness.append(value, at: try #require(harness.leader))
        }
        harness.run(ticks: 30)
        harness.cut = [harness.ids[third].node]
        for number in [first, second] {
            harness.crash(number)
            harness.disks[number] = copies[number]
            try harness.start(number)
        }
        return (harness, third, copies[third])
    }

    private func expectStop(of third: Int, in harness: NodeHarness) throws {
        harness.cut = []
        harness.drops = { message in
            #expect(throws: Never.self) { try message.checkSense() }
            return false
        }
        harness.run(ticks: 60)
        let halts = harness.events[third].compactMap { event in
            if case .observed(.halted(let reason)) = event { reason } else { nil }
        }
        #expect(halts == [.committedConflict])
        #expect(try harness.values(third) == Self.values)
        let leader = try #require(harness.leader.flatMap(harness.replica))
        #expect(leader.raft.followers.first { $0.id == harness.ids[third] }?.isInSync == false)
    }

    @Test("stops whether the leader's log is shorter, as long or longer", arguments: 0...3)
    func laterTerm(newCount: Int) throws {
        let (harness, third, _) = try restoreTwo(changesLeader: false)
        let leader = try #require(harness.elect())
        for _ in 0..<newCount { harness.append("other", at: leader) }
        harness.settle()
        try expectStop(of: third, in: harness)
    }

    @Test("stops if the leader's log is shorter and repeats its last term")
    func sameTerm() throws {
        let (harness, third, _) = try restoreTwo(changesLeader: true)
        let leader = try #require(harness.elect())
        try #require(harness.replica(leader)?.raft.term == harness.replica(third)?.raft.term)
        try expectStop(of: third, in: harness)
    }

    @Test("stays stopped after a restart, although the leader's log has caught up in its term")
    func restart() throws {
        let (harness, third, _) = try restoreTwo(changesLeader: true)
        let leader = try #require(harness.elect())
        try expectStop(of: third, in: harness)
        harness.crash(third)
        for value in Self.values.dropFirst() { harness.append(value.uppercased(), at: leader) }
        harness.settle()
        try harness.start(third)
        harness.append("other", at: leader)
        harness.run(ticks: 60)
        #expect(harness.replica(third)?.hasConflict == true)
        #expect(harness.replica(third)?.log.recovery.strayNames == [])
        #expect(try harness.values(third) == Self.values)
        let followers = try #require(harness.replica(leader)).raft.followers
        #expect(followers.first { $0.id == harness.ids[third] }?.isInSync == false)
    }

    @Test("stops if it returns with its later files after it has followed the restored leader")
    func laterFilesReturn() throws {
        let (harness, third, copy) = try restoreTwo(changesLeader: true)
        let leader = try #require(harness.elect())
        let later = harness.disks[third].copy(seed: 1)
        harness.crash(third)
        harness.disks[third] = copy
        try harness.start(third)
        harness.cut = []
        harness.run(ticks: 10)
        harness.crash(third)
        harness.append("other", at: leader)
        harness.settle()
        harness.disks[third] = later
        try harness.start(third)
        try expectStop(of: third, in: harness)
    }

    @Test("stops if its log has no entry after a snapshot")
    func afterSnapshot() {
        let ids = (1...3).map { ReplicaID(node: $0) }
        var start = RaftStart()
        start.hardState = HardState(term: Term(2), vote: nil)
        (start.startIndex, start.startTerm, start.lastIndex) = (LogIndex(4), Term(2), LogIndex(4))
        start.configuration = Configuration(voters: ids)
        var raft = Raft(id: ids[0], settings: RaftSettings(), start: start, seed: 1)
        let append = Append(
            previousIndex: LogIndex(4), previousTerm: .max, entries: [], commit: .zero)
        let message = Message(from: ids[1], to: ids[0], term: Term(2), body: .append(append))
        var effects: [Effect] = []
        raft.receive(.message(message), into: &effects)
        #expect(
            effects.contains {
                if case .observed(.halted(.committedConflict)) = $0 { true } else { false }
            })
    }
}
