// SPDX-License-Identifier: Apache-2.0

import Testing

@testable import Commands
@testable import CordwoodClient

@Suite("The text on a cluster's losses")
struct RecoveryTextTests {
    private func partition(
        _ topic: String, _ number: Int, from source: Int?
    ) -> ClusterLosses.Partition {
        ClusterLosses.Partition(
            topic: topic, number: number, replicaCount: 3,
            remainingServers: source.map { [$0] } ?? [], source: source, endOffset: 7,
            isDamaged: false)
    }

    @Test("names each partition of users, and the command that goes on")
    func losses() {
        let losses = ClusterLosses(
            servers: [2, 3], controller: 1,
            partitions: [
                partition("__cordwood_groups", 0, from: 1),
                partition("__cordwood_groups", 1, from: 1), partition("orders", 0, from: 1),
                partition("orders", 1, from: nil),
            ])
        #expect(
            RecoveryText.text(of: losses, names: [2: "two"], isDone: false) == """
                down: server 2 (two), server 3
                topics and servers: resume from server 1, and may lack the latest changes
                orders-0: resumes from server 1 at offset 7, and later records are lost; 1 of 3 replicas left
                orders-1: all records are lost, because no replica remains
                consumer groups: resume from server 1, and may lack the latest committed offsets

                Nothing was changed. If these servers are permanently lost:
                  cordwood cluster recover 2 3 --yes

                """)
        #expect(
            RecoveryText.text(of: losses, names: [:], isDone: true)
                .hasPrefix("given up: server 2, server 3\n"))
    }

    @Test("names the partitions that continue from the bucket")
    func bucket() {
        var loss = partition("orders", 0, from: nil)
        loss.isFromBucket = true
        let losses = ClusterLosses(servers: [], controller: nil, partitions: [loss])
        #expect(
            RecoveryText.text(of: losses, names: [:], isDone: true)
                == "orders-0: resumes from the newest restore point in the bucket at offset 7, "
                + "and later records are lost\n")
    }

    @Test("leads to a drain where nothing is lost")
    func nothing() {
        let losses = ClusterLosses(servers: [3], controller: nil, partitions: [])
        #expect(
            RecoveryText.text(of: losses, names: [3: "three"], isDone: false) == """
                down: server 3 (three)
                nothing is lost: each partition has a majority of its replicas

                If these servers are permanently lost, move their replicas:
                  cordwood cluster drain 3

                """)
        #expect(
            RecoveryText.text(
                of: ClusterLosses(servers: [], controller: nil, partitions: []), names: [:],
                isDone: false) == "nothing is lost: each partition has a majority of its replicas\n"
        )
    }
}
