// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import Faults
import HostCore
import RaftCore
import Records
import Replication
import Testing

@Suite("A replica host")
struct ReplicaHostTests {
    private let group = HostCluster.group

    private func members(_ voters: [UInt32]) -> Configuration {
        Configuration(voters: voters.map(HostCluster.id), learners: [])
    }

    private func completedAssignments(_ cluster: HostCluster, at server: UInt32) -> Set<UInt32> {
        Set(
            cluster.take(from: server) {
                if case .reassignmentsCompleted(let groups) = $0 {
                    groups.first?.assignment
                } else {
                    nil
                }
            })
    }

    // MARK: Targets

    @Test("a leader reports a completed reassignment repeatedly, until the target is cleared")
    func reachesMembers() throws {
        let cluster = try HostCluster(voters: [1])
        let wanted = members([1, 2, 3])
        cluster.perform(.setTarget(RaftGroupTarget(members: wanted, assignment: 2), of: group))
        cluster.run(seconds: 1)
        #expect(completedAssignments(cluster, at: 1) == [])
        cluster.run(seconds: 20)
        for server in UInt32(1)...3 {
            #expect(cluster.replica(server).raft.configuration == wanted)
        }
        #expect(completedAssignments(cluster, at: 1) == [2])
        #expect(completedAssignments(cluster, at: 2) == [])
        cluster.run(seconds: 2)
        #expect(completedAssignments(cluster, at: 1) == [2])
        cluster.perform(.setTarget(RaftGroupTarget(), of: group))
        cluster.run(seconds: 2)
        #expect(completedAssignments(cluster, at: 1) == [])
    }

    @Test("a reassignment waits until a majority of the target voters is in sync")
    func waitsForMajority() throws {
        let cluster = try HostCluster()
        cluster[3].perform(.refuseServers([1, 2]))
        cluster.run(seconds: 3)
        cluster.perform(
            .setTarget(RaftGroupTarget(members: members([1, 3]), assignment: 2), of: group))
        cluster.run(seconds: 5)
        #expect(cluster.leaders == [1])
        #expect(cluster.replica(1).raft.configuration == members([1, 2, 3]))
        cluster[3].perform(.refuseServers([]))
        cluster.run(seconds: 5)
        #expect(cluster.replica(1).raft.configuration == members([1, 3]))
    }

