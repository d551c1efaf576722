// SPDX-License-Identifier: Apache-2.0

import RaftCore
import Replication
import Testing

@Suite("Leaders without an election timeout")
struct SuccessionTests {
    @Test("a new group has its first leader without a tick, in whatever order its nodes begin")
    func newGroup() throws {
        for order in [[0, 1, 2], [1, 0, 2], [1, 2, 0]] {
            let harness = NodeHarness(3)
            harness.firstLeader = 0
            for number in order { try harness.startNode(number) }
            for number in order {
                try harness.open(number)
                harness.turn(number)
                harness.settle()
            }
            #expect(harness.leader == 0, "\(order)")
        }
    }

    @Test("a replica that was there before waits for its turn")
    func restart() throws {
        let harness = NodeHarness(3)
        harness.firstLeader = 0
        try harness.startAll()
        harness.turn(0)
        harness.settle()
        #expect(harness.leader == 0)
        for number in 0..<3 { harness.crash(number) }
        try harness.startAll()
        harness.turn(0)
        harness.settle()
        #expect(harness.leader == nil)
        #expect(harness.elect() != nil)
    }

    @Test("after a start of all nodes, a group has a leader before an election timeout")
    func foundNodes() throws {
        for rotation in 0..<3 as Range<UInt64> {
            let harness = NodeHarness(3)
            harness.firstLeader = 0
            harness.settings.rotation = rotation
            try harness.startAll()
            harness.turn(0)
            harness.settle()
            for number in 0..<3 { harness.crash(number) }
            try harness.startAll()
            for number in 0..<3 {
                harness.turn(number) { node in
                    for id in harness.ids { node.peerIsFound(id.node) }
                }
            }
            harness.run(ticks: harness.settings.electionTicks / 2)
            #expect(harness.leader == Int(rotation))
        }
    }

    @Test("a node that is found again later disturbs no leader")
    func foundLeader() throws {
        let harness = NodeHarness(3)
        harness.firstLeader = 0
        harness.settings.rotation = 1
        try harness.startAll()
        harness.turn(0)
        harness.settle()
        let term = harness.replica(0)?.raft.term
        harness.crash(1)
        try harness.start(1)
        for number in 0..<3 {
            harness.turn(number) { node in
                for id in harness.ids { node.peerIsFound(id.node) }
            }
        }
        harness.run(ticks: harness.settings.electionTicks * 2)
        #expect(harness.leader == 0)
        #expect(harness.replica(0)?.raft.term == term)
    }

    @Test("the closed connection of a leader's node gives its group another leader without a tick")
    func lostLeader() throws {
        for isFirstToNotice in [true, false] {
            let harness = NodeHarness(3)
            harness.firstLeader = 0
            try harness.startAll()
            harness.turn(0)
            harness.settle()
            harness.append("kept", at: 0)
            harness.settle()
            harness.crash(0)
            for number in isFirstToNotice ? [1, 2] : [2, 1] {
                harness.turn(number) { $0.peerIsGone(harness.ids[0].node) }
                harness.settle()
            }
            let leader = try #require(harness.leader)
            #expect(try harness.values(leader) == ["kept"])
        }
    }

    @Test(
        "successive losses do not return the leadership to the node that failed last",
        arguments: [0, 1] as [UInt64])
    func successiveLosses(rotation: UInt64) throws {
        let harness = NodeHarness(3)
        harness.firstLeader = 0
        harness.settings.rotation = rotation
        try harness.startAll()
        harness.turn(0)
        harness.settle()
        var leaders = [0]
        for _ in 0..<6 {
            let lost = try #require(harness.leader)
            harness.crash(lost)
            for number in 0..<3 where number != lost {
                harness.turn(number) { $0.peerIsGone(harness.ids[lost].node) }
                harness.settle()
            }
            leaders.append(try #require(harness.leader))
            try harness.start(lost)
            for number in 0..<3 {
                harness.turn(number) { node in
                    for id in harness.ids { node.peerIsFound(id.node) }
                }
            }
            harness.run(ticks: harness.settings.electionTicks * 2)
        }
        #expect(leaders == (rotation == 0 ? [0, 2, 1, 0, 2, 1, 0] : [0, 1, 2, 0, 1, 2, 0]))
    }

    @Test("followers of a group that announces commits need no tick to learn of them")
    func announcedCommits() throws {
        for isAnnounced in [true, false] {
            let harness = NodeHarness(3)
            harness.firstLeader = 0
            harness.settings.announcesCommits = isAnnounced
            try harness.startAll()
            harness.turn(0)
            harness.settle()
            harness.append("a", at: 0)
            harness.settle()
            let values = try (0..<3).map { try harness.values($0) }
            #expect(values == (isAnnounced ? [["a"], ["a"], ["a"]] : [["a"], [], []]))
        }
    }
}
