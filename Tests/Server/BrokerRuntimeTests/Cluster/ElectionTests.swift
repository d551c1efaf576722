// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import RaftCore
import Replication
import TestSupport
import Testing

@testable import BrokerRuntime
@testable import ControlCore

@Suite("Leaders that operators ask for", .timeLimit(.minutes(10)))
struct ElectionTests {
    @Test("any server has a partition given to the server that should lead it")
    func preferred() async throws {
        let cluster = try await BrokerCluster(3)
        do {
            try await cluster.waitForVotes()
            _ = try await cluster.broker(1).createTopic("a", partitionCount: 1, settings: [:])
            let partition = try cluster.broker(1).partition("a", 0)
            let id = TopicID(high: partition.group.high, low: partition.group.low)
            let replicas = try #require(
                cluster.broker(1).leadership(of: id, partition: 0)?.replicas)
            let (preferred, other) = (replicas[0], replicas[1])
            func wait(for leader: UInt32) async throws {
                try await eventually("server \(leader) leads, and all know it") {
                    try (1...3).allSatisfy { server in
                        try cluster.broker(server).leadership(of: id, partition: 0)?.leader
                            == leader
                    } && cluster.broker(leader).partition("a", 0).isLeading
                }
            }
            // A leader gives a group back by itself only after a minute.
            try await eventually("the preferred server takes over") {
                _ = try await cluster.broker(1).electPreferredLeader(of: "a", 0)
                return true
            }
            try await wait(for: preferred)
            try await eventually("the other server takes over") {
                if try cluster.broker(other).partition("a", 0).isLeading { return true }
                _ = try await cluster.broker(preferred).peers.call(
                    preferred, TransferLeadershipCall(group: partition.group, newLeader: other))
                return false
            }
            try await wait(for: other)
            #expect(try await cluster.broker(replicas[2]).electPreferredLeader(of: "a", 0))
            try await wait(for: preferred)
            #expect(try await !cluster.broker(other).electPreferredLeader(of: "a", 0))
            let missing = await #expect(throws: Fault.self) {
                try await cluster.broker(1).electPreferredLeader(of: "b", 0)
            }
            #expect(missing?.code == .topicNotFound)
        } catch {
            await cluster.close()
            throw error
        }
        await cluster.close()
    }

    @Test("a follower looks for another leader as soon as the connection to its leader closes")
    func closedConnection() async throws {
        try await withCluster(2) { cluster in
            _ = try await cluster.broker(1).createTopic(
                "a", partitionCount: 1, settings: ["replicas": "2"])
            let leader = try await cluster.leader(of: "a")
            let broker = try #require(cluster.running.first { $0.serverNumber != leader })
            let group = try broker.partition("a", 0).group
            func known() async throws -> UInt64? {
                try await broker.inspect(group) { $0.raft.leader?.node }
            }
            try await eventually("the follower knows its leader") {
                try await known() == UInt64(leader)
            }
            // The leader goes on, so that its silence cannot be the reason.
            try await eventually("the follower has given its leader up") {
                broker.disconnected(from: leader)
                return try await known() != UInt64(leader)
            }
        }
    }

    @Test("a server that is to stop waits until others lead its partitions")
    func departure() async throws {
        let cluster = try await BrokerCluster(3)
        do {
            try await cluster.waitForVotes()
            _ = try await cluster.broker(1).createTopic("a", partitionCount: 3, settings: [:])
            let leader = try await cluster.leader(of: "a")
            let broker = try cluster.broker(leader)
            let topic = try broker.topic("a").topicID
            let led = try (0..<3).filter { try broker.partition("a", $0).isLeading }
            // A slow heir may not take a partition over, so that it stays here.
            try await eventually("others lead") {
                await broker.handOver(within: .seconds(300))
                let leaders = led.map { broker.leadership(of: topic, partition: $0)?.leader }
                #expect(!leaders.contains(nil), "an election is under way")
                return !leaders.contains(leader)
            }
            // There is nothing to give away any more.
            await broker.handOver(within: .seconds(300))
        } catch {
            await cluster.close()
            throw error
        }
        await cluster.close()
    }
}
