// SPDX-License-Identifier: Apache-2.0

import ClusterCore
import CommitLog
import Disk
import Faults
import Records
import Replication
import SimulatedDisk
import Synchronization
import TestSupport
import Testing
import Threading

@testable import BrokerRuntime
@testable import PartitionRuntime

@Suite("Servers with several log shards", .timeLimit(.minutes(10)))
struct ShardTests {
    private static let count = 10

    /// Gives each start of a server the next one of 1, 2 and 5 shards.
    private final class Counts: Sendable {
        private let starts = Atomic(0)

        func change(_ settings: inout BrokerSettings) {
            settings.shardCount = [5, 2, 1, 2][starts.add(1, ordering: .relaxed).oldValue % 4]
        }
    }

    private func create(in cluster: BrokerCluster, _ settings: [String: String] = [:]) async throws
    {
        try await cluster.waitForVotes()
        _ = try await cluster.broker(1).createTopic(
            "logs", partitionCount: Self.count, settings: settings)
        try await cluster.waitForReplicas(of: "logs", 3)
    }

    private func append(_ numbers: Range<Int>, in cluster: BrokerCluster) async throws {
        for partition in 0..<Self.count { try await cluster.append(numbers, to: "logs", partition) }
    }

    @Test("share one write-ahead log, which another count replays", arguments: [(5, 2), (2, 1)])
    func replay(before: Int, after: Int) async throws {
        let disk = SimulatedFileSystem()
        let broker = try BrokerFixture.open(disk) {
            ($0.shardCount, $0.walBytes) = (before, 4 << 20)
        }
        _ = try await broker.createTopic("logs", partitionCount: Self.count, settings: [:])
        var written = 0
        try await eventually("the write-ahead log is in use") {
            await withThrowingTaskGroup { [written] group in
                for number in 0..<Self.count {
                    group.addTask {
                        try await broker.partition("logs", number)
                            .append(BrokerFixture.batch(written..<(written + 1)))
                    }
                }
            }
            written += 1
            return broker.replicas.disk.walStats.recordedBytes > 0
        }
        let copy = disk.copy(seed: 2)
        await broker.close()
        #expect(try disk.status(of: "/data/wal") == nil)
        copy.crash()
        let reopened = try BrokerFixture.open(copy) { $0.shardCount = after }
        for number in 0..<Self.count {
            let partition = try reopened.partition("logs", number)
            try await partition.waitForLeadership()
            #expect(try await BrokerFixture.numbers(partition) == Array(0..<written))
        }
        await reopened.close()
    }

    @Test("remove the write-ahead log when they stop right after a deletion")
    func cleanStop() async throws {
        let disk = SimulatedFileSystem()
        let broker = try BrokerFixture.open(disk) { ($0.shardCount, $0.walBytes) = (5, 4 << 20) }
        _ = try await broker.createTopic("logs", partitionCount: 40, settings: [:])
        try await eventually("the write-ahead log is in use") {
            for number in 0..<40 {
                _ = try await broker.partition("logs", number).append(BrokerFixture.batch(0..<1))
            }
            return broker.replicas.disk.walStats.usedBytes > 0
        }
        try await broker.deleteTopic("logs")
        await broker.close()
        #expect(try disk.status(of: "/data/wal") == nil)
    }

    @Test("keep all records while they crash and change their counts, and delete a topic")
    func crashes() async throws {
        try await withCluster(3, changing: Counts().change) { cluster in
            try await create(in: cluster)
            for server in 1...3 as ClosedRange<UInt32> {
                try await cluster.crash(server)
                try await append((Int(server) - 1)..<Int(server), in: cluster)
                try await cluster.start(server)
            }
            for broker in cluster.running {
                for number in 0..<Self.count {
                    try await eventually("\(broker.nodeID) has partition \(number)") {
                        try await Set(BrokerFixture.numbers(broker.partition("logs", number)))
                            == [0, 1, 2]
                    }
                }
            }
            try await cluster.broker(2).deleteTopic("logs")
            for disk in cluster.disks {
                try await eventually("the folders are removed") {
                    try disk.list("/data/partitions").count == GroupsTopic.partitionCount
                }
            }
        }
    }

    @Test("apply retention in all of them")
    func retention() async throws {
        try await withCluster(3) {
            ($0.shardCount, $0.housekeepingMilliseconds) = (5, 50)
        } _: { cluster in
            try await create(in: cluster, ["retention.ms": "1"])
            try await append(0..<1, in: cluster)
            for number in 0..<Self.count {
                try await eventually("the record of partition \(number) expires") {
                    try cluster.broker(3).partition("logs", number).logStartOffset > .zero
                }
            }
        }
    }

    @Test("lose the leadership of quiet partitions when one hangs")
    func hang() async throws {
        try await withCluster(3) {
            $0.shardCount = 2
        } _: { cluster in
            try await create(in: cluster)
            try await append(0..<1, in: cluster)
            let leader = try await cluster.leader(of: "logs")
            let partition = try cluster.broker(leader).partition("logs", 0)
            for broker in cluster.running {
                try await eventually("\(broker.nodeID) is quiet") {
                    try await broker.inspect(partition.group) { $0.isQuiet } == true
                }
            }
            let gate = BlockingQueue<Void>()
            defer { gate.close() }
            partition.shard.submit(.inspect { _ in _ = gate.takeOne() })
            try await eventually("another server leads") {
                try cluster.running.contains {
                    try $0.serverNumber != leader && $0.partition("logs", 0).isLeading
                }
            }
        }
    }

    @Test("are refused beyond the limit", arguments: [0, 9])
    func limit(count: Int) {
        let fault = #expect(throws: Fault.self) {
            try BrokerFixture.open(SimulatedFileSystem()) { $0.shardCount = count }
        }
        #expect(fault?.code == .invalidArgument)
    }
}
