// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Disk
import Faults
import RaftCore
import Records
import Replication
import SimulatedDisk
import TestSupport
import Testing

@testable import BrokerRuntime
@testable import PartitionRuntime

@Suite("Replicas that follow their cluster", .timeLimit(.minutes(10)))
struct MovingReplicasTests {
    private func withCluster(
        _ count: Int, more: Int = 0,
        on disk: SimulatedFileSystem = SimulatedFileSystem(seed: 1),
        _ change: @escaping @Sendable (inout BrokerSettings) -> Void = { _ in },
        _ body: (BrokerCluster) async throws -> Void
    ) async throws {
        let cluster = try await BrokerCluster(count, more: more, on: disk) {
            $0.leaderPauseMilliseconds = 0
            change(&$0)
        }
        do {
            try await body(cluster)
        } catch {
            await cluster.close()
            throw error
        }
        await cluster.close()
    }

    /// Waits until all partitions of a topic have their replicas on these servers, and no others.
    private func wait(
        for topic: String, toBeOn servers: [UInt32], votes: Int, in cluster: BrokerCluster
    ) async throws {
        try await eventually("\(topic) is on \(servers)") {
            for server in servers {
                let state = try cluster.broker(server).clusterState
                guard let placements = state.topic(topic)?.placements,
                    placements.allSatisfy({ placement in
                        placement.isSettled && placement.wanted.voters.count == votes
                            && placement.replicas.map(\.server).sorted() == servers
                    })
                else { return false }
            }
            return true
        }
    }

    /// Waits until a server shows these records.
    private func wait(
        for server: UInt32, toShow numbers: Range<Int>, of topic: String, _ partition: Int = 0,
        in cluster: BrokerCluster
    ) async throws {
        try await eventually("server \(server) shows \(numbers) of \(topic)-\(partition)") {
            let log = try cluster.broker(server).partition(topic, partition)
            guard log.isHere else { return false }
            return try await Set(BrokerFixture.numbers(log)) == Set(numbers)
        }
    }

    @Test(
        "a server without a cluster founds one, which grows to three with its records, and the others go on without it"
    )
    func growth() async throws {
        let disk = SimulatedFileSystem(seed: 1)
        let alone = try BrokerFixture.open(disk)
        _ = try await alone.createTopic(
            "logs", partitionCount: 3, settings: ["durability": "os"])
        for partition in 0..<3 {
            _ = try await alone.partition("logs", partition).append(BrokerFixture.batch(0..<10))
        }
        await alone.close()
        try await withCluster(1, more: 2, on: disk) { cluster in
            for partition in 0..<3 {
                try await cluster.append(10..<20, to: "logs", partition)
            }
            try await cluster.start(2)
            try await wait(for: "logs", toBeOn: [1, 2], votes: 1, in: cluster)
            try await cluster.append(20..<30, to: "logs")
            try await cluster.start(3)
            try await wait(for: "logs", toBeOn: [1, 2, 3], votes: 3, in: cluster)
            for server in 1...3 as ClosedRange<UInt32> {
                try await wait(for: server, toShow: 0..<30, of: "logs", in: cluster)
                try await wait(for: server, toShow: 0..<20, of: "logs", 1, in: cluster)
                let policies = try await cluster.broker(server).replicas.inspect { host in
                    host.node.sortedReplicas.filter {
                        $0.partitionReplica?.partition.topic == "logs"
                    }
                    .map { $0.syncing == .always && $0.isSynced }
                }
                #expect(policies == [true, true, true], "others count on what a server has")
            }
            let leaders = try await leaders(of: "logs", 3, in: cluster)
            #expect(leaders.sorted() == [1, 2, 3], "each server leads one")
            try await cluster.waitForVotes()
            try await cluster.crash(1)
            try await cluster.append(30..<40, to: "logs")
            try await wait(for: 2, toShow: 0..<40, of: "logs", in: cluster)
            try await cluster.start(1)
            try await wait(for: 1, toShow: 0..<40, of: "logs", in: cluster)
        }
    }

    /// The leaders of all partitions, once each is the one that should lead.
    private func leaders(
        of topic: String, _ count: Int, in cluster: BrokerCluster
    ) async throws -> [UInt32] {
        var leaders: [UInt32] = []
        try await eventually("\(topic) is led by the preferred servers") {
            leaders = []
            for partition in 0..<count {
                leaders.append(try await cluster.leader(of: topic, partition))
            }
            let wanted = try cluster.broker(leaders[0]).clusterState.topic(topic)?
                .placements.compactMap(\.wanted.voters.first)
            return wanted == leaders
        }
        return leaders
    }

    @Test("replicas that nothing has happened to for a while still follow")
    func idle() async throws {
        try await withCluster(3) { cluster in
            _ = try await cluster.broker(1).createTopic("logs", partitionCount: 3, settings: [:])
            for partition in 0..<3 { try await cluster.append(0..<2, to: "logs", partition) }
            try await waitForIdleness(of: "logs", in: cluster)
            try await cluster.broker(2).setMode(.draining, ofServer: 3)
            try await wait(for: "logs", toBeOn: [1, 2], votes: 2, in: cluster)
            try await waitForIdleness(of: "logs", in: cluster)
            try await cluster.broker(2).setMode(.open, ofServer: 3)
            try await wait(for: "logs", toBeOn: [1, 2, 3], votes: 3, in: cluster)
            _ = try await leaders(of: "logs", 3, in: cluster)
        }
    }

    /// Waits until no server looks after its replicas of a topic any more.
    private func waitForIdleness(of topic: String, in cluster: BrokerCluster) async throws {
        for broker in cluster.running {
            try await eventually("\(broker.nodeID) leaves \(topic) alone") {
                try await broker.replicas.inspect { host in
                    host.tick().allSatisfy { $0.partitionReplica?.partition.topic != topic }
                }
            }
        }
    }

