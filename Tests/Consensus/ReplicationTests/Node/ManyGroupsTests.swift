// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Disk
import RaftCore
import Records
import SimulatedDisk
import Testing

@testable import Replication

@Suite("Many groups on a few nodes")
struct ManyGroupsTests {
    @Test("share one message to each node a turn, and cost nothing at rest")
    func quiet() throws {
        let fleet = Fleet(nodes: 3, groups: 200)
        fleet.settings.quietTicks = 4
        try fleet.startAll()
        fleet.elect()
        #expect(fleet.leaderlessCount == 0)
        for (number, group) in fleet.groups.enumerated() {
            #expect(fleet.append("r\(number)", to: group, at: fleet.leaders(of: group)[0]) != nil)
        }
        fleet.settle()
        #expect(fleet.messagesToOneNode == 1)
        fleet.run(ticks: 12)
        #expect((0..<3).allSatisfy { fleet.nodes[$0]?.awakeCount == 0 })
        let before = fleet.groupMessageCount
        fleet.run(ticks: 50)
        // The nodes exchange signs of life, and no messages of groups.
        #expect(fleet.groupMessageCount == before)
        #expect(fleet.leaderlessCount == 0)
        #expect((0..<3).allSatisfy { fleet.nodes[$0]?.awakeCount == 0 })
        #expect(fleet.messagesToOneNode == 1)
        for group in fleet.groups {
            for number in 0..<3 {
                #expect(fleet.replica(number, group)?.log.highWatermark == Offset(1))
            }
        }
    }

    @Test("send their signs of life to all nodes in the same tick")
    func signsOfLife() throws {
        let fleet = Fleet(nodes: 3, groups: 3)
        fleet.settings.quietTicks = 4
        try fleet.startAll()
        fleet.elect()
        fleet.run(ticks: 12)
        // The first node replies to a late message, so its two peers are idle for different times.
        let late = Message(
            from: fleet.ids[1], to: fleet.ids[0], term: .zero,
            body: .heartbeat(Heartbeat(commit: .zero, round: 0, quietIndex: LogIndex(1))))
        let envelope = NodeMessage(
            from: 2, incarnation: 2, to: 1, cluster: 5,
            messages: [PeerMessage(group: fleet.groups[2], message: late)])
        repeat {
            fleet.network = []
            fleet.tick(0)
        } while fleet.network.isEmpty
        fleet.tick(0)
        fleet.network = []
        fleet.turn(0) { $0.receive(envelope) }
        try #require(fleet.network.map(\.to) == [2])
        let receivers = (0..<7).map { _ in
            fleet.network = []
            fleet.tick(0)
            return fleet.network.map(\.to)
        }
        #expect(receivers == [[], [], [2, 3], [], [], [], [2, 3]])
    }

    @Test("wake a few with each tick when a node is lost, and all are led again")
    func lostNode() throws {
        let fleet = Fleet(nodes: 3, groups: 200)
        fleet.settings.quietTicks = 4
        fleet.wakesPerTick = 10
        try fleet.startAll()
        fleet.elect()
        fleet.run(ticks: 12)
        #expect((0..<3).allSatisfy { fleet.nodes[$0]?.awakeCount == 0 })
        let led = fleet.groups.filter { fleet.leaders(of: $0) == [2] }
        #expect(led.count > 50)
        fleet.crash(2)
        var ticks = 0
        var wokenAtOnce = 0
        repeat {
            for number in 0..<2 {
                let before = fleet.nodes[number]?.awakeCount ?? 0
                fleet.tick(number)
                wokenAtOnce = max(wokenAtOnce, (fleet.nodes[number]?.awakeCount ?? 0) - before)
            }
            fleet.settle()
            ticks += 1
        } while fleet.leaderlessCount > 0 && ticks < 120
        #expect(fleet.leaderlessCount == 0)
        #expect(wokenAtOnce > 0 && wokenAtOnce <= 10)
        // The loss timeout, the time to inform all groups, and two long elections.
        #expect(ticks < 12 + 20 + 60)
        #expect(led.allSatisfy { fleet.leaders(of: $0).count == 1 })
    }

    @Test("a node that comes back before its groups were told wakes no more of them")
    func backInTime() throws {
        let fleet = Fleet(nodes: 3, groups: 60)
        fleet.settings.quietTicks = 4
        fleet.wakesPerTick = 1
        try fleet.startAll()
        fleet.elect()
        fleet.run(ticks: 12)
        let node = try #require(fleet.nodes[0])
        node.peerIsGone(3)
        fleet.tick(0)
        #expect(node.awakeCount <= 1)
        // The node's sign of life arrives.
        fleet.run(ticks: 3)
        #expect(node.awakeCount <= 4)
        fleet.run(ticks: 20)
        #expect(node.awakeCount == 0)
        #expect(fleet.leaderlessCount == 0)
    }

