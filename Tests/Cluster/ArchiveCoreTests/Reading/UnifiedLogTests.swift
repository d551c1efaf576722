// SPDX-License-Identifier: Apache-2.0

import ArchiveCore
import Bytes
import CommitLog
import Records
import SimulatedDisk
import TestSupport
import Testing

@Suite("A log together with its archive")
struct UnifiedLogTests {
    /// Checks that reads and offset lookups agree with the records that the harness has appended.
    private func expectHistory(of harness: ArchiveHarness) throws {
        let whole = harness.whole
        let retained = harness.retained
        let start = whole.logStartOffset
        try #require(try harness.records().elementsEqual(retained))
        for time in stride(from: 0, through: 520, by: 13).map(Timestamp.init(milliseconds:)) {
            let found = try whole.firstRecord(atOrAfter: time, inflatedSizeMax: 1 << 20)
            try #require(found?.offset == retained.first { $0.timestamp >= time }?.offset)
        }
        let newest = try whole.recordWithMaxTimestamp(inflatedSizeMax: 1 << 20)
        try #require(newest?.offset == retained.max { $0.timestamp < $1.timestamp }?.offset)
        for (record, term) in harness.history {
            try #require(try whole.term(at: record.offset) == (record.offset < start ? nil : term))
        }
        for term in (0...harness.log.term.rawValue + 1).map({ Term($0) }) {
            let found = try whole.endOffset(ofTerm: term)
            let last = harness.history.last { $0.term <= term && $0.record.offset >= start }
            try #require(found.offset == last?.record.offset.advanced(by: 1) ?? start)
            try #require(found.term == last?.term ?? found.term)
            try #require(found.term <= term)
        }
    }

    @Test(
        "reads and offset lookups give the same results before and after segments are evicted",
        arguments: 0..<12 as Range<UInt64>)
    func sameAnswers(run: UInt64) throws {
        var random = TestSeed.generator(run)
        func draw(_ range: ClosedRange<Int64>) -> Int64 { .random(in: range, using: &random) }
        let harness = try ArchiveHarness(segmentSize: Int(draw(500...1500)))
        harness.rowsPerPage = Int(draw(1...4))
        try harness.lead()
        for round in 0..<8 as Range<Int64> {
            for _ in 0..<draw(1...25) {
                // Some terms have no records.
                while draw(1...8) == 1 { try harness.lead() }
                let base = run.isMultiple(of: 2) ? round * 40 : 0
                try harness.append(times: (0..<draw(1...3)).map { _ in base + draw(1...200) })
            }
            try harness.settle()
            if draw(1...3) == 1 {
                let start = harness.log.logStartOffset
                let end = harness.log.highWatermark
                let offset = Offset(min(end.rawValue, start.rawValue + draw(1...30)))
                try harness.delete(before: offset)
                try #require(harness.log.logStartOffset == offset)
            }
            let start = harness.log.logStartOffset
            try expectHistory(of: harness)
            try harness.tier(evicts: draw(1...4) > 1)
            try #require(harness.log.logStartOffset == start)
            try expectHistory(of: harness)
        }
    }

    @Test("an archived batch is read correctly even if it spans several blocks of its object")
    func blocks() throws {
        let harness = try ArchiveHarness(segmentSize: 3 << 20)
        try harness.lead()
        for time in 0..<9 as Range<Int64> { try harness.append(times: [time], size: 700_000) }
        try harness.settle()
        try harness.tier()
        #expect(harness.log.localStart == Offset(8))
        try expectHistory(of: harness)
        #expect(try harness.records(bytesMax: 2 << 20).elementsEqual(harness.retained))
    }

    @Test("no record is read twice if leaders with different segment boundaries uploaded the log")
    func boundaries() throws {
        let bucket = SimulatedBucket()
        var (leader, follower) = (
            try ArchiveHarness(bucket, segmentSize: 900),
            try ArchiveHarness(bucket, segmentSize: 1700)
        )
        for _ in 0..<6 {
            try leader.lead()
            try leader.fill(23)
            try leader.tier(evicts: false)
            try follower.follow(leader)
            for replica in [leader, follower] {
                try replica.evict()
                #expect(replica.log.logStartOffset == .zero && replica.log.localStart > .zero)
                try expectHistory(of: replica)
            }
            swap(&leader, &follower)
        }
        let rows = try leader.segments()
        #expect(rows.dropFirst().map(\.first) == rows.dropLast().map(\.end))
    }