    @Test("a drained server ends without replicas, and can be removed")
    func draining() async throws {
        try await withCluster(3) { cluster in
            _ = try await cluster.broker(1).createTopic("logs", partitionCount: 4, settings: [:])
            for partition in 0..<4 {
                try await cluster.append(0..<10, to: "logs", partition)
            }
            try await cluster.waitForVotes()
            let early = await #expect(throws: Fault.self) {
                try await cluster.broker(2).removeServer(1)
            }
            #expect(early?.code == .invalidArgument)
            // The founder leads the metadata log, and gives that away as well.
            try await cluster.broker(2).setMode(.draining, ofServer: 1)
            try await wait(for: "logs", toBeOn: [2, 3], votes: 2, in: cluster)
            try await eventually("server 1 has no files of partitions") {
                try cluster.disks[0].list("/data/partitions").isEmpty
            }
            try await eventually("server 1 is removed") {
                // Its vote on the metadata log may move a little later than the replicas.
                try await cluster.broker(3).removeServer(1)
                return true
            }
            try await cluster.crash(1)
            #expect(try cluster.broker(3).servers.map(\.number) == [2, 3])
            for partition in 0..<4 {
                try await cluster.append(10..<15, to: "logs", partition)
                for server in 2...3 as ClosedRange<UInt32> {
                    try await wait(for: server, toShow: 0..<15, of: "logs", partition, in: cluster)
                }
            }
            _ = try await cluster.broker(3).createTopic("more", partitionCount: 1, settings: [:])
        }
    }

    @Test("a partition moves away from its only server and back, with its records")
    func moves() async throws {
        try await withCluster(2) { cluster in
            _ = try await cluster.broker(2).createTopic(
                "logs", partitionCount: 1, settings: ["replicas": "1"])
            try await cluster.append(0..<10, to: "logs")
            let first = try await cluster.leader(of: "logs")
            for (step, server) in [3 - first, first, 3 - first].enumerated() {
                try await eventually("logs moves to server \(server)") {
                    // The server may not be connected yet.
                    try await cluster.broker(1).movePartition("logs", 0, to: [server])
                    return true
                }
                try await wait(for: "logs", toBeOn: [server], votes: 1, in: cluster)
                try await cluster.append((10 + step)..<(11 + step), to: "logs")
                #expect(try await cluster.leader(of: "logs") == server)
                try await wait(for: server, toShow: 0..<(11 + step), of: "logs", in: cluster)
                // Its files are in a folder of their own, and the server finds them again.
                try await cluster.crash(server)
                try await cluster.start(server)
                try await wait(for: server, toShow: 0..<(11 + step), of: "logs", in: cluster)
            }
            let fault = await #expect(throws: Fault.self) {
                try await cluster.broker(1).movePartition("logs", 0, to: [1, 2])
            }
            #expect(fault?.code == .invalidArgument)
        }
    }

    @Test("a folder is kept if it is newer than the changes that its server knows")
    func newerFolder() async throws {
        try await withCluster(1) { cluster in
            let topic = try await cluster.broker(1).createTopic(
                "logs", partitionCount: 1, settings: [:])
            try await cluster.append(0..<3, to: "logs")
            let folder = ReplicaFolder(topic: topic.topicID, partition: 0, assignment: 9).name
            try cluster.disks[0].createDirectory("/data/partitions/" + folder)
            try cluster.disks[0].syncDirectory("/data/partitions")
            try await cluster.crash(1)
            try await cluster.start(1)
            try await wait(for: 1, toShow: 0..<3, of: "logs", in: cluster)
            #expect(try cluster.disks[0].list("/data/partitions").contains(folder))
        }
    }

    @Test("a server in maintenance leads nothing, and no second one may be away")
    func maintenance() async throws {
        try await withCluster(3) { cluster in
            _ = try await cluster.broker(1).createTopic("logs", partitionCount: 3, settings: [:])
            try await cluster.waitForVotes()
            _ = try await leaders(of: "logs", 3, in: cluster)
            // Refused while the groups' log moves to its three replicas.
            try await eventually("server 1 is in maintenance") {
                try await cluster.broker(3).setMode(.maintenance, ofServer: 1)
                return true
            }
            try await eventually("server 1 leads nothing") {
                try await cluster.broker(1).replicas.inspect { host in
                    host.node.sortedReplicas.allSatisfy { $0.raft.role != .leader }
                }
            }
            let second = await #expect(throws: Fault.self) {
                try await cluster.broker(3).setMode(.maintenance, ofServer: 2)
            }
            #expect(second?.code == .invalidArgument)
            try await cluster.broker(2).setMode(.open, ofServer: 1)
        }
    }

    @Test("the replicas of a lost server are replaced")
    func loss() async throws {
        try await withCluster(4) {
            $0.replaceAfterMilliseconds = 1
        } _: { cluster in
            _ = try await cluster.broker(1).createTopic("logs", partitionCount: 1, settings: [:])
            try await cluster.append(0..<10, to: "logs")
            let state = try cluster.broker(1).clusterState
            let replicas = try #require(state.topic("logs")?.placements[0].wanted.voters)
            let lost = replicas[0]
            try await cluster.waitForVotes()
            try await cluster.crash(lost)
            let others = (1...4).filter { $0 != lost }
            try await wait(for: "logs", toBeOn: others, votes: 3, in: cluster)
            for server in others {
                try await wait(for: server, toShow: 0..<10, of: "logs", in: cluster)
            }
        }
    }
}
