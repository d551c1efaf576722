// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import ClusterCore
import Disk
import Faults
import GroupCore
import Records
import SimulatedDisk
import TestSupport
import Testing

@Suite("A broker on a full disk", .timeLimit(.minutes(10)))
struct FullDiskTests {
    private static let reserveBytes: UInt64 = 1 << 20
    private let disk: SimulatedFileSystem

    /// A disk with five records, the offset of a group, and no file `reserve`.
    init() async throws {
        disk = try GroupFixture.disk(seed: 1)
        let broker = try await open()
        let topic = try await broker.createTopic("logs", partitionCount: 1, settings: [:])
        _ = try await broker.partition("logs", 0).append(BrokerFixture.batch(0..<5))
        #expect(await GroupFixture.commit(broker, "readers", topic, [0: 1]) == [nil])
        await broker.close()
        try disk.remove("/data/reserve")
    }

    private func open(free: UInt64? = nil) async throws -> Broker {
        if let free { disk.faults.capacity = disk.usedSpace + free }
        return try await GroupFixture.open(disk) { $0.diskReserveBytes = Self.reserveBytes }
    }

    @Test("lets groups join and commit, and topics shrink, but creates no topic")
    func consumeAndDelete() async throws {
        let broker = try await open(free: Self.reserveBytes)
        let topic = try #require(broker.topics.first)
        // A full disk refuses the batches that wait for the log's first leader.
        try await eventually("a commit") {
            await GroupFixture.commit(broker, "readers", topic, [0: 3]) == [nil]
        }
        let member = try await GroupFixture.join(broker, "others")
        #expect(await GroupFixture.commit(broker, "others", topic, [0: 5], as: member) == [nil])
        let fault = await #expect(throws: Fault.self) {
            try await broker.createTopic("more", partitionCount: 1, settings: [:])
        }
        #expect(fault?.code == .diskFull)
        _ = try await broker.configureTopic("logs", set: ["retention.ms": "60000"], reset: [])
        try await broker.deleteTopic("logs")
        await broker.close()
    }

    @Test("starts without a free byte and serves reads, and keeps groups from the last space")
    func noFreeByte() async throws {
        let broker = try await open(free: 0)
        let topic = try #require(broker.topics.first)
        let partition = try broker.partition("logs", 0)
        try await partition.waitForLeadership()
        #expect(try await BrokerFixture.numbers(partition) == Array(0..<5))
        #expect(await GroupFixture.commit(broker, "readers", topic, [0: 3]) != [nil])
        #expect(await GroupFixture.committed(broker, "readers", "logs", 1) == [1])
        disk.faults.capacity = 1 << 44
        try await eventually("a commit") {
            await GroupFixture.commit(broker, "readers", topic, [0: 3]) == [nil]
        }
        #expect(try disk.status(of: "/data/reserve.start")?.size == Self.reserveBytes)
        await broker.close()
    }
}
