// SPDX-License-Identifier: Apache-2.0

import Buckets
import Bytes
import ClusterCore
import Records
import SimulatedDisk
import Synchronization
import Testing

@testable import ArchiveCore
@testable import CommitLog

@Suite("Uploads")
struct UploadTests {
    @Test("uploads continue after retention has emptied the manifest") func emptied() throws {
        let harness = try ArchiveHarness.evicted()
        harness.log.settings.retentionAge = 1
        let end = harness.log.expiredEnd(now: ArchiveHarness.now)
        #expect(end >= harness.log.localStart)
        try harness.delete(before: end)
        try harness.tier()
        #expect(try harness.archive().manifest().rows.isEmpty && harness.log.archive?.size == 0)
        try harness.fill(30)
        try harness.tier()
        #expect(harness.log.logStartOffset == end && harness.log.localStart > end)
        #expect(try harness.records() == harness.retained)
    }

    @Test(
        "if retention deletes records during an upload, later uploads still succeed",
        arguments: [70, 85, 95] as [Int64])
    func overtaken(start: Int64) throws {
        let harness = try ArchiveHarness.evicted()
        try harness.fill(25)
        let state = try harness.put()
        try harness.fill(15)
        try harness.delete(before: Offset(start))
        try harness.commit(state)
        try harness.fill(30)
        try harness.tier()
        #expect(harness.log.logStartOffset == Offset(start))
        #expect(harness.log.localStart > Offset(120))
        #expect(try harness.records() == harness.retained)
    }

    @Test("a failed upload does not damage the archive, even if its writes reach the bucket later")
    func failures() throws {
        let harness = try ArchiveHarness.evicted()
        try harness.fill(20)
        harness.bucket.failurePercent = 10
        let states = (1000..<1040).compactMap { try? harness.put(seed: $0) }
        #expect(states.count < 40)
        try harness.commit(#require(states.first))
        harness.bucket.failurePercent = 0
        harness.bucket.landLateWrites()
        try harness.evict()
        #expect(try harness.records() == harness.retained)
    }

    /// Counts the bytes that are read.
    private final class CountingSource: ObjectSource {
        let bucket: SimulatedBucket
        let size = Atomic(0)

        init(_ bucket: SimulatedBucket) { self.bucket = bucket }

        func block(_ part: ObjectPart) throws(BucketError) -> [UInt8] {
            size.add(part.range.count, ordering: .relaxed)
            return try part.read(from: bucket)
        }

        func metadata<Value: ObjectMetadata>(_ part: ObjectPart) throws(BucketError) -> Value {
            try part.decode(block(part))
        }
        func prefetchBlockCount(in key: String) -> Int { 0 }
        func prefetch(blocks: [ObjectPart]) {}
        func prefetch<Value: ObjectMetadata>(metadata part: ObjectPart) -> Value? { nil }
    }

    @Test("an upload or a read touches only a small part of a manifest with 100,000 objects")
    func manyObjects() throws {
        let harness = try ArchiveHarness()
        harness.rowsPerPage = Upload.rowsPerPage
        func store(_ rows: [Manifest.Row], as kind: ObjectKeys.Kind) -> ObjectReference {
            var object = rows[0].object
            let bytes = Manifest(rows: rows).encoded
            object.describe(bytes)
            harness.bucket[ObjectKeys.key(of: object, kind, in: ArchiveHarness.id)] = bytes
            return object
        }
        let rows = stride(from: 0, to: 100_000, by: Upload.rowsPerPage).flatMap { first in
            let rows = (first..<min(first + Upload.rowsPerPage, 100_000)).map(Manifest.Row.sample)
            guard rows.count == Upload.rowsPerPage else { return rows }
            return [Manifest.Row(page: store(rows, as: .page), of: rows)]
        }
        let end = rows[rows.count - 1].end
        let state = ArchiveState(
            manifest: store(rows, as: .manifest), start: .zero, end: end, tailEnd: end)
        try harness.log.reset(
            after: end.index.previous, term: Term(1), offset: end.offset, configuration: [],
            states: [state.payload], now: ArchiveHarness.now)
        let before = Set(harness.bucket.keys)
        try harness.lead()
        try harness.fill(7)
        try harness.tier()
        let written = Set(harness.bucket.keys).subtracting(before)
        #expect(written.count { $0.hasSuffix(".manifest") } == 1)
        #expect(written.compactMap { harness.bucket[$0]?.count }.reduce(0, +) < 80 << 10)
        #expect(try harness.records(from: end.offset) == harness.retained)

        // The segment objects of these rows do not exist. So the read fails, and its error shows
        // that the right object was looked up.
        let source = CountingSource(harness.bucket)
        let whole = UnifiedLog(harness.log.snapshot, of: ArchiveHarness.id, from: source)
        let error = #expect(throws: UnifiedLogError.self) {
            try whole.read(from: Offset(54_321), bytesMax: 1)
        }
        guard case .objectLost(let damage) = error else { throw try #require(error) }
        #expect(damage.offsets == 54_321..<54_322)
        #expect(source.size.load(ordering: .relaxed) < 100 << 10)
    }
}

extension Manifest.Row {
    /// The row of an object with one record.
    static func sample(_ offset: Int) -> Self {
        var object = ObjectReference(
            serial: .init(term: Term(1), sequence: 2), cluster: 7, random: UInt64(offset))
        object.size = 120
        object.checksum = 0xc0ffee
        return Self(
            object: object, size: 300,
            first: LogPosition(index: LogIndex(UInt64(offset + 1)), offset: Offset(Int64(offset))),
            end: LogPosition(
                index: LogIndex(UInt64(offset + 2)), offset: Offset(Int64(offset + 1))),
            lastTerm: Term(1), maxTimestamp: Timestamp(milliseconds: Int64(offset + 5)),
            newestTime: Timestamp(milliseconds: Int64(offset + 6)))
    }
}
