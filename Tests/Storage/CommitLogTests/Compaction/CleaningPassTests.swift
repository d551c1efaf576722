// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("A pass of compaction")
struct CleaningPassTests {
    @Test("keeps the last record of each key as it was", arguments: CompressionCodec.allCases)
    func lastRecords(codec: CompressionCodec) throws {
        let harness = try CompactionHarness()
        try harness.append(["once=1", "=keyless", "k0=0", "gone=1"], codec: codec)
        try harness.fill(40, codec: codec)
        try harness.append(["gone="], codec: codec)
        #expect(try harness.clean() == 1)
        #expect(harness.latest.count == 10)
        for _ in 0..<2 {
            #expect(try harness.records() == harness.latest)
            #expect(harness.log.cleanOffset == harness.log.nextOffset)
            let batches = try CompactionHarness.batches(of: harness.log.snapshot)
            #expect(batches.allSatisfy { $0.header.attributes.codec == codec })
            try harness.reopen()
        }
        let report = try LogVerifier.verify(directory: LogHarness.directory, on: harness.disk)
        #expect(report.isSound && report.strayNames.isEmpty && report.recordCount == 10)
    }

    @Test("leaves each removed offset readable, and its term and time known")
    func removedOffsets() throws {
        let harness = try CompactionHarness()
        try harness.append(["first=1"])
        try harness.fill(10)
        harness.log.beginTerm(Term(4))
        try harness.fill(10)
        harness.log.beginTerm(Term(5))
        try harness.fill(10)
        try harness.clean()
        let (snapshot, kept) = (harness.log.snapshot, harness.latest)
        for offset in (0..<91).map({ Offset(Int64($0)) }) {
            let wanted = kept.filter { $0.offset >= offset }
            let found = try CompactionHarness.batches(of: snapshot, from: offset).flatMap(\.records)
            #expect(found.filter { $0.offset >= offset } == wanted)
            #expect(
                try snapshot.term(at: offset)
                    == Term(offset.rawValue < 31 ? 1 : offset.rawValue < 61 ? 4 : 5))
            let time = harness.history[Int(offset.rawValue)].timestamp
            #expect(
                try snapshot.firstRecord(atOrAfter: time, inflatedSizeMax: 1 << 20)?.offset
                    == wanted.first?.offset)
        }
        #expect(try snapshot.endOffset(ofTerm: Term(4)) == (Term(4), Offset(61)))
    }

    @Test("merges small segments, and leaves alone those that need no change")
    func merging() throws {
        let harness = try CompactionHarness()
        for round in 0..<3 {
            try harness.append(["round\(round)=1"])
            try harness.fill(20)
            try harness.clean()
        }
        for key in ["x", "y"] {
            try harness.append(["\(key)=1"])
            try harness.clean()
        }
        #expect(harness.log.segmentCount <= 5)
        let first = harness.log.closed[0].header.salt
        try harness.append(["z=1"])
        try harness.clean()
        #expect(harness.log.closed[0].header.salt == first)
        #expect(try harness.records() == harness.latest)
        #expect(try harness.stores().count == harness.log.segmentCount)
    }

    @Test("ends inside of a batch when the table is full, and the next ones go on")
    func fullTable() throws {
        let harness = try CompactionHarness()
        harness.limits.memory = 100
        for round in 0..<3 { try harness.append((0..<11).map { "k\($0)=\(round)" }) }
        try harness.seal()
        try harness.run(try #require(harness.begin()))
        #expect(harness.log.cleanOffset == Offset(4))
        #expect(try harness.records() == harness.history)
        #expect(try harness.clean() == 8)
        #expect(try harness.records() == harness.latest)
    }

    @Test("keeps its table within the memory, and knows each key in it")
    func tableSize() {
        var map = OffsetMap(keysMax: 100_000_000, memory: 200_000, hasher: SipHash(key: (1, 2)))
        func insert(_ number: Int64) -> Bool {
            withUnsafeBytes(of: number) { map.insert($0, at: Offset(number + (1 << 40))) }
        }
        #expect((0..<20_000).prefix(while: insert).count == 9000)
        #expect(map.size == 200_000)
        for number in 0..<20_000 as Range<Int64> {
            let found = withUnsafeBytes(of: number) { key in
                [-1, 0].map { map.supersedes(key, at: Offset(number + $0 + (1 << 40))) }
            }
            #expect(found == [number < 9000, false])
        }
    }

    @Test("waits for the dirty ratio, the lags and the policy")
    func scheduling() throws {
        let harness = try CompactionHarness { $0.compaction?.dirtyRatioMin = 0.5 }
        for number in 0..<30 { try harness.append(["k\(number)=1"]) }
        #expect(try harness.clean() == 1)
        try harness.append(["k0=2"])
        #expect(try harness.clean() == 0)
        harness.log.settings.compaction?.lagMax = 5000
        harness.now = Timestamp(milliseconds: 1_005_000)
        #expect(harness.log.cleaningNeed(now: harness.now) == .overdue(by: 0))
        harness.log.settings.compaction?.lagMin = 5000
        #expect(harness.log.cleaningNeed(now: harness.now) == nil)
        harness.now = Timestamp(milliseconds: 1_005_030)
        #expect(harness.log.cleaningNeed(now: harness.now) == .overdue(by: 30))
        harness.log.settings.compaction = nil
        #expect(harness.log.cleaningNeed(now: harness.now) == nil)
    }

    @Test(
        "lets neither an unsynced nor an uncommitted value displace a synced one",
        arguments: [true, false])
    func unsynced(commits: Bool) throws {
        let harness = try CompactionHarness()
        try harness.append(["key=synced"])
        try harness.seal()
        try harness.append(["key=later"], commits: commits)
        try commits ? harness.log.roll(now: harness.now) : harness.seal()
        try harness.run(try #require(harness.begin()))
        #expect(try harness.records().first == harness.history[0])
    }

    @Test("keeps the sequence numbers of a producer whose records are all superseded")
    func producers() throws {
        let harness = try CompactionHarness()
        for number in 0..<8 as Range<Int32> {
            try harness.append(["a=\(number)", "b=\(number)"], producer: (7, 2 * number))
        }
        try harness.append(["a=last", "b=last"])
        try harness.clean()
        #expect(try CompactionHarness.batches(of: harness.log.snapshot).count == 1)
        // Like a new replica, the log has only its frames to go by.
        try harness.disk.remove(LogHarness.directory + "/producers")
        try harness.reopen()
        #expect(try harness.append(["a=3", "b=3"], producer: (7, 6)) == .duplicate(Offset(6)))
        #expect(try harness.append(["a=8"], producer: (7, 16)) == .appended(Offset(18)))
    }

    @Test("does not bring back an old sequence number of an expired producer")
    func expiredProducer() throws {
        let harness = try CompactionHarness()
        try harness.append(["kept=1"], producer: (7, 0))
        try harness.append(["a=1"], producer: (7, 1))
        try harness.append(["a=2"], producer: (8, 0))
        harness.log.ageProducers(at: 0)
        harness.log.ageProducers(at: harness.settings.producerExpiry + 1)
        try harness.append(["b=1"], producer: (9, 0))
        try harness.clean()
        try harness.disk.remove(LogHarness.directory + "/producers")
        try harness.reopen()
        #expect(try harness.append(["a=3"], producer: (7, 2)) == .appended(Offset(4)))
        try harness.expectCorrect()
    }

    @Test("swaps only once the producers that it knows are committed")
    func uncommittedWindow() throws {
        let harness = try CompactionHarness()
        try harness.fill(10)
        try harness.seal()
        let committed = harness.log.lastIndex
        try harness.append(["a=1"], producer: (7, 0), commits: false)
        let pass = try #require(harness.begin())
        #expect(try harness.run(pass) == .waiting)
        try harness.log.truncate(after: committed)
        #expect(try harness.log.advance(pass) == .obsolete)
    }

    @Test("purges a tombstone by the monotonic clock alone, once it is not the last record")
    func purging() throws {
        let harness = try CompactionHarness { $0.compaction?.tombstoneRetention = 10_000_000 }
        try harness.append(["kept=1", "key=1"])
        try harness.append(["key="])
        try harness.clean()
        harness.log.noteCleaning(horizon: Offset(3), highest: Offset(3))
        harness.now = Timestamp(milliseconds: 365 * 86_400_000)
        harness.log.ageHorizons(at: 0)
        harness.log.ageHorizons(at: 9_999_999)
        #expect(harness.log.cleaningNeed(now: harness.now) == .saving)
        try harness.clean()
        harness.disk.crash()
        try harness.reopen()
        try harness.append(["last="])
        harness.log.ageHorizons(at: 1 << 50)
        try harness.clean()
        #expect(try harness.records() == harness.latest)
        harness.log.ageHorizons(at: 1 << 50 + 1)
        #expect(try harness.clean() == 1)
        #expect(try harness.records() == [harness.history[0], harness.history[3]])

        harness.log.noteCleaning(horizon: Offset(4), highest: Offset(4))
        harness.log.ageHorizons(at: 1 << 51)
        try harness.clean()
        #expect(try harness.records() == [harness.history[0], harness.history[3]])
    }

    @Test("gives up after retention or a reset has removed its segments", arguments: [true, false])
    func obsolete(resets: Bool) throws {
        let harness = try CompactionHarness()
        try harness.fill(30)
        try harness.seal()
        let pass = try #require(harness.begin())
        try pass.step()
        if resets {
            try harness.log.reset(
                after: LogIndex(100), term: Term(2), offset: Offset(200), configuration: [],
                now: harness.now)
        } else {
            try harness.log.deleteRecords(before: Offset(40))
            try harness.log.sync()
            try harness.log.takeRemoval()?.run().get()
        }
        #expect(try harness.run(pass) == .obsolete)
        pass.discard()
        try harness.append(["after=1"])
        try harness.clean()
        try harness.reopen()
        #expect(harness.log.recovery.damages.isEmpty)
        #expect(
            try harness.records()
                == harness.latest.filter { $0.offset >= harness.log.logStartOffset })
    }

    @Test("disturbs neither a slow reader nor a scrub")
    func slowReader() throws {
        let harness = try CompactionHarness()
        for number in 0..<30 { try harness.append(["k\(number % 20)=\(number)", "same=1"]) }
        try harness.seal()
        let before = harness.log.snapshot
        let cursor = try before.scrub(from: nil, bytesMax: 100).next
        try harness.clean()
        #expect(try CompactionHarness.batches(of: before).flatMap(\.records) == harness.history)
        #expect(try harness.log.snapshot.scrub(from: cursor, bytesMax: .max).damages.isEmpty)
    }

    @Test("fails at a thinned batch that is too large to replicate, and removes nothing")
    func largeBatch() throws {
        let harness = try CompactionHarness()
        #expect(harness.limits.batchSizeMax == 64 << 20)
        harness.limits.batchSizeMax = 300
        try harness.append(["key=1", "large=" + String(repeating: "x", count: 300)])
        try harness.append(["key=2"])
        let error = #expect(throws: LogError.self) { try harness.clean() }
        #expect("\(try #require(error))".contains("batch at offset 0 that cannot be compacted"))
        #expect(try harness.log.cleanOffset == .zero && harness.records() == harness.history)
        harness.limits.batchSizeMax = 400
        try harness.clean()
        #expect(try harness.records() == harness.latest)
    }

    @Test("stops at damage instead of hiding it", arguments: [true, false])
    func damage(isCut: Bool) throws {
        let harness = try CompactionHarness()
        try harness.fill(30)
        try harness.seal()
        if isCut {
            harness.log.closed[0].size = UInt64(StoreHeader.size)
        } else {
            harness.disk.flipBit(LogHarness.store(0), at: 200)
        }
        #expect(throws: LogError.self) { try harness.clean() }
        #expect(harness.log.cleanOffset == .zero && !harness.log.closed[0].isCleaned)
    }
}