    @Test("a read_committed read hides an aborted transaction that spans the bucket and the disk")
    func aborted() throws {
        let harness = try ArchiveHarness()
        try harness.lead()
        try harness.fill(10)
        for sequence in 0..<8 as Range<Int32> {
            try harness.appendInTransaction(sequence: sequence)
            try harness.fill(2)
        }
        try harness.tier()
        #expect(try #require(harness.log.archive).end.offset <= Offset(10), "it is still open")
        try harness.appendInTransaction(sequence: 8)
        try harness.abortTransaction()
        try harness.tier()
        #expect((Offset(20)...Offset(35)).contains(harness.log.localStart))
        for _ in 0..<2 {
            for start in (0..<35).map({ Offset($0) }) {
                let expected = harness.retained.filter { $0.offset >= start }
                #expect(try harness.records(from: start, .committed) == expected)
            }
            // Evict more segments, so that the local log no longer knows the transaction in the
            // second round.
            try harness.fill(20)
            try harness.tier()
        }
    }

    enum Harm: CaseIterable {
        case flipFirst, flipMiddle, flipLast, shorten, remove

        func applied(to bytes: [UInt8]) -> [UInt8]? {
            var bytes = bytes
            switch self {
            case .flipFirst: bytes[0] ^= 1
            case .flipMiddle: bytes[bytes.count / 2] ^= 1
            case .flipLast: bytes[bytes.count - 1] ^= 1
            case .shorten: bytes.removeLast()
            case .remove: return nil
            }
            return bytes
        }
    }

    @Test(
        "a read of a missing or damaged object fails with an error that names the lost offsets",
        arguments: [ObjectKeys.Kind.segment, .page, .manifest], Harm.allCases)
    func damage(kind: ObjectKeys.Kind, harm: Harm) throws {
        let harness = try ArchiveHarness.evicted()
        let archive = try harness.archive()
        let row = try kind == .segment ? harness.segments()[1] : archive.manifest().rows[1]
        let object = kind == .manifest ? archive.state.manifest : row.object
        let key = ObjectKeys.key(of: object, kind, in: ArchiveHarness.id)
        harness.bucket[key] = harm.applied(to: try #require(harness.bucket[key]))
        let lost =
            kind == .manifest ? .zero..<harness.log.localStart : row.first.offset..<row.end.offset
        for offset in harness.retained.map(\.offset) {
            let time = Timestamp(milliseconds: offset.rawValue)
            let errors = [
                failure { _ = try harness.whole.read(from: offset, bytesMax: 1) },
                failure { _ = try harness.whole.firstRecord(atOrAfter: time, inflatedSizeMax: 99) },
            ]
            for error in errors {
                guard case .objectLost(let damage) = error else {
                    #expect(error == nil && !lost.contains(offset), "at \(offset)")
                    continue
                }
                #expect(lost.contains(offset))
                #expect(damage.offsets == lost.lowerBound.rawValue..<lost.upperBound.rawValue)
                #expect(damage.reason.contains(key))
            }
        }
        try harness.delete(before: lost.upperBound)
        #expect(try harness.records() == harness.retained)
    }

    @Test("a read of evicted records does not go on to the disk after an object without records")
    func emptyLastObject() throws {
        let harness = try ArchiveHarness()
        try harness.lead()
        try harness.fill(3)
        try harness.endSegment(skipping: 5)
        try harness.fill(1)
        try harness.tier()
        try #require(harness.log.localStart == Offset(8))
        let whole = harness.whole
        var next = Offset(3)
        let found = try whole.readEvicted(from: &next, bytesMax: 500)
        #expect(found == nil)
        #expect(next == Offset(8))
        #expect(try whole.read(from: Offset(3), bytesMax: 500).nextOffset == Offset(9))
    }

    @Test("a read does not report an unavailable or unconfigured bucket as data loss")
    func outage() throws {
        let harness = try ArchiveHarness.evicted()
        let detached = UnifiedLog(harness.log.snapshot, of: ArchiveHarness.id, from: nil)
        // A failure hits the manifest, a page, a footer or a block.
        harness.bucket.failurePercent = 30
        let errors = ([detached] + Array(repeating: harness.whole, count: 40)).compactMap { whole in
            failure { _ = try whole.read(from: .zero, bytesMax: 1) }
        }
        #expect(errors.count > 10)
        #expect(errors.first == .needsBucket)
        #expect(
            errors.dropFirst().allSatisfy {
                if case .bucketUnavailable = $0 { true } else { false }
            })
        harness.bucket.failurePercent = 100
        let local = harness.log.localStart
        #expect(try harness.records(from: local) == harness.retained.filter { $0.offset >= local })
    }

    private func failure(of body: () throws -> Void) -> UnifiedLogError? {
        if case .failure(let error) = Result(catching: body) {
            error as? UnifiedLogError
        } else {
            nil
        }
    }
}
