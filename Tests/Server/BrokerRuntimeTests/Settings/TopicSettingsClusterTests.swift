// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import Completions
import Faults
import Records
import Replication
import Synchronization
import TestSupport
import Testing

@testable import BrokerRuntime
@testable import PartitionRuntime

@Suite("Topic settings in a cluster", .timeLimit(.minutes(10)))
struct TopicSettingsClusterTests {
    /// A value for every setting that needs no bucket, none of them the default.
    private static let changed = [
        "cleanup.policy": "compact,delete", "compression.type": "gzip", "durability": "os",
        "local.retention.bytes": "500000", "local.retention.ms": "60000",
        "max.message.bytes": "4096",
        "message.timestamp.type": "LogAppendTime", "retention.bytes": "1000000",
        "retention.ms": "86400000", "segment.bytes": "2097152", "segment.ms": "3600000",
    ]

    private static func checkOften(_ settings: inout BrokerSettings) {
        settings.housekeepingMilliseconds = 20
    }

    private static func expireAtOnce(_ settings: inout BrokerSettings) {
        checkOften(&settings)
        settings.topicDefaults.retentionMilliseconds = 1
    }

    private static func limitSize(_ settings: inout BrokerSettings) {
        settings.topicDefaults.retentionBytes = 1 << 30
    }

    /// Whether the replica on a server works with the given settings.
    private func hasApplied(_ values: [String: String], on broker: Broker) async throws -> Bool {
        var expected = TopicSettings()
        for (name, value) in values { try expected.set(name, to: value) }
        let partition = try broker.partition("orders", 0)
        let found = try await broker.inspect(partition.group) { replica in
            (replica.log.settings, replica.partitionReplica?.spec.unreplicatedSyncPolicy)
        }
        guard let (log, syncing) = found else { return false }
        let wanted = expected.logSettings
        return (log.segmentSizeMax, log.segmentAgeMax, log.stampsAppendTime)
            == (wanted.segmentSizeMax, wanted.segmentAgeMax, wanted.stampsAppendTime)
            && (log.retentionAge, log.retentionSize) == (wanted.retentionAge, wanted.retentionSize)
            && (log.compaction == nil) == (wanted.compaction == nil)
            && partition.batchSizeMax == expected.messageBytesMax
            && syncing == SyncPolicy(expected.durability)
    }

    private func createOrders(in cluster: BrokerCluster, _ settings: [String: String] = [:])
        async throws
    {
        try await cluster.waitForVotes()
        _ = try await cluster.broker(1).createTopic("orders", partitionCount: 1, settings: settings)
        try await cluster.waitForReplicas(of: "orders", 3)
    }

    @Test("every setting reaches every replica, also one that was down", arguments: [false, true])
    func everySetting(asDefaults: Bool) async throws {
        #expect((Self.changed.keys + ["remote.storage.enable"]).sorted() == TopicSettings.names)
        try await withCluster(3) { cluster in
            try await createOrders(in: cluster)
            try await cluster.crash(3)
            try await eventually("server 2 takes the change") {
                let broker = try cluster.broker(2)
                if asDefaults {
                    try await TopicDefaultsAdmin(broker).configure(set: Self.changed, reset: [])
                    // The topic has kept its policy.
                    _ = try await broker.configureTopic(
                        "orders", set: [:], reset: ["cleanup.policy"])
                } else {
                    _ = try await broker.configureTopic("orders", set: Self.changed, reset: [])
                }
                return true
            }
            try await cluster.start(3)
            for broker in cluster.running {
                try await eventually("server \(broker.serverNumber) applies the settings") {
                    try await hasApplied(Self.changed, on: broker)
                }
            }
        }
    }

    @Test(
        "a leader that has missed a raise of retention deletes nothing", arguments: [false, true])
    func staleLeader(hasEarlierController: Bool) async throws {
        try await withCluster(3, changing: Self.checkOften) { cluster in
            if hasEarlierController { cluster.forgetCalls(of: .committed) }
            try await cluster.waitForVotes()
            let id = TopicID(high: 7, low: 7)
            let first = try cluster.broker(1)
            try await first.change(
                .topic(
                    .create(
                        id: id, name: "orders", partitions: [ReplicaSet(voters: [3])],
                        settings: [
                            TopicOverride(name: "replicas", value: "1"),
                            TopicOverride(name: "retention.ms", value: "1"),
                        ])))
            // Retention works while the controller is within reach.
            try await cluster.append(0..<1, to: "orders")
            let third = try cluster.broker(3)
            let partition = try third.partition("orders", 0)
            try await eventually("the record expires") { partition.logStartOffset == Offset(1) }

            cluster.cutOff(3)
            try await eventually("retention is raised") {
                _ = try await first.configureTopic("orders", set: ["retention.ms": "-1"], reset: [])
                return true
            }
            // Each record is expired by the stale settings, and meets several retention checks.
            for number in 1..<4 {
                _ = try await partition.append(BrokerFixture.batch(number..<(number + 1)))
                try await waitForRetentionCheck(on: third)
            }
            #expect(try await BrokerFixture.numbers(partition, from: 1) == [1, 2, 3])
        }
    }

    /// Returns after the next retention check of a server.
    private func waitForRetentionCheck(on broker: Broker) async throws {
        let due =
            broker.replicas.disk.clock.monotonic() + 2 * broker.settings.housekeepingMilliseconds
        try await eventually("retention was checked") {
            try await broker.replicas.inspect { $0.node.now.milliseconds } > due
        }
        // Expired records pass the control plane.
        try await broker.inspectControl { _ in }
        try await broker.replicas.request(.flush)
    }

    @Test("an unsupported stored setting suspends retention until it is reset")
    func unsupported() async throws {
        try await withCluster(3, changing: Self.expireAtOnce) { cluster in
            try await createOrders(in: cluster, ["max.message.bytes": "4096"])
            let first = try cluster.broker(1)
            let future = [TopicOverride(name: "a.future.setting", value: "1")]
            let id = try first.topic("orders").topicID
            try await first.change(.topic(.configure(id: id, set: future, reset: [])))
            try await cluster.append(0..<3, to: "orders")
            for broker in cluster.running {
                try await eventually("server \(broker.serverNumber) keeps the known setting") {
                    try await hasApplied(["max.message.bytes": "4096"], on: broker)
                }
                try await waitForRetentionCheck(on: broker)
                #expect(try broker.partition("orders", 0).logStartOffset == .zero)
            }
            #expect(
                await first.survey().health.problems.contains { $0.kind == .unsupportedSettings })

            _ = try await first.configureTopic("orders", set: [:], reset: ["a.future.setting"])
            for broker in cluster.running {
                try await eventually("retention resumes on server \(broker.serverNumber)") {
                    try broker.partition("orders", 0).logStartOffset == Offset(3)
                }
            }
        }
    }

    @Test("an upgraded cluster records its defaults once all servers agree")
    func adoption() async throws {
        try await withCluster(3, changing: Self.limitSize) { cluster in
            try await createOrders(in: cluster)
            let first = try cluster.broker(1)
            // The state in which earlier releases leave a cluster.
            try await first.change(.topic(.setDefaults([])))
            try await eventually("the defaults are recorded") {
                TopicDefaultsAdmin(first).areRecorded
            }
            for broker in cluster.running {
                try await eventually("server \(broker.serverNumber) applies them") {
                    try await hasApplied(["retention.bytes": "\(1 << 30)"], on: broker)
                }
            }
        }
    }
}
