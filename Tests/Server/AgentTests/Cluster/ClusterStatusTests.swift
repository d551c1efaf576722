// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import ClusterCore
import CordwoodClient
import Testing

@testable import Agent

@Suite("The status of a running cluster", .serialized, .timeLimit(.minutes(10)))
struct ClusterStatusTests {
    /// Waits until a server's answer satisfies a condition.
    private func wait(
        _ what: String, at number: Int, of cluster: TestCluster,
        until holds: @escaping @Sendable (ClusterHealth) -> Bool
    ) async throws {
        try await cluster.wait(what) { cluster in
            await holds(try cluster.node(number).broker.survey().health)
        }
    }

    @Test("every server finds the cluster healthy, then the one that dies, then its return")
    func servers() async throws {
        try await TestCluster.run(3) { cluster in
            for number in 1...3 {
                try await wait("server \(number) is content", at: number, of: cluster) {
                    $0.isHealthy && $0.allowsRestart
                }
            }
            _ = try await cluster.node(3).broker.createTopic(
                "orders", partitionCount: 2, settings: [:])
            await cluster.crash(2)
            for number in [1, 3] {
                try await wait("others lead its partitions", at: number, of: cluster) {
                    $0.problems.map(\.kind).contains(.serverDown) && $0.leaderlessCount == 0
                        && $0.underReplicatedCount >= 2 && !$0.allowsRestart
                }
            }
            try await cluster.append("a", to: "orders")
            try await cluster.start(2)
            for number in 1...3 {
                try await wait("it has all records again", at: number, of: cluster) {
                    $0.isHealthy && $0.allowsRestart && $0.underReplicatedCount == 0
                }
            }
        }
    }

    @Test("a minority names what it cannot do")
    func minority() async throws {
        try await TestCluster.run(3) { cluster in
            _ = try await cluster.node(1).broker.createTopic(
                "orders", partitionCount: 1, settings: [:])
            await cluster.crash(1)
            await cluster.crash(2)
            try await wait("nobody leads", at: 3, of: cluster) { health in
                let kinds = health.problems.map(\.kind)
                return kinds.contains(.noController) && kinds.contains(.noLeader)
                    && kinds.count { $0 == .serverDown } == 2
            }
        }
    }

    @Test("a new server with the name of another one is named, with the reason")
    func namesake() async throws {
        try await TestCluster.run(2) { cluster in
            let seed = try await cluster.node(1).gossipAddress
            let newcomer = Task {
                try await RunningNode("server-2") { settings in
                    settings.gossip.seeds = [seed].compactMap(\.self)
                    settings.listen.peersAddress = ListenAddress(host: "127.0.0.1", port: 0)
                }
            }
            try await wait("its name is taken", at: 2, of: cluster) { health in
                health.problems.contains {
                    $0.kind == .sameName && $0.message.contains("server 2 already has the name")
                }
            }
            newcomer.cancel()
            _ = await newcomer.result
        }
    }
}
