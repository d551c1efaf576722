// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import GroupCore
import Records
import Replication
import TestSupport
import Testing

@testable import BrokerRuntime

@Suite(
    "A cluster under the loss of a link, servers or a rack", .timeLimit(.minutes(10)), .serialized)
struct AvailabilityTests {
    private func controller(of cluster: BrokerCluster) async throws -> UInt32 {
        var found: UInt32?
        try await eventually("there is a controller") {
            found = cluster.running.first { $0.metadata.isLeading }?.serverNumber
            return found != nil
        }
        return try #require(found)
    }

    /// Takes a producer id at each server; the first one needs the controller.
    private func takeProducerIDs(at brokers: [Broker]) async throws {
        var ids: Set<Int64> = []
        for broker in brokers {
            try await eventually("server \(broker.serverNumber) gives out a producer id") {
                ids.insert(try await broker.allocateProducerID())
                return true
            }
        }
        #expect(ids.count == brokers.count)
    }

    /// Commits and reads an offset in each partition of the group log.
    private func commitOffsets(of topic: TopicDescription, in cluster: BrokerCluster) async throws {
        for part in 0..<GroupsTopic.partitionCount {
            let names = (0...).lazy.map { "group-\($0)" }
            let group = try #require(names.first { GroupsTopic.partition(of: $0) == part })
            try await cluster.ask("\(group) takes an offset", of: group) {
                await GroupFixture.commit($0, group, topic, [0: 1]) == [nil]
            }
            try await cluster.ask("\(group) has its offset", of: group) {
                await GroupFixture.committed($0, group, topic.name, 1) == [1]
            }
        }
    }

    /// Waits until nothing moves, and the voters of the metadata log and the group log pass a check.
    private func waitForVoters(
        in cluster: BrokerCluster, _ isRight: ([UInt32]) -> Bool
    ) async throws {
        try await eventually("the cluster's own logs have their voters") {
            for broker in cluster.running {
                let (state, controllers) = broker.view.read { ($0.state, $0.controllers) }
                guard let groups = state.topic(GroupsTopic.name), state.movingCount == 0,
                    (groups.placements.map(\.wanted.voters) + [controllers]).allSatisfy(isRight),
                    try await broker.voterCount(of: .metadata) == controllers.count
                else { return false }
            }
            return true
        }
    }

    @Test(
        "names all leaders and gives out producer ids at both ends of a cut link",
        arguments: [false, true])
    func cutLink(atController: Bool) async throws {
        try await withCluster(3) { cluster in
            try await waitForVoters(in: cluster) { $0.count == 3 }
            let controller = try await controller(of: cluster)
            let middle = try cluster.broker(atController ? controller % 3 + 1 : controller)
            let ends = cluster.running.filter { $0 !== middle }
            cluster.cutLink(ends[0], ends[1])
            // Each server leads a partition, of which the other end cannot hear from it.
            let id = TopicID(high: 7, low: 7)
            let creation = TopicChange.create(
                id: id, name: "logs", partitions: [1, 2, 3].map { ReplicaSet(voters: [$0]) },
                settings: [TopicOverride(name: "replicas", value: "1")])
            try await middle.change(.topic(creation))
            for end in ends {
                try await eventually("server \(end.serverNumber) names all leaders") {
                    let found = (0..<3).map { end.leadership(of: id, partition: $0) }
                    return found.map { $0?.leader } == [1, 2, 3]
                        && found.map { $0?.inSync } == [[1], [2], [3]]
                        && (0..<GroupsTopic.partitionCount).allSatisfy { number in
                            let leader = end.leadership(of: GroupsTopic.id, partition: number)?
                                .leader
                            return cluster.running.contains {
                                $0.serverNumber == leader
                                    && (try? $0.partition(GroupsTopic.name, number))?.isLeading
                                        == true
                            }
                        }
                }
            }
            try await takeProducerIDs(at: ends)
        }
    }

    @Test("gives out producer ids and stores offsets without two of five servers")
    func twoOfFive() async throws {
        try await withCluster(5) { cluster in
            let topic = try await cluster.broker(1).createTopic(
                "logs", partitionCount: 1, settings: [:])
            try await waitForVoters(in: cluster) { $0.count == 5 }
            // The first three servers had all votes before the others came.
            for number: UInt32 in [1, 2] { try await cluster.crash(number) }
            try await takeProducerIDs(at: cluster.running)
            try await commitOffsets(of: topic, in: cluster)
        }
    }

    @Test("goes on without the rack of its first two servers")
    func lostRack() async throws {
        try await withCluster(6, racks: ["a", "a", "b", "b", "c", "c"]) { cluster in
            let topic = try await cluster.broker(1).createTopic(
                "logs", partitionCount: 6, settings: [:])
            for number in 0..<6 { try await cluster.append(batch: 0..<3, to: "logs", number) }
            try await waitForVoters(in: cluster) { $0.count == 5 }
            for number: UInt32 in [1, 2] { try await cluster.crash(number) }
            for number in 0..<6 {
                #expect(try await cluster.append(batch: 3..<4, to: "logs", number).offset == 3)
            }
            try await takeProducerIDs(at: cluster.running)
            try await commitOffsets(of: topic, in: cluster)
        }
    }

    @Test("refuses a move after which it would not survive the loss of a rack")
    func crowdingMove() async throws {
        try await withCluster(4, racks: ["a", "a", "b", "c"]) { cluster in
            let broker = try cluster.broker(2)
            _ = try await broker.createTopic("logs", partitionCount: 1, settings: [:])
            func voters(at broker: Broker) -> [UInt32] {
                broker.clusterState.topic("logs")?.placements[0].wanted.voters.sorted() ?? []
            }
            let before = voters(at: broker)
            try #require(before.dropFirst() == [3, 4])
            let fault = await #expect(throws: Fault.self) {
                try await broker.movePartition("logs", 0, to: [1, 2, 3])
            }
            #expect(fault?.code == .invalidArgument)
            #expect(fault?.message.hasPrefix("rack a would have 2 ") == true)
            #expect(voters(at: broker) == before)
            let spread = [3 - before[0], 3, 4]
            try await broker.movePartition("logs", 0, to: spread)
            try await eventually("another server has the move within the rack") {
                try voters(at: cluster.broker(4)) == spread
            }
        }
    }
}
