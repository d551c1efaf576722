// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import RaftCore
import Records
import Testing

@testable import HostCore
@testable import Replication

@Suite("A leader's permission for a damaged replica to stop for a rebuild")
struct StopPermitsTests {
    private let group = HostCluster.group

    /// Creates a cluster in which server 1 leads, and the given servers' replicas need a rebuild.
    private func cluster(damaged: [UInt32] = [2, 3]) throws -> HostCluster {
        let cluster = try HostCluster(leadershipTransferDelay: 3_600_000)
        for server in damaged {
            let replica = cluster.replica(server)
            cluster[server].repairs.handle(.unrepairable(replica.raft.commit), of: replica)
        }
        return cluster
    }

    private func ask(
        _ leader: UInt32, for server: UInt32, in cluster: HostCluster
    ) throws -> [StopPermit] {
        try cluster[leader].respond(to: .permitStops([group], on: server)).permits
    }

    private func stopped(in cluster: HostCluster) -> [UInt32] {
        (1...3).filter { cluster.replica($0).raft.hasFailed }
    }

    @Test(
        "if all three voters are damaged, the leader permits only one to stop for repair",
        arguments: [[1, 2, 3], [2, 3, 1], [3, 1, 2]])
    func one(order: [Int]) throws {
        let servers = order.map { UInt32($0) }
        let cluster = try cluster(damaged: servers)
        let permits = try servers.map { try ask(1, for: $0, in: cluster) }
        for (server, permit) in zip(servers, permits) {
            cluster[server].perform(.stopForRebuild(permit))
        }
        cluster.run(seconds: 30)
        #expect(stopped(in: cluster) == [servers[0]])
        let leader = try #require(cluster.leaders.first)
        for server in servers.dropFirst() {
            #expect(try ask(leader, for: server, in: cluster) == [])
        }
    }

    @Test(
        "a damaged replica may stop for repair even if its partition went idle after an election"
    )
    func quiet() throws {
        let cluster = try cluster(damaged: [])
        cluster.replica(2).raft.settings.quietTicks = 1
        _ = try cluster[1].respond(to: .transfer(group, to: 2))
        cluster.run(seconds: 2)
        let raft = cluster.replica(2).raft
        try #require(
            raft.isQuiet
                && raft.followers.allSatisfy { $0.closeTicks < raft.settings.electionTicks / 2 })
        #expect(try ask(2, for: 3, in: cluster).count == 1)
    }

    @Test("while one voter has an unused permission to stop for repair, no other voter gets one")
    func delayed() throws {
        let cluster = try cluster()
        let first = try ask(1, for: 2, in: cluster)
        cluster.run(seconds: 8)
        #expect(try ask(1, for: 3, in: cluster) == [])
        #expect(try ask(1, for: 2, in: cluster) == first)
        cluster[2].perform(.stopForRebuild(first))
        #expect(stopped(in: cluster) == [2])
    }

    @Test("after a leader change, only the new leader's permission lets a damaged replica stop")
    func nextLeader() throws {
        let cluster = try cluster()
        let late = try ask(1, for: 2, in: cluster)
        try #require(!late.isEmpty)
        _ = try cluster[1].respond(to: .transfer(group, to: 3))
        cluster.run(seconds: 2)
        #expect(try ask(1, for: 3, in: cluster) == [])
        cluster[3].perform(.stopForRebuild(try ask(3, for: 3, in: cluster)))
        cluster[2].perform(.stopForRebuild(late))
        cluster.run(seconds: 5)
        #expect(stopped(in: cluster) == [3])
        #expect(cluster.leaders.count == 1)
    }

    @Test("a voter that never uses its permission to stop does not block other voters forever")
    func unused() throws {
        let cluster = try cluster()
        let late = try ask(1, for: 2, in: cluster)
        for _ in 0..<14 {
            // The replica with the permission keeps asking for it, but no response arrives.
            _ = try ask(1, for: 2, in: cluster)
            cluster.run(seconds: 1)
        }
        let leader = try #require(cluster.leaders.first)
        cluster[3].perform(.stopForRebuild(try ask(leader, for: 3, in: cluster)))
        cluster[2].perform(.stopForRebuild(late))
        #expect(stopped(in: cluster) == [3])
    }

    @Test("a leader reports a follower as out of sync after permitting it to stop for repair")
    func report() throws {
        let cluster = try cluster()
        _ = try ask(1, for: 2, in: cluster)
        let leadership = try #require(
            try cluster[1].respond(to: .listLeaderships).leaderships.first)
        #expect(leadership.followers.filter(\.isInSync).map(\.server) == [3])
    }

    @Test("a reassignment keeps the partition available even if a voter then stops for repair")
    func move() throws {
        let cluster = try cluster(damaged: [2])
        let late = try ask(1, for: 2, in: cluster)
        let members = Configuration(voters: [HostCluster.id(1), HostCluster.id(2)])
        cluster.perform(.setTarget(RaftGroupTarget(members: members, assignment: 2), of: group))
        cluster.run(seconds: 5)
        cluster[2].perform(.stopForRebuild(late))
        cluster.run(seconds: 10)
        #expect(stopped(in: cluster) == [2])
        #expect(cluster.leaders == [1])
    }

    @Test("a leader permits learners to stop for repair, but never the partition's only voter")
    func learner() throws {
        let cluster = try HostCluster(voters: [1])
        let members = Configuration(
            voters: [HostCluster.id(1)], learners: [HostCluster.id(2), HostCluster.id(3)])
        cluster.perform(.setTarget(RaftGroupTarget(members: members, assignment: 2), of: group))
        cluster.run(seconds: 10)
        #expect(try (1...3).map { try ask(1, for: $0, in: cluster).count } == [0, 1, 1])
        cluster.run(seconds: 12)
        let leadership = try #require(
            try cluster[1].respond(to: .listLeaderships).leaderships.first)
        #expect(leadership.followers.map(\.isInSync) == [true, true], "unused permits end")
    }

    @Test(
        "the command to stop stalled leaders does not stop a damaged leader that can still commit")
    func noLongerStalled() throws {
        let cluster = try cluster(damaged: [1])
        cluster[1].perform(.stopStalled([group]))
        #expect(stopped(in: cluster) == [])
    }
}
