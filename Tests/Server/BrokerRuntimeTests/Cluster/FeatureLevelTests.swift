// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import Disk
import SimulatedDisk
import Synchronization
import TestSupport
import Testing

@testable import BrokerRuntime

@Suite("A limit of the feature level", .timeLimit(.minutes(10)))
struct FeatureLevelTests {
    private static let held = ClusterState.accessLevel

    /// The lines of each server's `store.id`, without the id.
    private func marks(in cluster: BrokerCluster) throws -> [[String]] {
        try cluster.disks.map { disk in
            let text = String(
                decoding: try #require(disk.contents("/data/store.id")), as: UTF8.self)
            return text.split(separator: "\n").enumerated().filter { $0.offset != 1 }
                .map { String($0.element) }
        }
    }

    private func restart(_ number: UInt32, in cluster: BrokerCluster) async throws {
        try await cluster.crash(number)
        try await cluster.start(number)
    }

    @Test("holds the level and store.id until its last server releases it, and never lowers them")
    func holdAndRelease() async throws {
        let limit = Atomic(Self.held)
        let settings: @Sendable (inout BrokerSettings) -> Void = {
            $0.featureLevelMax = limit.load(ordering: .sequentiallyConsistent)
        }
        try await withCluster(3, changing: settings) { cluster in
            try await cluster.waitForVotes()
            // At the next level a deletion is written in a newer format.
            _ = try await cluster.broker(2).createTopic("logs", partitionCount: 1, settings: [:])
            try await cluster.broker(2).deleteTopic("logs")
            limit.store(.max, ordering: .sequentiallyConsistent)
            for number: UInt32 in [1, 2] { try await restart(number, in: cluster) }
            try await cluster.waitForUpkeep()
            #expect(cluster.running.allSatisfy { $0.clusterState.featureLevel == Self.held })
            #expect(try marks(in: cluster) == Array(repeating: ["cordwood-store-1"], count: 3))

            try await restart(3, in: cluster)
            let raised = Array(
                repeating: ["cordwood-store-2", "\(ClusterState.knownLevel)"], count: 3)
            try await eventually("all servers have the new level") {
                try cluster.running.allSatisfy {
                    $0.clusterState.featureLevel == ClusterState.knownLevel
                } && marks(in: cluster) == raised
            }

            limit.store(Self.held, ordering: .sequentiallyConsistent)
            try await restart(2, in: cluster)
            let late = try cluster.broker(2)
            _ = try await late.createTopic("later", partitionCount: 1, settings: [:])
            #expect(late.clusterState.featureLevel == ClusterState.knownLevel)
            #expect(try marks(in: cluster) == raised)
        }
    }

    @Test("keeps no new server out of a cluster that is above it")
    func newServer() async throws {
        let cluster = try await BrokerCluster(1, more: 1) {
            if $0.nodeID == "s2" { $0.featureLevelMax = Self.held }
        }
        do {
            #expect(try cluster.broker(1).clusterState.featureLevel == ClusterState.knownLevel)
            try await cluster.start(2)
            _ = try await cluster.broker(2).createTopic("logs", partitionCount: 1, settings: [:])
            #expect(try marks(in: cluster)[1].last == "\(ClusterState.knownLevel)")
        } catch {
            await cluster.close()
            throw error
        }
        await cluster.close()
    }
}
