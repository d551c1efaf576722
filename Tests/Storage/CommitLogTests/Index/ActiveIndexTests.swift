// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import CommitLog

@Suite("The index of an active segment")
struct ActiveIndexTests {
    private static let heldMax = 2 * IndexBuilder.keptCount

    /// Gives each frame an index entry.
    private static func dense(_ settings: inout LogSettings) {
        settings.indexInterval = 1
        settings.segmentSizeMax = 1 << 20
    }

    private func filled(_ count: Int) throws -> LogHarness {
        let harness = try LogHarness(Self.dense)
        try harness.append(0..<count)
        return harness
    }

    /// The offset of the frame at which a read of an offset begins.
    private func start(of offset: Int, in log: Log) throws -> Int {
        let snapshot = log.snapshot
        let wanted = Offset(Int64(offset))
        let segment = snapshot.segment(snapshot.segmentNumber(of: wanted))
        let position = try segment.location(of: wanted).position
        let frame = try FrameHeader.read(segment.store, at: position, of: segment.header)
        return Int(try #require(frame).baseOffset.rawValue)
    }

    private func isCached(_ offset: Int, in log: Log) throws -> Bool {
        try log.snapshot.readCached(from: Offset(Int64(offset)), bytesMax: 1, verifying: true)
            != nil
    }

    @Test("takes no memory while it is empty, and 3 KiB however full it is")
    func memory() throws {
        #expect(try filled(0).log.active.builder.index.capacity == 0)
        let index = try filled(1000).log.active.builder.index
        #expect(index.count == 1000)
        #expect(index.capacity * MemoryLayout<IndexEntry>.stride <= 3 << 10)
    }

    @Test("finds every frame, and the latest ones without its files")
    func lookups() throws {
        let harness = try filled(500)
        for offset in 0..<500 { #expect(try start(of: offset, in: harness.log) == offset) }
        for offset in (500 - IndexBuilder.keptCount)..<500 {
            #expect(try isCached(offset, in: harness.log))
        }
        #expect(try !isCached(0, in: harness.log))
    }

    @Test("keeps the entries at the high watermark while many later ones wait for their commit")
    func uncommitted() throws {
        let harness = try ReplicaHarness(Self.dense)
        try harness.lead(1, 0..<600)
        harness.log.commit(upTo: LogIndex(301))
        #expect(try isCached(299, in: harness.log))
        harness.log.commit(upTo: harness.log.lastIndex)
        #expect(harness.log.active.builder.index.capacity <= Self.heldMax)
    }

    @Test("is not loaded by a start")
    func restart() throws {
        let harness = try filled(500)
        try harness.log.close()
        let again = try LogHarness(disk: harness.disk, seed: 2, Self.dense)
        #expect(again.log.active.builder.index.heldCount == 1)
        for offset in 0..<500 { #expect(try start(of: offset, in: again.log) == offset) }
    }

    @Test("is rebuilt after a read has missed its files")
    func rebuild() throws {
        let harness = try filled(500)
        for path in try harness.files("index") { try harness.disk.remove(path) }
        let result = try harness.log.snapshot.read(from: Offset(20), bytesMax: 1, verifying: true)
        #expect(result.batches.nextOffset == Offset(21))
        try harness.log.rebuildIndex(of: try #require(result.damagedIndex))
        #expect(try start(of: 20, in: harness.log) == 20)
        #expect(harness.log.active.builder.index.capacity <= Self.heldMax)
    }

    @Test("fails neither appends nor reads while its files cannot be opened")
    func shortage() throws {
        let harness = try filled(500)
        harness.disk.faults.open = .always
        try harness.append(500..<800)
        #expect(try start(of: 500, in: harness.log) == 500)
        #expect(try harness.numbers(from: 20) == Array(20..<800))
        harness.disk.faults.open = .never
        try harness.append(800..<900)
        #expect(harness.log.active.builder.index.capacity <= Self.heldMax)
    }

    @Test(
        "agrees with a list of records after commits, truncations, damage and power cuts",
        arguments: 0..<8 as Range<UInt64>)
    func model(number: UInt64) throws {
        var random = TestSeed.generator(number)
        func configure(_ settings: inout LogSettings) {
            settings.indexInterval = 1
            settings.segmentSizeMax = 100_000
        }
        var harness = try ReplicaHarness(configure)
        // The number of each entry's record, which is also its timestamp; `nil` for a no-op.
        var entries: [Int?] = []
        var nextNumber = 0
        // A power cut may leave frames without index entries.
        var isDense = true
        for term in 1...25 as ClosedRange<UInt64> {
            let numbers = nextNumber..<(nextNumber + Int.random(in: 1...200, using: &random))
            try harness.lead(term, numbers, size: Int.random(in: 20...60, using: &random))
            entries += [nil] + numbers.map(Optional.some)
            nextNumber = numbers.upperBound
            let committed = Int(harness.log.commitIndex.rawValue)
            let some = Int.random(in: committed...entries.count, using: &random)
            switch Int.random(in: 0..<6, using: &random) {
            case 0:
                try harness.log.truncate(after: LogIndex(UInt64(some)))
                entries.removeLast(entries.count - some)
            case 1:
                try harness.log.sync()
                harness.disk.crash()
                harness = try harness.reopened(
                    seed: term + 1, committedHint: harness.log.commitIndex, configure)
                isDense = false
            case 2:
                let path =
                    LogHarness.directory + "/"
                    + SegmentName.index(harness.log.active.baseOffset)
                guard let size = harness.disk.contents(path)?.count, size > 0 else { break }
                harness.disk.flipBit(path, at: Int.random(in: 0..<size, using: &random))
            case 3: harness.log.commit(upTo: LogIndex(UInt64(some)))
            default:
                harness.log.commit(upTo: harness.log.lastIndex)
                #expect(harness.log.active.builder.index.capacity <= Self.heldMax)
            }
            try compare(harness.log, with: entries, isDense: isDense, using: &random)
        }
    }

    /// Looks up some committed records by offset, time and index.
    private func compare(
        _ log: Log, with entries: [Int?], isDense: Bool, using random: inout SplitMix64
    ) throws {
        let records = entries.prefix(Int(log.commitIndex.rawValue)).enumerated()
            .compactMap { place, number in number.map { (index: place + 1, number: $0) } }
        for _ in 0..<min(8, records.count) {
            let offset = Int.random(in: records.indices, using: &random)
            let wanted = Offset(Int64(offset))
            let result = try log.snapshot.read(from: wanted, bytesMax: 1, verifying: true)
            #expect(result.batches.nextOffset == wanted.advanced(by: 1))
            let time = Timestamp(milliseconds: Int64(records[offset].number))
            let found = try log.snapshot.firstRecord(atOrAfter: time, inflatedSizeMax: 1 << 20)
            #expect(found?.offset == wanted)
            let entry = try log.entryReader().find(LogIndex(UInt64(records[offset].index)))
            #expect(entry?.frame.maxTimestamp == time)
            if let damaged = result.damagedIndex { try log.rebuildIndex(of: damaged) }
            if isDense { #expect(try start(of: offset, in: log) == offset) }
        }
    }
}
