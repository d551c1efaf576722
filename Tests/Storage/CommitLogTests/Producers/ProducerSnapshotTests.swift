// SPDX-License-Identifier: Apache-2.0

import Bytes
import Disk
import Records
import SimulatedDisk
import Testing

@testable import CommitLog

@Suite("Idempotent producers after a restart")
struct ProducerSnapshotTests {
    private let now = ProducerHarness.now
    private let path = LogHarness.directory + "/" + ProducerSnapshot.name

    private func batch(
        _ producer: Int64 = 7, epoch: Int16 = 0, sequence: Int32, count: Int = 1, size: Int = 0
    ) -> BatchBuffer {
        ProducerHarness.batch(
            producer, epoch: epoch, sequence: sequence, count: count, size: size)
    }

    @Test("are known again: from the snapshot, from the frames, from both", arguments: 1...60)
    func restart(_ seed: UInt64) throws {
        var random = SplitMix64(seed: seed)
        var harness = try LogHarness(seed: seed) { settings in
            settings.segmentSizeMax = 1 << 12
            settings.checkpointInterval = 1 << 12
        }
        var sequence: Int32 = 0
        for _ in 0..<40 {
            let outcome = harness.appendProduced(batch(sequence: sequence, count: 2))
            #expect(outcome == [.appended(Offset(Int64(sequence)))])
            sequence += 2
            switch UInt8.random(in: 0..<8, using: &random) {
            case 0:
                try harness.log.close()
                try harness.reopen()
            case 1:
                try harness.log.sync()
                harness.disk.crash()
                try harness.reopen()
            case 2: try harness.log.sync()
            default: break
            }
            // Resend all batches that may have been in flight, as after lost responses.
            for older in stride(from: max(0, sequence - 10), to: sequence, by: 2) {
                let again = harness.appendProduced(batch(sequence: older, count: 2))
                #expect(again == [.duplicate(Offset(Int64(older)))])
            }
            let gap = harness.appendProduced(batch(sequence: sequence + 2))
            #expect(gap == [.gap(expected: sequence, received: sequence + 2)])
        }
    }

