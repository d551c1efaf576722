// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import ClusterCore
import Disk
import Faults
import SimulatedDisk
import TestSupport
import Testing

@Suite("An unused store")
struct UnusedStoreTests {
    /// A disk on which a server has run alone.
    private func disk(seed: UInt64 = 0, topic: String = "default") async throws
        -> SimulatedFileSystem
    {
        let disk = SimulatedFileSystem(seed: seed)
        let broker = try BrokerFixture.open(disk)
        _ = try await broker.createTopic(topic, partitionCount: 2, settings: [:])
        await broker.close()
        return disk
    }

    @Test("is recognized without a change of the disk; another topic or damage counts as use")
    func inspection() async throws {
        let disk = try await disk()
        let store = try ServerStore("/data", on: disk)
        let calls = disk.mutatingCalls
        #expect(store.isUnused(bookTopic: "default"))
        #expect(!store.isUnused(bookTopic: "other"))
        #expect(disk.mutatingCalls == calls)
        try disk.open("/data/meta/00000000000000000000.store", .readWrite).truncate(to: 100)
        #expect(!store.isUnused(bookTopic: "default"))
    }

    @Test(
        "is judged by the records in the write-ahead log of a killed server",
        arguments: [false, true])
    func writeAheadLog(hasRecord: Bool) async throws {
        func start() async throws -> (SimulatedFileSystem, Broker, ContinuousClock.Instant) {
            let disk = SimulatedFileSystem()
            let broker = try BrokerFixture.open(disk) { $0.walBytes = 4 << 20 }
            _ = try await broker.createTopic("default", partitionCount: 4, settings: [:])
            return (disk, broker, .now + .seconds(5))
        }
        var (live, broker, nextAttempt) = try await start()
        try await eventually("there is a write-ahead log") {
            if try live.status(of: "/data/wal/manifest") != nil { return true }
            guard .now > nextAttempt else { return false }
            // The log begins if the elections are close together, which a busy machine can prevent.
            await broker.close()
            (live, broker, nextAttempt) = try await start()
            return false
        }
        if hasRecord {
            _ = try await broker.partition("default", 3).append(BrokerFixture.batch(0..<1))
        }
        let disk = live.copy(seed: 1)
        await broker.close()
        let store = try ServerStore("/data", on: disk)
        #expect(store.isUnused(bookTopic: "default") == !hasRecord)
        try store.reset()
        #expect(try disk.status(of: "/data/wal") == nil)
    }

    @Test("is whole or new after a power cut at any step of its reset")
    func powerCuts() async throws {
        for step in 1...200 {
            let disk = try await disk(seed: UInt64(step))
            let id: StoreID
            do {
                let store = try ServerStore("/data", on: disk)
                try store.found()
                id = store.id
                disk.crashAfter(calls: step)
                // It fails at the step, unless it has fewer.
                try? store.reset()
            }
            let isComplete = !disk.isStopped
            disk.crashAfter(calls: nil)
            disk.crash()
            let store = try ServerStore("/data", on: disk)
            #expect(store.id == id)
            #expect(store.isUnused(bookTopic: "default"))
            let isWhole = store.membership != nil
            #expect(try disk.list("/data/partitions").count == (isWhole ? 2 : 0), "step \(step)")
            #expect(try disk.list("/data/meta").isEmpty != isWhole, "step \(step)")
            #expect(try (disk.status(of: "/data/hardstate") != nil) == isWhole, "step \(step)")
            guard isComplete else { continue }
            #expect(!isWhole && step > 10)
            return
        }
        Issue.record("the reset does not end")
    }
}
