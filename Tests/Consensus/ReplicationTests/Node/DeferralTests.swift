// SPDX-License-Identifier: Apache-2.0

import CommitLog
import RaftCore
import Records
import Testing

@testable import Replication

@Suite("Entries for a follower that a commit does not need")
struct DeferralTests {
    /// The work of all nodes.
    private struct Cost: Equatable {
        var nodeMessages: Int
        var groupMessages: Int
        var syncs: Int

        init(of fleet: Fleet, since before: Cost? = nil) {
            nodeMessages = fleet.nodeMessageCount - (before?.nodeMessages ?? 0)
            groupMessages = fleet.groupMessageCount - (before?.groupMessages ?? 0)
            syncs = fleet.roundCount - (before?.syncs ?? 0)
        }
    }

    /// Returns nodes of which the first leads all groups; it prefers the others in their order.
    private func makeFleet(
        nodes: Int = 3, groups: Int = 1, deferralMilliseconds: Int64? = nil
    ) throws -> Fleet {
        let fleet = Fleet(nodes: nodes, groups: groups)
        fleet.deferralMilliseconds = deferralMilliseconds
        try fleet.startAll()
        fleet.turn(0) { node in
            for group in fleet.groups { node.perform(.campaign, of: group) }
        }
        fleet.settle()
        try #require(fleet.leaderlessCount == 0)
        return fleet
    }

    /// Appends a record each millisecond, to the groups in turn; returns how many were committed at once.
    @discardableResult
    private func produce(_ count: Int, in fleet: Fleet, text: String = "record") -> Int {
        (0..<count).count { number in
            let group = fleet.groups[number % fleet.groups.count]
            fleet.run(milliseconds: 1)
            fleet.append(text, to: group, at: 0)
            fleet.settle()
            return fleet.replica(0, group).map { $0.raft.commit == $0.raft.lastIndex } == true
        }
    }

    /// The number of entries of the first group that each node lacks.
    private func missingCounts(in fleet: Fleet) -> [Int] {
        let ends = fleet.ids.indices.compactMap {
            fleet.replica($0, fleet.groups[0])?.log.lastIndex
        }
        return ends.map { ends[0].distance(from: $0) }
    }

    @Test(
        "share their messages and syncs, and delay no commit",
        arguments: [(groups: 1, groupMessagesMax: 500), (groups: 20, groupMessagesMax: 970)])
    func cost(groups: Int, groupMessagesMax: Int) throws {
        let fleet = try makeFleet(groups: groups)
        let before = Cost(of: fleet)
        #expect(produce(200, in: fleet) == 200)
        fleet.run(milliseconds: 5)
        let cost = Cost(of: fleet, since: before)
        // With heartbeats, a record takes 2.5 messages between nodes and 2.2 syncs.
        #expect(cost.nodeMessages <= 500)
        #expect(cost.groupMessages <= groupMessagesMax)
        #expect(cost.syncs <= 445)
        for group in fleet.groups {
            let ends = (0..<3).map { fleet.replica($0, group)?.log.nextOffset }
            #expect(ends.allSatisfy { $0 == Offset(Int64(200 / groups)) })
        }
    }

    @Test("take four messages and three syncs each if they are never deferred")
    func withoutDeferral() throws {
        let fleet = try makeFleet(deferralMilliseconds: 0)
        let before = Cost(of: fleet)
        produce(40, in: fleet)
        let cost = Cost(of: fleet, since: before)
        #expect(cost.nodeMessages == 160)
        #expect(cost.syncs == 120)
    }

    @Test("arrive within 5 ms, without another append, and do not count as old", arguments: [3, 5])
    func deadline(nodes: Int) throws {
        let fleet = try makeFleet(nodes: nodes)
        produce(3, in: fleet)
        #expect(missingCounts(in: fleet) == (nodes == 3 ? [0, 0, 2] : [0, 0, 0, 2, 2]))
        fleet.run(milliseconds: 4)
        #expect(missingCounts(in: fleet).allSatisfy { $0 == 0 })
        #expect(fleet.replica(nodes - 1, fleet.groups[0])?.raft.lateIndex == .zero)
    }

    @Test("are sent at once if appends are rare")
    func rareAppends() throws {
        let fleet = try makeFleet()
        for _ in 0..<3 {
            produce(1, in: fleet)
            #expect(missingCounts(in: fleet) == [0, 0, 0])
            fleet.run(milliseconds: 5)
        }
    }

    @Test("are sent once they have 64 KiB")
    func largeEntries() throws {
        let fleet = try makeFleet()
        let text = String(repeating: "x", count: 40 << 10)
        produce(2, in: fleet, text: text)
        #expect(missingCounts(in: fleet) == [0, 0, 1])
        produce(1, in: fleet, text: text)
        #expect(missingCounts(in: fleet) == [0, 0, 0])
    }

    @Test("are sent at once in a group that announces its commits")
    func announcedCommits() throws {
        let fleet = try makeFleet()
        fleet.replica(0, fleet.groups[0])?.raft.settings.announcesCommits = true
        produce(3, in: fleet)
        #expect(missingCounts(in: fleet) == [0, 0, 0])
    }

    @Test("do not hold up a transfer of the leadership")
    func transfer() throws {
        let fleet = try makeFleet()
        produce(3, in: fleet)
        try #require(missingCounts(in: fleet) == [0, 0, 2])
        fleet.turn(0) { $0.perform(.transfer(to: fleet.ids[2]), of: fleet.groups[0]) }
        fleet.settle()
        #expect(fleet.leaders(of: fleet.groups[0]) == [2])
    }

    @Test(
        "do not hold up a failover, and reach the follower from the next leader", arguments: 0..<2)
    func failover(rotation: Int) throws {
        let fleet = try makeFleet()
        let group = fleet.groups[0]
        for number in 0..<3 {
            fleet.replica(number, group)?.raft.settings.rotation = UInt64(rotation)
        }
        produce(3, in: fleet)
        try #require(missingCounts(in: fleet) == [0, 0, 2])
        fleet.crash(0)
        for number in 1...2 { fleet.turn(number) { $0.peerIsGone(fleet.ids[0].node) } }
        fleet.settle()
        #expect(fleet.leaders(of: group) == [1])
        #expect(fleet.replica(2, group)?.log.nextOffset == Offset(3))
    }

    @Test("delay commits only once if a disk hangs, the leader's too", arguments: [0, 1])
    func hungDisk(node: Int) throws {
        let fleet = try makeFleet(groups: node == 0 ? 1 : 10)
        produce(1, in: fleet)
        fleet.hungDisks = [node]
        #expect(produce(5, in: fleet) == 0)
        #expect(produce(30, in: fleet) == 30)
    }

    @Test("are sent at once after the preferred follower was lost")
    func lostFollower() throws {
        let fleet = try makeFleet()
        produce(3, in: fleet)
        fleet.crash(1)
        fleet.turn(0) { $0.peerIsGone(fleet.ids[1].node) }
        #expect(produce(10, in: fleet) == 10)
    }
}