    @Test("a journal that cannot be written ends all replicas of its node, and no others")
    func journalFails() throws {
        let fleet = Fleet(nodes: 3, groups: 9)
        try fleet.startAll()
        fleet.elect()
        fleet.disks[0].faults.pathPart = "hardstate"
        fleet.disks[0].faults.write = .always
        let group = fleet.groups[1]
        #expect(fleet.leaders(of: group) == [1])
        // A vote request of a later term requires a save.
        fleet.turn(0) { $0.receive(Self.voteRequest(fleet, group)) }
        fleet.settle()
        #expect(fleet.journalFailures[0] >= 1)
        fleet.disks[0].faults.write = .never
        fleet.run(ticks: 80)
        #expect(fleet.leaderlessCount == 0)
        for group in fleet.groups {
            #expect(fleet.leaders(of: group) != [0])
            let leader = try #require(fleet.leaders(of: group).first)
            #expect(fleet.append("a", to: group, at: leader) != nil)
        }
        fleet.run(ticks: 4)
        for group in fleet.groups {
            #expect(fleet.replica(1, group)?.log.highWatermark == Offset(1))
            #expect(fleet.replica(2, group)?.log.highWatermark == Offset(1))
            #expect(fleet.replica(0, group)?.log.highWatermark == Offset(0))
        }
    }

    private static func voteRequest(_ fleet: Fleet, _ group: RaftGroupID) -> NodeMessage {
        let request = VoteRequest(
            isPreVote: false, isTransfer: true, lastIndex: LogIndex(1000), lastTerm: Term(50))
        return NodeMessage(
            from: 3, incarnation: 100, to: 1, cluster: 5,
            messages: [
                PeerMessage(
                    group: group,
                    message: Message(
                        from: fleet.ids[2], to: fleet.ids[0], term: Term(50),
                        body: .voteRequest(request)))
            ])
    }

    @Test("a replica that is removed is ticked and heard no more, and leaves no vote behind")
    func removed() throws {
        let fleet = Fleet(nodes: 3, groups: 4)
        try fleet.startAll()
        fleet.elect()
        let group = fleet.groups[0]
        let node = try #require(fleet.nodes[0])
        #expect(node.journal.record(of: group, incarnation: fleet.ids[0].incarnation) != nil)
        fleet.turn(0) { #expect($0.remove(group, forgetting: true) != nil) }
        #expect(fleet.groups.dropFirst().allSatisfy { node.replica(of: $0) != nil })
        fleet.run(ticks: 60)
        #expect(node.replica(of: group) == nil)
        #expect(node.remove(group, forgetting: true) == nil)
        // The other nodes continue, and so does this node with its other groups.
        #expect(fleet.leaderlessCount == 0)
        #expect(fleet.leaders(of: group) != [0])
        fleet.crash(0)
        let journal = try HardStateJournal(directory: "/store", on: fleet.disks[0])
        #expect(journal.record(of: group, incarnation: fleet.ids[0].incarnation) == nil)
        for other in fleet.groups.dropFirst() {
            #expect(journal.record(of: other, incarnation: fleet.ids[0].incarnation) != nil)
        }
    }

    @Test("a vote that was being saved is not told to the replica that takes the place")
    func replaced() throws {
        let fleet = Fleet(nodes: 3, groups: 1)
        try fleet.startAll()
        let group = fleet.groups[0]
        let node = try #require(fleet.nodes[0])
        fleet.turn(0) { $0.perform(.campaign, of: group) }
        fleet.network = []
        fleet.turn(0) { $0.receive(Self.voteRequest(fleet, group)) }
        let round = try #require(fleet.takeRound(0))
        fleet.turn(0) { _ = $0.remove(group, forgetting: true) }
        node.add(try fleet.makeReplica(0, group, node.journal))
        fleet.turn(0) { $0.endSync(round, round.parts.map { $0.run() }) }
        #expect(fleet.network.allSatisfy { $0.messages.isEmpty })
        fleet.run(ticks: 60)
        #expect(fleet.leaderlessCount == 0)
    }

    @Test("a full disk holds votes back, and a tick after there is room they are cast")
    func journalIsFull() throws {
        let fleet = Fleet(nodes: 3, groups: 3)
        try fleet.startAll()
        fleet.elect()
        let group = fleet.groups[1]
        let term = try #require(fleet.replica(0, group)?.raft.term)
        fleet.disks[0].faults.pathPart = "hardstate"
        fleet.disks[0].faults.capacity = 0
        let node = try #require(fleet.nodes[0])
        // Use up the reserved space first.
        let room = 1 + HardStateJournal.reserve / 128
        let filler = HardStateRecord(
            group: group, incarnation: 1, state: HardState(), isForgotten: true)
        var written = 0
        while written < room, (try? node.journal.append([filler])) != nil { written += 1 }
        fleet.sync(0)
        fleet.turn(0) { $0.receive(Self.voteRequest(fleet, group)) }
        #expect(fleet.journalFailures[0] == 0)
        #expect(fleet.replica(0, group)?.raft.term == Term(50))
        #expect(fleet.takeRound(0) == nil)
        #expect(fleet.network.allSatisfy { $0.messages.isEmpty })
        // The release of pinned entries asks for a record like this, which replaces the vote's.
        let replica = try #require(fleet.replica(0, group))
        fleet.turn(0) { $0.ask($0.recordToAsk(of: replica)) }
        fleet.disks[0].faults.capacity = 1 << 40
        fleet.tick(0)
        fleet.sync(0)
        #expect(fleet.network.flatMap(\.messages).contains { $0.message.term == Term(50) })
        fleet.settle()
        let saved = node.journal.record(of: group, incarnation: fleet.ids[0].incarnation)
        #expect(saved?.state.term == Term(50) && Term(50) > term)
    }
}