    @Test("are known by exactly what the disk kept when the power fails", arguments: 1...60)
    func tornTail(_ seed: UInt64) throws {
        var harness = try LogHarness(disk: SimulatedFileSystem(seed: seed), seed: seed) {
            $0.commitRule = .whenWritten
            $0.checkpointInterval = 1
        }
        try harness.disk.syncDirectory("/")
        try harness.log.sync()
        for sequence in Int32(0)..<8 {
            _ = harness.appendProduced(batch(sequence: sequence, size: 200))
            if sequence == Int32(seed % 8) { try harness.log.sync() }
        }
        harness.disk.crash()
        try harness.reopen()
        let end = Int32(harness.log.nextOffset.rawValue)
        #expect(end > Int32(seed % 8))
        for sequence in max(0, end - 5)..<end {
            #expect(
                harness.appendProduced(batch(sequence: sequence))
                    == [.duplicate(Offset(Int64(sequence)))])
        }
        for sequence in end..<8 {
            #expect(
                harness.appendProduced(batch(sequence: sequence))
                    == [.appended(Offset(Int64(sequence)))])
        }
    }

    @Test("are known though retention has removed their batches")
    func retention() throws {
        var harness = try LogHarness {
            $0.segmentSizeMax = 1024
            $0.checkpointInterval = 1 << 30
        }
        for sequence in Int32(0)..<6 { _ = harness.appendProduced(batch(sequence: sequence)) }
        for number in 0..<30 { try harness.append(number..<(number + 1), size: 200) }
        try harness.log.deleteRecords(before: harness.log.highWatermark)
        try harness.log.sync()
        let removal = try #require(harness.log.takeRemoval())
        try removal.run().get()
        harness.disk.crash()
        try harness.reopen()
        #expect(harness.log.logStartOffset > 6)
        #expect(harness.appendProduced(batch(sequence: 5)) == [.duplicate(5)])
        #expect(harness.appendProduced(batch(sequence: 1)) == [.duplicate(1)])
        #expect(harness.appendProduced(batch(sequence: 7)) == [.gap(expected: 6, received: 7)])
    }

    @Test(
        "are not taken from a store that lies below the log start and before a missing or short one",
        arguments: [false, true])
    func belowHole(isShort: Bool) throws {
        let harness = try ReplicaHarness()
        try harness.lead(1, 0..<0)
        for sequence: Int32 in 0..<3 {
            _ = harness.log.append(
                [batch(sequence == 2 ? 8 : 7, sequence: sequence)], now: ReplicaHarness.now)
            try harness.log.roll(now: ReplicaHarness.now)
        }
        harness.log.commit(upTo: harness.log.lastIndex)
        try harness.log.sync()
        let vouched = DurableExtent(start: Offset(2), index: harness.log.lastIndex, end: Offset(3))
        harness.disk.crashKeepingCache()
        for lost in [path, LogHarness.directory + "/checkpoint"] { harness.disk.erase(lost) }
        if isShort {
            harness.disk.truncate(LogHarness.store(1), to: StoreHeader.size)
        } else {
            harness.disk.erase(LogHarness.store(1))
        }
        let report = try LogVerifier.verify(
            directory: LogHarness.directory, on: harness.disk, vouched: vouched)
        #expect(report.damages.isEmpty)
        let log = try ReplicaHarness(
            disk: harness.disk, committedHint: vouched.index, vouched: vouched
        ).log
        #expect(log.producerDescriptions.map(\.producer.id) == [8])
    }

    /// A stopped replica with three batches in a segment each, and the snapshot from after the first.
    private func stoppedWithOlderSnapshot(logStart: Offset) throws -> ReplicaHarness {
        let harness = try ReplicaHarness()
        try harness.lead(1, 0..<0)
        var older: [UInt8]?
        for sequence: Int32 in 0..<3 {
            _ = harness.log.append([batch(sequence: sequence)], now: ReplicaHarness.now)
            try harness.log.roll(now: ReplicaHarness.now)
            try harness.log.sync()
            older = older ?? harness.disk.contents(path)
        }
        harness.log.commitAll()
        try harness.log.deleteRecords(before: logStart)
        try harness.log.close()
        let bytes = try #require(older)
        harness.disk.mutate(path) { $0 = bytes }
        return harness
    }

    @Test("with an older snapshot need no disk space after a clean stop")
    func olderOnFullDisk() throws {
        let harness = try stoppedWithOlderSnapshot(logStart: .zero)
        harness.disk.faults.readsDirectly = false
        harness.disk.faults.capacity = 0
        #expect(try harness.reopened().log.producerDescriptions.map(\.lastSequence) == [2])
    }

    @Test("with an older snapshot take no interrupted removal for damage", arguments: [1, 2])
    func olderBelowHole(removed: Int64) throws {
        let harness = try stoppedWithOlderSnapshot(logStart: Offset(3))
        try #require(harness.disk.contents(LogHarness.store(0)) != nil)
        try harness.disk.remove(LogHarness.store(removed))
        let log = try harness.reopened().log
        #expect(log.damages.isEmpty && log.nextOffset == Offset(3))
    }

    @Test("are forgotten if retention has removed batches that the snapshot lacks")
    func outdated() throws {
        var harness = try LogHarness { $0.segmentSizeMax = 1024 }
        _ = harness.appendProduced(batch(sequence: 0))
        try harness.log.close()
        let old = try #require(harness.disk.contents(path))
        try harness.reopen()
        _ = harness.appendProduced(batch(sequence: 1))
        for number in 0..<30 { try harness.append(number..<(number + 1), size: 200) }
        try harness.log.deleteRecords(before: harness.log.highWatermark)
        try harness.log.sync()
        try #require(harness.log.takeRemoval()).run().get()
        try harness.log.close()
        // As if the disk had had no room for the later snapshots.
        harness.disk.mutate(path) { $0 = old }
        try harness.reopen()
        #expect(harness.appendProduced(batch(sequence: 2)) == [.appended(32)])
    }

    @Test("are found in the frames where the snapshot is damaged, cut, or of another version")
    func badSnapshots() throws {
        var harness = try LogHarness { $0.segmentSizeMax = 1024 }
        for sequence in Int32(0)..<14 {
            _ = harness.appendProduced(batch(sequence: sequence, size: 100))
        }
        try harness.log.close()
        let file = try harness.disk.open(path, .readWrite)
        let good = try file.bytes(at: 0, count: Int(try file.size()))
        func check(_ bytes: [UInt8], _ what: String) throws {
            try file.truncate(to: 0)
            try file.write(bytes, at: 0)
            try harness.reopen()
            for sequence in Int32(9)..<14 {
                #expect(
                    harness.appendProduced(batch(sequence: sequence, size: 100))
                        == [.duplicate(Offset(Int64(sequence)))], "\(what)")
            }
            #expect(
                harness.appendProduced(batch(sequence: 19))
                    == [.gap(expected: 14, received: 19)], "\(what)")
        }
        for index in good.indices {
            for bit in [UInt8(0x01), 0x80] {
                var bytes = good
                bytes[index] ^= bit
                #expect(ProducerSnapshot(bytes, group: LogHarness.group) == nil)
                if bit == 1 { try check(bytes, "byte \(index) flipped") }
            }
        }
        for count in stride(from: 0, to: good.count, by: 7) {
            try check(Array(good[..<count]), "cut to \(count)")
        }
        try check(good + [0], "with a byte behind it")
        // A later version with a valid checksum.
        var later = Array(good.dropLast(4))
        later[7] = 2
        later.appendBigEndian(CRC32C.checksum(later))
        try check(later, "of version 2")
        try harness.disk.remove(path)
        try harness.reopen()
        #expect(harness.appendProduced(batch(sequence: 13, size: 100)) == [.duplicate(13)])
    }

    @Test("are not derived from a replica's damaged frames without that being found")
    func damagedFrames() throws {
        let harness = try ReplicaHarness()
        try harness.lead(1, 0..<0)
        for sequence in Int32(0)..<10 {
            _ = harness.log.append(
                [ProducerHarness.batch(sequence: sequence, size: 900)], now: ReplicaHarness.now)
        }
        try harness.log.close()
        harness.disk.flipBit(LogHarness.directory + "/" + SegmentName.store(.zero), at: 2000)
        #expect(try harness.reopened().log.damagedEntries.isEmpty)
        try harness.disk.remove(LogHarness.directory + "/" + ProducerSnapshot.name)
        #expect(try harness.reopened().log.damagedEntries.count == 1)
    }

    @Test("are not believed to have sent what the log does not hold")
    func aheadOfTheLog() throws {
        var harness = try LogHarness()
        for sequence in Int32(0)..<4 { _ = harness.appendProduced(batch(sequence: sequence)) }
        try harness.log.close()
        let file = try harness.disk.open(path, .readWrite)
        let good = try file.bytes(at: 0, count: Int(try file.size()))
        var ahead = try #require(ProducerSnapshot(good, group: harness.log.group))
        ahead.nextIndex = LogIndex(9)
        ahead.nextOffset = 8
        ahead.table.note(ProducerHarness.header(sequence: 4, count: 4), at: 4, now: now)
        try file.truncate(to: 0)
        try file.write(ahead.encoded, at: 0)
        try harness.reopen()
        #expect(try harness.disk.status(of: path) == nil)
        #expect(harness.appendProduced(batch(sequence: 3)) == [.duplicate(3)])
        #expect(harness.appendProduced(batch(sequence: 4, count: 4)) == [.appended(4)])
        // The log has grown past the end of the snapshot, which must have been removed.
        for sequence in Int32(8)..<16 { _ = harness.appendProduced(batch(sequence: sequence)) }
        harness.log = try LogHarness().log
        harness.disk.crashKeepingCache()
        try harness.reopen()
        #expect(harness.appendProduced(batch(sequence: 15)) == [.duplicate(15)])
    }

    @Test("refuse what a snapshot cannot hold, whatever its checksum")
    func impossible() {
        func snapshot(_ change: (inout [UInt8]) -> Void) -> ProducerSnapshot? {
            var table = ProducerTable()
            for sequence in Int32(0)..<2 {
                table.note(
                    ProducerHarness.header(sequence: sequence), at: Offset(Int64(sequence)),
                    now: now)
            }
            var bytes = Array(
                ProducerSnapshot(
                    group: 9, segment: 0, position: 96, nextIndex: LogIndex(3), nextOffset: 2,
                    table: table
                ).encoded.dropLast(4))
            change(&bytes)
            bytes.appendBigEndian(CRC32C.checksum(bytes))
            return ProducerSnapshot(bytes, group: 9)
        }
        #expect(snapshot { _ in } != nil)
        let bad: [(String, (inout [UInt8]) -> Void)] = [
            ("more producers than there are bytes", { $0[48] = 0xff }),
            ("fewer producers than there are", { $0[51] = 0 }),
            ("a negative id", { $0[52] = 0x80 }),
            ("a negative epoch", { $0[60] = 0x80 }),
            ("no batches", { $0[70] = 0 }),
            ("six batches", { $0[70] = 6 }),
            ("a negative sequence number", { $0[71] = 0x80 }),
            ("an offset behind the log's end", { $0[79] = 1 }),
            ("offsets that do not ascend", { $0[$0.count - 1] = 0 }),
            (
                "one producer twice",
                {
                    $0[51] = 2
                    $0 += Array($0[52...])
                }
            ),
        ]
        for (what, change) in bad { #expect(snapshot(change) == nil, "\(what)") }
    }

    @Test("have a snapshot of these bytes")
    func golden() {
        var table = ProducerTable()
        var window = ProducerWindow(epoch: 2, lastUse: Timestamp(milliseconds: 3))
        window.add(.init(firstSequence: 4, lastSequence: 5, baseOffset: 6))
        let isNew = table.restore(1, window)
        #expect(isNew)
        let snapshot = ProducerSnapshot(
            group: 9, segment: 10, position: 11, nextIndex: LogIndex(12), nextOffset: 13,
            table: table)
        #expect(
            Hexadecimal.text(snapshot.encoded.dropLast(4)) == "43575053" + "00000001"
                + "0000000000000009" + "000000000000000a"
                + "000000000000000b" + "000000000000000c" + "000000000000000d" + "00000001"
                + "0000000000000001" + "0002" + "0000000000000003" + "01" + "00000004" + "00000005"
                + "0000000000000006")
        #expect(ProducerSnapshot(snapshot.encoded, group: 9)?.encoded == snapshot.encoded)
        #expect(ProducerSnapshot(snapshot.encoded, group: 8) == nil)
    }

    @Test("are forgotten a week after their last batch, not counting the time without a server")
    func expiry() throws {
        var harness = try LogHarness()
        let week = ProducerHarness.week
        _ = harness.appendProduced(batch(1, sequence: 0))
        harness.log.ageProducers(at: 0)
        harness.log.ageProducers(at: week)
        _ = harness.appendProduced(batch(2, sequence: 0))
        try harness.log.close()
        try harness.reopen(at: Timestamp(milliseconds: now.rawValue + 9 * week))
        #expect(harness.appendProduced(batch(1, sequence: 0)) == [.duplicate(0)])
        harness.log.ageProducers(at: 7)
        harness.log.ageProducers(at: 8)
        #expect(harness.appendProduced(batch(1, sequence: 9)) == [.appended(2)])
        #expect(harness.appendProduced(batch(2, sequence: 0)) == [.duplicate(1)])
    }

    /// Without a snapshot, the times at which segments began tell how old frames are.
    ///
    /// A jump of the clock looks like a pause.
    @Test("are looked for in the segments of a week, of which a pause is a day at most")
    func segments() throws {
        let day: Int64 = 86_400_000
        var harness = try LogHarness { $0.segmentAgeMax = day }
        let days: [Int64] = [0, 1, 2, 3, 400, 401, 402, 403, 404, 405]
        for (number, time) in days.enumerated() {
            _ = harness.appendProduced(
                batch(Int64(number), sequence: 0),
                at: Timestamp(milliseconds: now.rawValue + time * day))
        }
        #expect(harness.log.segmentCount == days.count)
        try harness.log.close()
        try harness.disk.remove(path)
        try harness.reopen()
        #expect(harness.appendProduced(batch(0, sequence: 5)) == [.appended(10)])
        for number in Int64(1)..<10 {
            #expect(
                harness.appendProduced(batch(number, sequence: 0)) == [.duplicate(Offset(number))])
        }
    }

    @Test("are found in the frames that a repair left")
    func repair() throws {
        var harness = try LogHarness { $0.segmentSizeMax = 1024 }
        for sequence in Int32(0)..<20 {
            _ = harness.appendProduced(batch(sequence: sequence, size: 100))
            try harness.log.sync()
        }
        try harness.log.close()
        // Damage the payload of the third batch.
        #expect(harness.disk.flipBit(LogHarness.store(0), at: 96 + 2 * 260 + 120))
        try harness.disk.remove(LogHarness.directory + "/checkpoint")
        try harness.reopen()
        #expect(harness.log.isReadOnly)
        _ = try LogRepair.repair(directory: LogHarness.directory, on: harness.disk)
        #expect(try harness.disk.status(of: path) == nil)
        try harness.reopen()
        #expect(!harness.log.isReadOnly)
        #expect(harness.appendProduced(batch(sequence: 19, size: 100)) == [.duplicate(19)])
        #expect(harness.appendProduced(batch(sequence: 20)) == [.appended(20)])
    }
}
