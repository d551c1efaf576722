// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import TestSupport
import Testing

@testable import BrokerRuntime

@Suite("A server that an operator wants to stop", .timeLimit(.minutes(10)))
struct MaintenanceTests {
    /// Runs a test with a cluster in which server 1 is the only voter of the controller.
    private func withController(_ body: (Broker) async throws -> Void) async throws {
        try await withCluster(1) { cluster in
            for number: UInt32 in [2, 3] {
                try await cluster.addDummy(number, named: "s\(number)")
            }
            try await body(cluster.broker(1))
        }
    }

    /// Sets a server's mode, and returns the message of the refusal.
    private func refusal(
        of mode: ServerMode, for server: UInt32, by broker: Broker
    ) async -> String? {
        await #expect(throws: Fault.self) { try await broker.setMode(mode, ofServer: server) }?
            .message
    }

    @Test("is not maintained if the cluster could not be changed without it")
    func controller() async throws {
        try await withController { broker in
            for number in 0..<GroupsTopic.partitionCount {
                try await eventually("partition \(number) no longer needs server 1") {
                    // The cluster gives the partition more replicas meanwhile.
                    let topic = try #require(broker.clusterState.topic(GroupsTopic.name))
                    let count = topic.placements[number].wanted.servers.count
                    try await broker.movePartition(
                        GroupsTopic.name, number, to: Array([2, 3, 1].prefix(count)))
                    return true
                }
            }
            let refusal = await refusal(of: .maintenance, for: 1, by: broker)
            #expect(refusal == "the metadata log would lose its quorum without server 1")
        }
    }

    @Test("is not maintained while replicas move to or from it")
    func moving() async throws {
        try await withController { broker in
            _ = try await broker.createTopic(
                "logs", partitionCount: 1, settings: ["replicas": "1"])
            let placement = try #require(broker.clusterState.topic("logs")?.placements.first)
            let old = placement.wanted.voters[0]
            try #require(old != 1, "server 1 has replicas already")
            // The move cannot end, since neither server runs.
            try await broker.movePartition("logs", 0, to: [5 - old])
            let refusal = await refusal(of: .maintenance, for: old, by: broker)
            #expect(refusal == "replicas are moving to or from server \(old)")
        }
    }

    @Test("is not drained if too few servers would be left for the replicas of a topic")
    func draining() async throws {
        try await withController { broker in
            let creation = ClusterEvent.topic(
                .create(
                    id: TopicID(high: 1, low: 1), name: "logs",
                    partitions: [ReplicaSet(voters: [1])],
                    settings: [TopicOverride(name: "replicas", value: "3")]))
            try await broker.change(creation)
            let refusal = await refusal(of: .draining, for: 2, by: broker)
            #expect(refusal == "logs requires 3 replicas, but only 2 servers would remain")
        }
    }
}
