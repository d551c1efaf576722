// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import CommitLog
import Records
import SimulatedDisk
import TestSupport
import Testing

@testable import ArchiveCore

/// Compares objects byte for byte, because existing buckets must stay readable.
@Suite("The formats of archive objects")
struct ArchiveGoldenTests {
    /// Compares the encoding with its golden file.
    ///
    /// Also checks that the decoder rejects truncated bytes, and does not trap on any flipped bit.
    private func check(_ name: String, _ bytes: [UInt8], recode: ([UInt8]) -> [UInt8]?) throws {
        let golden = try GoldenFiles("Golden").text(name, orRewrite: bytes)
        #expect(GoldenFiles.text(bytes) == golden)
        #expect(GoldenPayload(golden).mismatches(of: bytes, recode: recode) == [])
        #expect(bytes.indices.allSatisfy { recode(Array(bytes[..<$0])) == nil })
        for other in flips(of: bytes).compactMap(recode) { #expect(recode(other) == other) }
    }

    private func flips(of bytes: [UInt8]) -> [[UInt8]] {
        (0..<bytes.count * 8).map { bit in
            var bytes = bytes
            bytes[bit / 8] ^= 1 << (bit % 8)
            return bytes
        }
    }

    private func decode<Value: ObjectMetadata>(_: Value.Type, _ bytes: [UInt8]) -> Value? {
        try? ObjectPart(key: "", range: bytes.indices, checksum: 0).decode(bytes)
    }

    @Test("an archive's manifest is encoded exactly as in its golden file")
    func manifest() throws {
        let rows = (0..<4).map(Manifest.Row.sample)
        var manifest = Manifest(rows: [.init(page: rows[0].object, of: Array(rows[..<2])), rows[2]])
        manifest.tail = [rows[3]]
        #expect(decode(Manifest.self, manifest.encoded) == manifest)
        try check("manifest", manifest.encoded) { decode(Manifest.self, $0)?.encoded }
    }

    @Test("the footer of a segment object is encoded exactly as in its golden file")
    func footer() throws {
        let harness = try ArchiveHarness(segmentSize: 12_000)
        try harness.lead()
        try harness.appendInTransaction(sequence: 0)
        try harness.abortTransaction()
        try harness.fill(80)
        try harness.tier()
        let footer = try harness.archive().open(harness.segments()[0], as: .segment).footer
        try check("footer", footer.encoded) { decode(SliceFooter.self, $0)?.encoded }
    }

    @Test("a restore point is encoded exactly as in its golden file")
    func point() throws {
        let cluster = ArchiveHarness.cluster
        let name = PointName(number: 2, random: 3)
        var point = RestorePoint(of: cluster, name: name, time: Timestamp(milliseconds: 900))
        let sample = Manifest.Row.sample(4)
        let state = ArchiveState(
            manifest: sample.object, start: Offset(1), end: sample.first, tailEnd: sample.end)
        var row = RestorePointRow(log: ArchiveHarness.id, state: nil, term: Term(5))
        point.groupLogs = [row]
        point.laterGroupLogs = [row]
        row.state = state
        row.lastTerm = Term(4)
        row.coverage = .complete(upTo: Timestamp(milliseconds: 800))
        point.partitions = [row]
        point.state.apply(.server(.found(store: cluster, name: "a")))
        let bucket = SimulatedBucket()
        func read(_ bytes: [UInt8]) -> RestorePoint? {
            bucket[ObjectKeys(of: cluster).point(name)] = bytes
            return try? RestorePoint(name, of: cluster, in: bucket)
        }
        #expect(read(point.encoded) == point)
        #expect(try RestorePoint.header(name, of: cluster, in: bucket).oldestTime == 800)
        try check("point", point.encoded) { read($0)?.encoded }
        for var bytes in flips(of: point.encoded) {
            #expect(read(bytes) == nil)
            // Correct the checksum, so that decoding goes on and reaches the flipped bit.
            bytes.removeLast(4)
            bytes.appendBigEndian(CRC32C.checksum(bytes))
            if let other = read(bytes) { #expect(read(other.encoded) == other) }
        }
    }
}
