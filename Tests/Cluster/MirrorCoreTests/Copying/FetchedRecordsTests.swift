// SPDX-License-Identifier: Apache-2.0

import HostCore
import Records
import Testing

@testable import MirrorCore

@Suite("Validating fetched batches for a log that ends at offset 10")
struct FetchedRecordsTests {
    private let first = TestBatch(base: 10).bytes

    private func read(_ bytes: [UInt8], allowsCompaction: Bool = true) -> FetchedRecords {
        bytes.withUnsafeBytes {
            FetchedRecords($0, after: Offset(10), allowsCompaction: allowsCompaction)
        }
    }

    @Test(
        "fetched batches keep their bytes and leader epochs, and those already copied are skipped")
    func whole() {
        let found = read(TestBatch(base: 8).bytes + first + TestBatch(base: 20, epoch: -7).bytes)
        #expect(found.batches.map(\.offsets.lowerBound.rawValue) == [10, 20])
        #expect(found.batches.map(\.epoch) == [5, -1])
        #expect(found.batches.first?.buffer.map { Array($0.bytes) } == first)
        #expect(found.end == Offset(22) && found.rejection == nil)
    }

    @Test("a partial batch at the end of a fetch response is ignored")
    func cut() {
        let second = TestBatch(base: 12).bytes
        for count in second.indices {
            let found = read(first + second[..<count])
            #expect(found.end == Offset(12) && found.rejection == nil)
        }
    }

    @Test("a fetched batch is rejected if the local log ends in the middle of that batch")
    func straddling() {
        #expect(
            read(TestBatch(base: 9).bytes).rejection == .straddlesLogEnd(Offset(9)..<Offset(11)))
    }

    @Test("a mirror skips the offsets of empty batches and of unknown control batches")
    func gaps() {
        let batches = [
            TestBatch(base: 9, count: 0),
            TestBatch(base: 11, lastDelta: 0, count: 0, attributes: 0x30, producer: 1),
            TestBatch(base: 12, lastDelta: 0, count: 1, attributes: 0x20),
        ]
        let marker = TransactionOutcome.commit.marker(of: .init(id: 1, epoch: 0), at: .none)
        BatchHeader.stamp(marker.mutableBytes, baseOffset: Offset(13), leaderEpoch: 5)
        let found = read(
            batches.flatMap(\.bytes) + withExtendedLifetime(marker) { Array($0.bytes) })
        #expect(found.batches.map { $0.buffer == nil } == [true, true, true, false])
        #expect(found.end == Offset(14))
    }

    @Test("a mirror that may have missed tombstones rejects compacted batches and offset gaps")
    func compacted() {
        for batch in [TestBatch(base: 13), TestBatch(base: 12, count: 1)] {
            #expect(
                read(first + batch.bytes, allowsCompaction: false).rejection
                    == .compacted(Offset(12)))
            #expect(read(first + batch.bytes).batches.count == 2)
        }
    }

    @Test("the error for a fetched batch with a bad format, checksum or header names the offset")
    func invalid() {
        let batches = [
            TestBatch(base: 12, magic: 0), TestBatch(base: 12, magic: 1), TestBatch(base: -1),
            TestBatch(base: .max), TestBatch(base: 13 + 1 << 42),
            TestBatch(base: 12, lastDelta: -1),
            TestBatch(base: 12, count: -1), TestBatch(base: 12, count: 3),
            TestBatch(base: 12, attributes: 7), TestBatch(base: 12, attributes: 0x10),
            TestBatch(base: 12, length: .min), TestBatch(base: 12, length: 48),
            TestBatch(base: 12, length: 64 << 20),
        ]
        let damaged: [UInt8] = TestBatch(base: 12).bytes.dropLast() + [0]
        for bytes in batches.map(\.bytes) + [damaged] {
            let found = read(first + bytes)
            #expect(found.end == Offset(12))
            guard case .invalid(let reason)? = found.rejection else {
                Issue.record("\(bytes) has the flaw \(String(describing: found.rejection))")
                continue
            }
            #expect(reason.split(separator: " ").contains("12"))
        }
    }
}
