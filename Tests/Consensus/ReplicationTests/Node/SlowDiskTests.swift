// SPDX-License-Identifier: Apache-2.0

import RaftCore
import Records
import Replication
import Testing

@Suite("Nodes with slow disks")
struct SlowDiskTests {
    private let fleet = Fleet(nodes: 3, groups: 1)
    private var group: RaftGroupID { fleet.groups[0] }
    private var terms: [Term?] { fleet.ids.indices.map { fleet.replica($0, group)?.raft.term } }

    init() throws {
        try fleet.startAll()
        fleet.elect()
    }

    /// Ticks some nodes and delivers their messages; the other nodes are blocked, and lose theirs.
    private func run(_ numbers: [Int], ticks: Int, syncing: Bool = true) {
        for _ in 0..<ticks {
            for number in numbers { fleet.tick(number) }
            while !fleet.network.isEmpty {
                let message = fleet.network.removeFirst()
                let number = Int(message.to) - 1
                if numbers.contains(number) { fleet.turn(number) { $0.receive(message) } }
            }
            if syncing { for number in numbers { fleet.sync(number) } }
        }
    }

    /// Replicates a record whose sync takes 60 ticks on all nodes.
    private func appendSlowly() {
        fleet.append("slow", to: group, at: 0)
        run([0, 1, 2], ticks: 60, syncing: false)
        fleet.settle()
    }

    @Test("wait for a leader that is silent for two syncs")
    func silentLeader() {
        appendSlowly()
        let before = terms
        run([1, 2], ticks: 120)
        #expect(terms == before)
    }

    @Test("keep leading while the followers are silent for two syncs")
    func silentFollowers() {
        appendSlowly()
        run([0], ticks: 120)
        #expect(fleet.leaders(of: group) == [0])
    }

    @Test("take no record while the target of a transfer saves its vote")
    func slowTransfer() {
        appendSlowly()
        fleet.turn(0) { $0.perform(.transfer(to: fleet.ids[1]), of: group) }
        run([0, 1, 2], ticks: 60, syncing: false)
        #expect(fleet.append("late", to: group, at: 0) == nil)
        fleet.settle()
        #expect(fleet.leaders(of: group) == [1])
    }

    @Test("replace a leader that stays silent")
    func frozenLeader() {
        appendSlowly()
        run([1, 2], ticks: 200)
        #expect(fleet.leaders(of: group).contains { $0 != 0 })
    }

    @Test("replace a leader at once whose connection has closed")
    func deadLeader() {
        appendSlowly()
        fleet.crash(0)
        for number in 1...2 { fleet.turn(number) { $0.peerIsGone(fleet.ids[0].node) } }
        fleet.settle()
        #expect(fleet.leaderlessCount == 0)
    }

    /// Ticks all nodes, of which only the followers sync.
    private func stallLeader(ticks: Int) {
        for _ in 0..<ticks {
            run([0, 1, 2], ticks: 1, syncing: false)
            for number in 1...2 { fleet.sync(number) }
        }
    }

    @Test("replace a leader whose disk hangs after an outage of a follower")
    func hangAfterOutage() {
        fleet.append("missed", to: group, at: 0)
        run([0, 1], ticks: 100)
        fleet.run(ticks: 30)
        #expect(fleet.leaders(of: group) == [0])
        fleet.append("hung", to: group, at: 0)
        stallLeader(ticks: 30)
        #expect(!fleet.leaders(of: group).contains(0))
    }

    @Test("keep a leader for eight slow syncs of the first record after a pause, and no longer")
    func slowAfterPause() {
        fleet.run(ticks: 30)
        fleet.append("slow", to: group, at: 0)
        run([0, 1, 2], ticks: 7, syncing: false)
        stallLeader(ticks: 7 * 7)
        #expect(fleet.leaders(of: group) == [0])
        stallLeader(ticks: 30)
        #expect(!fleet.leaders(of: group).contains(0))
    }

    @Test("grant no grace once the disks have been fast for a while")
    func recovered() {
        appendSlowly()
        fleet.run(ticks: 200)
        run([1, 2], ticks: 40)
        #expect(fleet.leaders(of: group).contains { $0 != 0 })
    }
}
