// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Faults
import Replication
import SimulatedDisk
import TestSupport
import Testing

@testable import BrokerRuntime

@Suite("The status that servers give of their cluster", .timeLimit(.minutes(15)))
struct StatusTests {
    private static let hour: Int64 = 3_600_000

    private func problems(
        _ kind: ClusterProblem.Kind, on number: UInt32, of cluster: BrokerCluster
    ) async throws -> [ClusterProblem] {
        let health = await (try cluster.broker(number)).survey().health
        return health.problems.filter { $0.kind == kind }
    }

    @Test("names a wrong clock, whose server knows that as well")
    func wrongClock() async throws {
        let cluster = try await BrokerCluster(3, clockLeads: [2: Self.hour])
        for number: UInt32 in 1...3 {
            try await eventually("server \(number) has compared its clock") {
                try await cluster.broker(number).replicas.inspect { host in
                    (host.node.now.verdict.error != nil) == (number == 2)
                }
            }
            try await eventually("server \(number) names the wrong clock") {
                let found = try await problems(.clocksApart, on: number, of: cluster)
                return found.count == 1 && found[0].message.contains("the clock of server 2 (s2)")
                    && found[0].remedy.contains("Synchronize the clocks")
            }
        }
        await cluster.close()
    }

    @Test("names a full disk, and the replicas that cannot catch up because of it")
    func fullDisk() async throws {
        let cluster = try await BrokerCluster(3)
        _ = try await cluster.broker(1).createTopic("logs", partitionCount: 1, settings: [:])
        try await cluster.waitForReplicas(of: "logs", 3)
        let leader = try await cluster.leader(of: "logs")
        let full: UInt32 = leader == 3 ? 2 : 3
        cluster.disks[Int(full) - 1].faults.capacity = 0
        try await eventually("the full disk is named") {
            try await problems(.diskFull, on: leader, of: cluster).map(\.servers) == [[full]]
        }
        // The full disk does not take this record, nor the next leader's first entry behind it.
        let appender = try await cluster.atLeader(of: "logs") { partition in
            _ = try await partition.append(BrokerFixture.batch(0..<1, size: 100_000))
            return try cluster.server(of: partition)
        }
        await (try cluster.broker(appender)).handOver(within: .seconds(10))
        try await eventually("the replicas without room are named") {
            let found = try await problems(.behind, on: leader, of: cluster)
            return found.contains {
                $0.servers == [full] && $0.message.hasSuffix("its disk is full")
            }
        }
        await cluster.close()
    }
}