    @Test(
        "a leader starts no reassignment that the controller has not confirmed in the current term")
    func outdatedGoal() throws {
        let cluster = try HostCluster()
        cluster.confirmsTargets = false
        cluster.perform(
            .setTarget(RaftGroupTarget(members: members([1, 2]), assignment: 2), of: group))
        cluster.run(seconds: 3)
        let earlier = cluster.take(from: 1) {
            if case .targetsUnconfirmed(let targets) = $0 { targets } else { nil }
        }
        for server: UInt32 in [2, 1] {
            _ = try cluster[cluster.leaders[0]].respond(to: .transfer(group, to: server))
            cluster.run(seconds: 1)
        }
        cluster[1].perform(.confirmTargets(try #require(earlier.last)))
        cluster.run(seconds: 3)
        #expect(cluster.replica(1).raft.configuration == members([1, 2, 3]))
        cluster.confirmsTargets = true
        cluster.run(seconds: 3)
        #expect(cluster.replica(1).raft.configuration == members([1, 2]))
    }

    @Test("a leader reports its in-sync voters once, and again only when they change")
    func inSync() throws {
        let cluster = try HostCluster()
        func reported() -> [[UInt32]] {
            cluster.take(from: 1) {
                if case .inSync(_, _, let servers) = $0 { servers } else { nil }
            }
        }
        cluster.run(seconds: 5)
        #expect(reported() == [[1, 2, 3]])
        cluster.perform(
            .setTarget(RaftGroupTarget(members: members([1, 2]), assignment: 2), of: group))
        cluster.run(seconds: 10)
        #expect(reported() == [[1, 2]])
    }

    // MARK: Syncing

    @Test(
        "a log syncs every append, whatever its durability setting, once it gets a second replica")
    func forcedSyncing() throws {
        var settings = TopicSettings()
        settings.durability = .os
        let cluster = try HostCluster(voters: [1], settings: settings)
        let replica = cluster.replica(1)
        #expect(replica.syncing == .never)
        // Server 2 never answers, so it stays a learner.
        cluster[2].perform(.refuseServers([1]))
        cluster.perform(
            .setTarget(RaftGroupTarget(members: members([1, 2]), assignment: 2), of: group))
        cluster.run(seconds: 3)
        #expect(replica.syncing == .always)
        #expect(replica.raft.configuration.learners == [HostCluster.id(2)])

        // The log keeps syncing every append, even without a target or after a change of settings.
        cluster.perform(.setTarget(nil, of: group))
        settings.durability = .interval(milliseconds: 100)
        try cluster[1].configure(group, settings)
        #expect(replica.syncing == .always)
        cluster.run(seconds: 3)
        #expect(replica.syncing == .always)

        cluster.perform(
            .setTarget(RaftGroupTarget(members: members([1]), assignment: 3), of: group))
        cluster.run(seconds: 5)
        cluster.perform(.setTarget(RaftGroupTarget(), of: group))
        cluster.run(seconds: 2)
        #expect(replica.syncing == .interval(milliseconds: 100))
    }

    // MARK: Transfers

    @Test("leadership moves to the preferred leader once it is eligible and no reassignment runs")
    func preferredLeader() throws {
        let cluster = try HostCluster()
        cluster.perform(.setTarget(RaftGroupTarget(leader: 3), of: group))
        cluster.run(seconds: 5)
        #expect(cluster.leaders == [1])
        let story: [(Set<UInt32>, isMoving: Bool, leader: UInt32)] = [
            ([1, 2], false, 1), ([1, 2, 3], true, 1), ([1, 2, 3], false, 3),
        ]
        for (eligible, isMoving, leader) in story {
            cluster.perform(.setLeaderPolicy(LeaderPolicy(eligible: eligible, isMoving: isMoving)))
            cluster.run(seconds: 5)
            #expect(cluster.leaders == [leader])
        }
    }

    @Test("a new leader waits for the configured delay before it yields to the preferred leader")
    func leaderPause() throws {
        let cluster = try HostCluster(leadershipTransferDelay: 20_000)
        cluster.perform(.setTarget(RaftGroupTarget(leader: 2), of: group))
        cluster.perform(.setLeaderPolicy(LeaderPolicy(eligible: [1, 2, 3], isMoving: false)))
        cluster.run(seconds: 15)
        #expect(cluster.leaders == [1])
        cluster.run(seconds: 10)
        #expect(cluster.leaders == [2])
    }

    @Test("a server that may no longer lead hands over its leaderships, even during a reassignment")
    func leaves() throws {
        let cluster = try HostCluster(leadershipTransferDelay: 60_000)
        cluster.perform(.setTarget(RaftGroupTarget(leader: 1), of: group))
        cluster.perform(.setLeaderPolicy(LeaderPolicy(eligible: [2], isMoving: true)))
        cluster.run(seconds: 8)
        #expect(cluster.leaders == [2])
    }

    @Test("on a slow disk, a failed handover is not repeated before appends had their turn")
    func slowHandover() throws {
        let cluster = try HostCluster(leadershipTransferDelay: 60_000)
        cluster.run(seconds: 12)
        cluster.syncMilliseconds = 3000
        cluster.dropsTransfers = true
        cluster[1].node.rewriteJournal()
        cluster.run(seconds: 3)
        cluster.perform(.setTarget(RaftGroupTarget(leader: 1), of: group))
        cluster.perform(.setLeaderPolicy(LeaderPolicy(eligible: [2], isMoving: false)))
        cluster.run(seconds: 8)
        #expect(cluster.droppedTransferCount == 1)
        cluster.dropsTransfers = false
        cluster.syncMilliseconds = 0
        cluster.run(seconds: 10)
        #expect(cluster.leaders == [2])
    }

    @Test("a requested leadership transfer succeeds only from the leader to a voter")
    func transfers() throws {
        let cluster = try HostCluster(voters: [1, 2])
        func code(at server: UInt32, to successor: UInt32) -> ErrorCode? {
            do throws(Fault) {
                _ = try cluster[server].respond(to: .transfer(group, to: successor))
                return nil
            } catch {
                return error.code
            }
        }
        #expect(code(at: 2, to: 1) == .notLeader)
        #expect(code(at: 1, to: 3) == .overloaded)
        #expect(code(at: 1, to: 2) == nil)
        cluster.run(seconds: 2)
        #expect(cluster.leaders == [2])
    }

    @Test(
        "the end of a leadership handover is reported once, even if the successor never responds",
        arguments: [true, false])
    func handOver(isAnswered: Bool) throws {
        let cluster = try HostCluster()
        #expect(try cluster[2].respond(to: .handOver).transfers == [])
        if !isAnswered { cluster[3].perform(.refuseServers([1, 2])) }
        #expect(try cluster[1].respond(to: .handOver).transfers == [group])
        cluster.run(seconds: 10)
        #expect(cluster.leaders == [isAnswered ? 3 : 1])
        let ended = cluster.take(from: 1) {
            if case .transferEnded(let group) = $0 { group } else { nil }
        }
        #expect(ended == [group])
    }

    // MARK: Lost servers

    @Test("a server exchanges no Raft messages with servers that were declared permanently lost")
    func lostServers() throws {
        let cluster = try HostCluster()
        let term = cluster.replica(1).raft.term
        cluster[1].perform(.refuseServers([2, 3]))
        cluster.routes = []
        cluster.run(seconds: 10)
        // The others have elected a leader in a later term, but server 1 ignores their messages.
        #expect(cluster.replica(2).raft.term > term)
        #expect(cluster.routes.contains { $0[1] == 1 })
        #expect(!cluster.routes.contains { $0[0] == 1 })
        #expect(cluster.replica(1).raft.term == term)
    }

    @Test("a surviving replica becomes the only voter only if its log ends at the expected index")
    func restores() throws {
        let cluster = try HostCluster()
        cluster[2].perform(.refuseServers([1, 3]))
        cluster.run(seconds: 5)
        let left = try #require(try cluster[2].respond(to: .listReplicas).replicas.first).survivor
        var order = GroupRestoration(
            group: group, lastIndex: .zero, lastTerm: left.lastTerm, term: Term(100), learners: [])
        let fault = #expect(throws: Fault.self) { try cluster[2].respond(to: .restore([order])) }
        #expect(fault?.code == .overloaded)
        #expect(cluster.replica(2).raft.configuration == members([1, 2, 3]))
        order.lastIndex = left.lastIndex
        _ = try cluster[2].respond(to: .restore([order]))
        cluster.run(seconds: 5)
        #expect(cluster.replica(2).isReady && cluster.replica(2).raft.term >= Term(100))
        #expect(cluster.replica(2).raft.configuration == members([2]))
    }

    // MARK: The metadata log

    @Test(
        "a server reports the metadata log's voters, and when it gains or loses the controller role"
    )
    func controls() throws {
        let cluster = try HostCluster(group: .metadata)
        _ = try cluster[1].respond(to: .transfer(.metadata, to: 2))
        cluster.run(seconds: 2)
        let story = cluster.take(from: 1) { report -> String? in
            switch report {
            case .metadataVoters(let voters): "voters \(voters)"
            case .metadataLeadership(let leader): leader == nil ? "follows" : "leads"
            default: nil
            }
        }
        #expect(story.first == "voters [1, 2, 3]")
        #expect(story.filter { !$0.hasPrefix("voters") } == ["leads", "follows"])
    }
}
