// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Completions
import Faults
import GroupCore
import RaftCore
import Records
import Replication
import TestSupport
import Testing

@testable import BrokerRuntime
@testable import ControlCore

@Suite("Clusters that have lost their majority for good", .timeLimit(.minutes(10)))
struct RecoveryTests {
    /// Appends batches of one record, as a client does: again if another server leads.
    private func append(
        _ numbers: Range<Int>, to topic: String, in cluster: BrokerCluster
    ) async throws {
        for number in numbers {
            try await eventually("\(topic) takes record \(number)") {
                let leader = try await cluster.leader(of: topic)
                let log = try cluster.broker(leader).partition(topic, 0)
                _ = try await log.append(BrokerFixture.batch(number..<(number + 1)))
                return true
            }
        }
    }

    @Test("go on from the only server that is left, which refuses the others", arguments: [1, 3])
    func majority(survivor: UInt32) async throws {
        try await withCluster(3) { cluster in
            try await cluster.waitForVotes()
            _ = try await cluster.broker(1).createTopic("t", partitionCount: 1, settings: [:])
            try await cluster.waitForReplicas(of: "t", 3)
            try await append(0..<20, to: "t", in: cluster)
            let lost = Set<UInt32>([1, 2, 3]).subtracting([survivor])
            let broker = try cluster.broker(survivor)
            try await eventually("the survivor has all records") {
                try await BrokerFixture.numbers(broker.partition("t", 0)).count == 20
            }
            for server in lost { try await cluster.crash(server) }

            let losses = try await broker.losses(without: [])
            #expect(losses.servers == lost.sorted() && losses.controller == survivor)
            let loss = try #require(losses.partitions.first { $0.topic == "t" })
            #expect(loss.source == survivor && loss.replicaCount == 3)
            #expect(loss.remaining == [survivor] && loss.end >= 20)
            await #expect(throws: Fault.self, "a server is not named") {
                try await broker.recover(without: [lost.sorted()[0]])
            }
            #expect(broker.lostServers.isEmpty, "nothing was changed")
            let part = try await broker.losses(without: [lost.sorted()[0]])
            #expect(part == losses, "the other one is down as well")

            #expect(try await broker.recover(without: lost) == losses)
            #expect(try broker.lostServerNumber(named: "\(lost.sorted()[0])") == lost.sorted()[0])
            #expect(try await broker.recover(without: lost).partitions.isEmpty, "it is done")
            try await append(20..<30, to: "t", in: cluster)
            #expect(try await BrokerFixture.numbers(broker.partition("t", 0)) == Array(0..<30))
            #expect(broker.servers.map(\.number) == [survivor])
            try await eventually("the group has the members that the cluster's state names") {
                broker.clusterState.topic("t")?.placements.allSatisfy(\.isSettled) == true
            }
            _ = try await broker.createTopic("later", partitionCount: 2, settings: [:])
            #expect(try await broker.losses(without: []).partitions.isEmpty)

            // A restart changes nothing, and the lost servers stay unheard.
            try await cluster.crash(survivor)
            try await cluster.start(survivor)
            #expect(try cluster.broker(survivor).lostServers == lost)
            try await append(30..<31, to: "t", in: cluster)
        }
    }

    @Test("wait for a server that is not connected between two lists of the replicas")
    func lateConnection() async throws {
        try await withCluster(4) { cluster in
            let broker = try cluster.broker(1)
            _ = try await broker.createTopic("t", partitionCount: 1, settings: ["replicas": "3"])
            try await cluster.waitForVotes()
            try await cluster.waitForReplicas(of: "t", 3)
            let voters = try #require(broker.clusterState.topic("t")).placements[0].wanted.voters
            let lost = Set(voters.filter { $0 != 1 }.prefix(2))
            let late = try #require(Set<UInt32>(2...4).subtracting(lost).first)
            for server in lost { try await cluster.crash(server) }

            let outages = Collector<Task<Void, any Error>>()
            cluster.afterCall { server, kind in
                guard server == late, kind == ListReplicasCall.kind.rawValue else { return }
                // A server that has just been admitted looks the same.
                broker.disconnected(from: late)
                outages.add(
                    Task {
                        // Longer than the pause between two lists.
                        try await Task.sleep(for: .milliseconds(300))
                        broker.connected(to: late)
                    })
            }
            _ = try await broker.recover(without: lost)
            #expect(outages.all.count >= 4)
            for outage in outages.all { try await outage.value }
            cluster.afterCall { _, _ in }
            try await append(0..<1, to: "t", in: cluster)
        }
    }

    @Test("ignore messages of a server from the moment they give it up")
    func unheard() async throws {
        try await withCluster(1) { cluster in
            let broker = try cluster.broker(1)
            try await cluster.addDummy(2, named: "s2")
            broker.disconnected(from: 2)
            let identity = broker.replicas.identity
            let lost = ReplicaID(2, of: StoreID(rawValue: 2), assignment: 1)
            /// The group's term, after a message in which the lost server leads in another one.
            func term(after term: UInt64) async throws -> UInt64? {
                let message = Message(
                    from: lost, to: identity.replica, term: Term(term),
                    body: .heartbeat(Heartbeat(commit: .zero, round: 1)))
                broker.receive(
                    NodeMessage(
                        from: 2, incarnation: .max, to: 1, cluster: try #require(identity.cluster),
                        messages: [PeerMessage(group: .metadata, message: message)]))
                return try await broker.inspect(.metadata) { $0.raft.term.rawValue }
            }
            #expect(try await term(after: 1000) == 1000)
            _ = try await broker.peers.call(1, ListReplicasCall(lost: [2], fencesLostServers: true))
            // The group may have had an election meanwhile.
            #expect(try #require(try await term(after: 2000)) < 2000)
        }
    }

    @Test("go on from the copy without a vote that the second of two servers has")
    func learner() async throws {
        try await withCluster(2) { cluster in
            _ = try await cluster.broker(1).createTopic("t", partitionCount: 1, settings: [:])
            try await append(0..<10, to: "t", in: cluster)
            let second = try cluster.broker(2)
            try await eventually("the second server has all records") {
                let log = try second.partition("t", 0)
                guard log.isHere else { return false }
                return try await BrokerFixture.numbers(log).count == 10
            }
            try await cluster.crash(1)
            let losses = try await second.recover(without: [1])
            #expect(losses.controller == 2)
            try await append(10..<12, to: "t", in: cluster)
            #expect(try await BrokerFixture.numbers(second.partition("t", 0)) == Array(0..<12))
        }
    }

    @Test("begin partitions anew that no server has any more")
    func lostPartition() async throws {
        try await withCluster(3) { cluster in
            try await cluster.waitForVotes()
            let broker = try cluster.broker(1)
            _ = try await broker.createTopic(
                "t", partitionCount: 3, settings: ["replicas": "1"])
            let replicas = try #require(
                broker.clusterState.topic("t")?.placements.map(\.wanted.voters))
            try await cluster.crash(2)
            try await cluster.crash(3)
            let losses = try await broker.recover(without: [2, 3])
            let gone = losses.partitions.filter { $0.topic == "t" }
            #expect(gone.map(\.number) == replicas.indices.filter { replicas[$0] != [1] })
            #expect(gone.allSatisfy { $0.source == nil })
            for number in 0..<3 {
                try await eventually("t-\(number) takes records") {
                    _ = try await broker.partition("t", number).append(BrokerFixture.batch(0..<1))
                    return true
                }
            }
        }
    }

    @Test("are not recovered without a server that goes away in the midst of it")
    func interrupted() async throws {
        try await withCluster(3) { cluster in
            try await cluster.waitForVotes()
            try await cluster.crash(3)
            let broker = try cluster.broker(1)
            cluster.afterCall { server, kind in
                guard kind == PeerCallKind.remains.rawValue else { return }
                broker.disconnected(from: server)
            }
            // Server 2 may have records that server 1 lacks.
            await #expect(throws: Fault.self) { try await broker.recover(without: [3]) }
            #expect(broker.lostServers.isEmpty)
        }
    }

    @Test("are not recovered from servers that run")
    func running() async throws {
        try await withCluster(3) { cluster in
            let broker = try cluster.broker(1)
            await #expect(throws: Fault.self) { try await broker.losses(without: [2]) }
            await #expect(throws: Fault.self) { try await broker.recover(without: [2, 3]) }
            #expect(broker.lostServers.isEmpty)
        }
    }
}
