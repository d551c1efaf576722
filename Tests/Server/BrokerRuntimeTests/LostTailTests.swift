// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import ClusterCore
import CommitLog
import Disk
import Faults
import Records
import Replication
import SimulatedDisk
import Testing

/// Stores that lose their tail between two starts of a server, while the page cache survives.
@Suite("A store that was cut short")
struct LostTailTests {
    private static let store = "00000000000000000000.store"

    /// Returns a disk as a kill leaves it, with thirty records of 300 bytes that the journal states
    /// to be durable.
    private func killed() async throws -> (
        disk: SimulatedFileSystem, store: String, journal: HardStateRecord
    ) {
        let disk = SimulatedFileSystem()
        let broker = try BrokerFixture.open(disk)
        let topic = try await broker.createTopic("logs", partitionCount: 1, settings: [:])
        let partition = try broker.partition("logs", 0)
        for number in 0..<30 {
            _ = try await partition.append(BrokerFixture.batch(number..<(number + 1), size: 300))
        }
        let group = RaftGroupID(high: topic.topicID.high, low: topic.topicID.low, partition: 0)
        let record = try await vouched(disk, group) { $0.end == Offset(30) }
        let copy = disk.copy(seed: 2)
        await broker.close()
        return (copy, "/data/partitions/\(topic.topicID.text)-0/\(Self.store)", record)
    }

    /// Cuts bytes from the last frames of a store, and the spare room behind them.
    private func cut(_ count: Int, from store: String, on disk: SimulatedFileSystem) {
        disk.mutate(store) { bytes in
            while bytes.last == 0 { bytes.removeLast() }
            bytes.removeLast(count)
        }
    }

    /// Waits until the journal states a sufficient durable extent for a log.
    private func vouched(
        _ disk: SimulatedFileSystem, _ group: RaftGroupID, _ isEnough: (DurableExtent) -> Bool
    ) async throws -> HardStateRecord {
        while true {
            let records = try HardStateJournal.records(in: "/data", on: disk)
            if let record = records.first(where: { $0.group == group }), isEnough(record.durable) {
                return record
            }
            // The journal is updated once a second; meanwhile, leave the processor to other tests.
            try await Task.sleep(for: .milliseconds(20))
        }
    }

    @Test("has lost acknowledged records, which are named, and takes no others in their place")
    func partition() async throws {
        let (disk, store, _) = try await killed()
        cut(5000, from: store, on: disk)
        let broker = try BrokerFixture.open(disk)
        let partition = try broker.partition("logs", 0)
        var lost = 0..<Int64(0)
        do {
            _ = try await BrokerFixture.numbers(partition)
        } catch let fault as Fault {
            #expect(fault.code == .dataLoss)
            lost = try #require(fault.validOffsets)
        }
        #expect(lost.lowerBound > 10 && lost.upperBound == 30)
        let kept = try await partition.read(from: .zero, bytesMax: 1 << 20)
        #expect(kept.nextOffset == Offset(lost.lowerBound))
        do {
            _ = try await partition.append(BrokerFixture.batch(30..<31))
            Issue.record("a record took the place of a lost one")
        } catch {
            #expect(error.code == .partitionReadOnly)
            #expect(error.message.contains("offsets \(lost) lost"))
        }
        await broker.close()
    }

    @Test("goes on behind the lost records once they are given up")
    func repair() async throws {
        let (disk, store, journal) = try await killed()
        cut(5000, from: store, on: disk)
        let folder = String(store.dropLast(Self.store.count + 1))
        let found = try LogVerifier.verify(directory: folder, on: disk, vouched: journal.durable)
        #expect(!found.isSound)
        _ = try LogRepair.repair(directory: folder, on: disk, vouched: journal.durable)
        let broker = try BrokerFixture.open(disk)
        let appended = try await broker.partition("logs", 0).append(BrokerFixture.batch(30..<31))
        #expect(appended.baseOffset == Offset(30))
        await broker.close()
    }

    @Test("is missed when all of it is gone")
    func wholeStore() async throws {
        let (disk, store, _) = try await killed()
        let folder = String(store.dropLast(Self.store.count + 1))
        for name in try disk.list(folder) { try disk.remove(folder + "/" + name) }
        let broker = try BrokerFixture.open(disk)
        await #expect(throws: Fault.self) {
            try await broker.partition("logs", 0).append(BrokerFixture.batch(30..<31))
        }
        #expect(try disk.list(folder).isEmpty)
        await broker.close()
    }

    @Test("keeps the server from starting if the journal is lost as well")
    func withoutJournal() async throws {
        let (disk, store, _) = try await killed()
        cut(5000, from: store, on: disk)
        try disk.remove("/data/" + HardStateJournal.name)
        let fault = #expect(throws: Fault.self) { try BrokerFixture.open(disk) }
        #expect(fault?.code == .dataLoss && fault?.message.contains("/data/hardstate") == true)
    }

    @Test("keeps the server from starting if it says what topics there are")
    func metadata() async throws {
        let (disk, _, _) = try await killed()
        cut(10, from: "/data/meta/" + Self.store, on: disk)
        do {
            await (try BrokerFixture.open(disk)).close()
            Issue.record("topics were lost without a word")
        } catch let fault as Fault {
            #expect(fault.code == .partitionReadOnly)
        }
    }

    @Test("keeps the groups from being served if it holds their offsets")
    func groups() async throws {
        let disk = try GroupFixture.disk(seed: 2)
        let broker = try await GroupFixture.open(disk)
        let topic = try await broker.createTopic("logs", partitionCount: 1, settings: [:])
        for offset in 0..<Int64(20) {
            _ = await GroupFixture.commit(broker, "readers", topic, [0: offset])
        }
        _ = try await vouched(disk, .consumerGroups) { $0.end >= Offset(20) }
        let copy = disk.copy(seed: 3)
        await broker.close()
        cut(300, from: "/data/groups/" + Self.store, on: copy)
        let again = try BrokerFixture.open(copy)
        await #expect(throws: Fault.self) { try await again.groups.describeGroup("readers") }
        await again.close()
    }
}
