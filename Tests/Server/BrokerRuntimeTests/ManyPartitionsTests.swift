// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import ClusterCore
import CommitLog
import Disk
import HostCore
import Records
import Replication
import SimulatedDisk
import Testing

/// The disk calls that many partitions cost when a server starts and stops.
@Suite("Many partitions")
struct ManyPartitionsTests {
    private static let count = 40

    /// Counts calls to the disk.
    private struct Calls {
        var syncs = 0
        var renames = 0

        /// Starts to count.
        static func begin(_ disk: SimulatedFileSystem) -> Calls {
            disk.traceLast(100_000)
            return Calls(disk)
        }

        private init(_ disk: SimulatedFileSystem) {
            for line in disk.trace {
                if line.hasPrefix("sync") { syncs += 1 }
                if line.hasPrefix("rename") { renames += 1 }
            }
        }

        /// Returns the calls since the last count, and starts the next count.
        mutating func next(_ disk: SimulatedFileSystem) -> (syncs: Int, renames: Int) {
            let now = Calls(disk)
            defer { self = now }
            return (now.syncs - syncs, now.renames - renames)
        }
    }

    /// Returns a disk as a kill leaves it, with a record in each partition.
    private func killed(isVouched: Bool, walBytes: Int = 0) async throws -> SimulatedFileSystem {
        let disk = SimulatedFileSystem()
        let broker = try BrokerFixture.open(disk) { $0.walBytes = walBytes }
        _ = try await broker.createTopic("logs", partitionCount: Self.count, settings: [:])
        for number in 0..<Self.count {
            _ = try await broker.partition("logs", number).append(BrokerFixture.batch(0..<1))
        }
        while isVouched {
            let records = try HardStateJournal.records(in: "/data", on: disk)
            let logs = records.filter { $0.group != .metadata }
            if logs.count(where: { $0.durable.end == Offset(1) }) == Self.count { break }
            // The journal is updated once a second; meanwhile, leave the processor to other tests.
            try await Task.sleep(for: .milliseconds(20))
        }
        let copy = disk.copy(seed: 2)
        await broker.close()
        return copy
    }

    /// Checks the records, and waits until all partitions are led.
    private func check(_ broker: Broker) async throws {
        for number in 0..<Self.count {
            let partition = try broker.partition("logs", number)
            #expect(try await BrokerFixture.numbers(partition) == [0])
            while !partition.isLeading { try await Task.sleep(for: .milliseconds(5)) }
        }
    }

    @Test("start after a kill with one sync each, and end with none")
    func vouched() async throws {
        let disk = try await killed(isVouched: true)
        var calls = Calls.begin(disk)
        let broker = try BrokerFixture.open(disk) { $0.walBytes = 0 }
        try await check(broker)
        let start = calls.next(disk)
        #expect(start.syncs < Self.count + 30)
        #expect(start.renames < 10)
        await broker.close()
        let end = calls.next(disk)
        #expect(end.syncs < 20)
        #expect(end.renames < 10)
        disk.crash()
        let again = try BrokerFixture.open(disk)
        try await check(again)
        await again.close()
    }

    @Test("start after a kill with one new file each if nothing vouches for them")
    func unvouched() async throws {
        let disk = try await killed(isVouched: false)
        try disk.remove("/data/" + HardStateJournal.name)
        _ = try StoreCheck("/data", on: disk).repair(newID: StoreID(rawValue: 1))
        var calls = Calls.begin(disk)
        let broker = try BrokerFixture.open(disk) { $0.walBytes = 0 }
        try await check(broker)
        let start = calls.next(disk)
        #expect(start.syncs < 3 * Self.count + 30)
        #expect(start.renames < Self.count + 10)
        await broker.close()
    }

    @Test("start with two more syncs each for a write-ahead log, and end with at most one")
    func replayed() async throws {
        let size = 4 << 20
        let disk = try await killed(isVouched: true, walBytes: size)
        var calls = Calls.begin(disk)
        let broker = try BrokerFixture.open(disk) { $0.walBytes = size }
        try await check(broker)
        await broker.close()
        // The log's own files take about 40 syncs, before or after the partitions are led.
        let both = calls.next(disk)
        #expect(both.syncs < 4 * Self.count + 30 + 20 + 40)
        #expect(both.renames < 20)
        #expect(try disk.status(of: "/data/wal") == nil)
    }

    @Test("are made with four syncs each and no renames")
    func creation() async throws {
        let disk = SimulatedFileSystem()
        // The files of a write-ahead log would be made meanwhile.
        let broker = try BrokerFixture.open(disk) { $0.walBytes = 0 }
        var calls = Calls.begin(disk)
        _ = try await broker.createTopic("logs", partitionCount: Self.count, settings: [:])
        let made = calls.next(disk)
        #expect(made.syncs < 5 * Self.count)
        #expect(made.renames < 5)
        await broker.close()
    }
}
