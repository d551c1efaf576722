// SPDX-License-Identifier: Apache-2.0

import CommitLog
import Disk
import Records
import Replication
import SimulatedDisk
import Testing

@testable import PartitionRuntime

@Suite("Reads that consumers share")
final class SharedReadsTests {
    /// Each batch has one record, and each read returns one batch.
    private static let size = SharedReads.sizeMin
    /// The memory of a read, with its room for frame headers.
    private static let claim = size + (8 << 10)
    /// Four reads can be kept.
    private let budget = MemoryBudget(limit: 8 * 4 * claim)
    private let reads: SharedReads
    private let snapshot: LogSnapshot
    private var storeReadCount = 0

    init() throws {
        reads = SharedReads(in: budget)
        let disk = SimulatedFileSystem(modelsPowerCuts: false)
        try disk.createDirectory("/log")
        var settings = LogSettings()
        settings.commitRule = .whenWritten
        let now = Timestamp(milliseconds: 1000)
        let log = try Log(
            directory: "/log", group: 1, on: disk, settings: settings, now: now, seed: 1)
        for number in 0..<12 {
            let batch = Samples.batch(number..<(number + 1), size: Self.size - 1000)
            #expect(log.append([batch], now: now).failure == nil)
        }
        snapshot = log.snapshot
    }

    /// Reads the batch at an offset as a reader, in a reservation of its own.
    @discardableResult
    private func read(_ number: Int64, by reader: UInt64, size: Int = size, partition: Int = 0)
        throws -> FetchedBatches
    {
        let offset = Offset(number)
        let found = try reads.reader(reader).read(
            from: offset, bytesMax: size, in: TestServer.group(partition), of: snapshot
        ) {
            storeReadCount += 1
            return try snapshot.read(
                from: offset, bytesMax: size, verifying: true,
                into: Reservation(in: budget).claiming(BatchMemory.heap)
            ).batches
        }
        let batches = try #require(found)
        #expect(batches.slices.first.map { batches.header($0).baseOffset } == offset)
        return batches
    }

    @Test("keep nothing for a single reader, or for one of another partition")
    func single() throws {
        try read(0, by: 2, partition: 1)
        for number: Int64 in [0, 1, 2, 1] {
            try read(number, by: 1)
            #expect(budget.used == 0)
        }
        #expect(storeReadCount == 5)
    }

    @Test("are read once, count once, and are freed when the last reader has sent them")
    func shared() throws {
        for reader: UInt64 in 1...3 { try read(0, by: reader) }
        storeReadCount = 0
        try read(1, by: 1)
        #expect(budget.used == Self.claim)
        withExtendedLifetime([try read(1, by: 2), try read(1, by: 3)]) {
            #expect(budget.used == Self.claim)
        }
        #expect(budget.used == 0 && storeReadCount == 1)
    }

    @Test("are not kept for a reader that is far behind")
    func farBehind() throws {
        try read(0, by: 2)
        try read(5, by: 1)
        #expect(budget.used == 0)
        try read(4, by: 1)
        #expect(budget.used == Self.claim)
    }

    @Test("take at most an eighth of the budget, for the latest ones")
    func bounded() throws {
        for partition in 0..<6 {
            try read(0, by: 2, partition: partition)
            try read(1, by: 1, partition: partition)
        }
        #expect(budget.used == 4 * Self.claim)
        storeReadCount = 0
        for partition in 2..<6 { try read(1, by: 2, partition: partition) }
        #expect(storeReadCount == 0)
    }

    @Test("give way while responses lack memory")
    func shortage() throws {
        try read(0, by: 2)
        try read(1, by: 1)
        let others = budget.limit / 2 - 2 * Self.claim
        budget.take(others)
        try read(2, by: 1)
        #expect(budget.used == others)
    }

    @Test("do not let a small response hold a much larger read")
    func oversized() throws {
        let large = SharedReads(in: MemoryBudget(limit: 1 << 30))
        let group = TestServer.group(0)
        let all = try snapshot.read(from: .zero, bytesMax: .max / 2, verifying: true).batches
        large.advance(2, to: .zero, in: group, keeping: nil)
        large.advance(
            1, to: all.nextOffset, in: group, keeping: SharedBatches(all, readFrom: snapshot))
        #expect(large.find(from: .zero, bytesMax: Self.size, in: group, of: snapshot) == nil)
        #expect(large.find(from: .zero, bytesMax: 4 * Self.size, in: group, of: snapshot) != nil)
    }

    @Test("are freed when their reader does not come, which is then forgotten")
    func trimmed() throws {
        try read(0, by: 2)
        try read(1, by: 1)
        reads.trim(olderThan: .max)
        #expect(budget.used == Self.claim)
        reads.trim(olderThan: 0)
        try read(2, by: 1)
        #expect(budget.used == 0)
    }
}
