// SPDX-License-Identifier: Apache-2.0

import Compression
import Records
import Testing

@testable import CommitLog

@Suite("Selecting records of fetched batches")
struct BatchSelectionTests {
    private final class Claim {}

    /// The attribute bits of a transactional batch with the server's time.
    private static let flags: UInt16 = 0x18

    /// A batch of 100 records from offset 1000, in memory that is claimed.
    private func fetched(
        _ codec: CompressionCodec, size: Int = 20, isDamaged: Bool = false, claim: Claim? = nil
    ) throws -> FetchedBatches {
        let plain = LogHarness.batch(0, count: 100, size: size)
        let compressor = try #require(Codec(rawValue: codec.rawValue))
        var bytes = [UInt8](plain.bytes[..<BatchHeader.size])
        bytes += try compressor.compress(RecordBatch.records(of: plain.bytes))
        withExtendedLifetime(plain) {}
        bytes.withUnsafeMutableBytes { batch in
            BatchHeader.stamp(batch, baseOffset: Offset(1000), leaderEpoch: 3)
            BatchHeader.number(batch, producerID: 7, epoch: 1, baseSequence: 40)
            BatchHeader.seal(
                batch, attributes: BatchAttributes(rawValue: Self.flags | UInt16(codec.rawValue)),
                maxTimestamp: Timestamp(milliseconds: 5000))
        }
        if isDamaged { bytes[bytes.count - 2] ^= 1 }
        var memory = BatchMemory.heap(bytes.count)
        memory.bytes.copyBytes(from: bytes)
        memory.claim = claim
        return FetchedBatches(
            memory: memory, slices: [bytes.indices], nextOffset: Offset(1100),
            of: try LogHarness().log.snapshot)
    }

    @Test(
        "a selection is an uncompressed batch with a valid checksum and the same producer",
        arguments: CompressionCodec.allCases)
    func selection(codec: CompressionCodec) throws {
        var sizeMax = 1 << 20
        let selected = try fetched(codec).selecting(
            [1001..<1002, 1098..<1200], inflatedSizeMax: &sizeMax)
        #expect((sizeMax < 1 << 20) == (codec != .none))
        #expect(selected.slices.count == 1)
        try selected.forEachBatch { batch in
            let header = BatchHeader(reading: batch)
            #expect(header.totalSize == batch.count)
            #expect(header.checksum == RecordBatch.checksum(of: batch))
            #expect(header.attributes.rawValue == Self.flags)
            #expect(header.recordCount == 3)
            #expect(header.producerID == 7)
            #expect(header.leaderEpoch == 3)
            let records = try RecordBatch.decode(batch)
            #expect(records.map(\.offset.rawValue) == [1001, 1098, 1099])
            #expect(records.map(\.value) == [1, 98, 99].map { LogHarness.value($0) })
            #expect(records.allSatisfy { $0.timestamp.rawValue == 5000 })
        }
    }

    @Test("a compressed batch stays whole if it is smaller than its selection")
    func smaller() throws {
        let whole = try fetched(.gzip, size: 10_000)
        var sizeMax = 2 << 20
        let selected = try whole.selecting([1000..<1010], inflatedSizeMax: &sizeMax)
        #expect(selected.header(selected.slices[0]) == whole.header(whole.slices[0]))
    }

    @Test("a damaged batch gets no new checksum, and a large one is not opened")
    func refusals() throws {
        let damaged = try fetched(.none, isDamaged: true)
        let large = try fetched(.gzip)
        var sizeMax = 1000
        #expect(throws: BatchError.self) {
            try damaged.selecting([1000..<1001], inflatedSizeMax: &sizeMax)
        }
        #expect(throws: BatchError.decompression(.overLimit(limit: 1000))) {
            try large.selecting([1000..<1001], inflatedSizeMax: &sizeMax)
        }
    }

    @Test("a selection keeps the claim on the memory of its read")
    func claims() throws {
        weak var claim: Claim?
        func select() throws -> FetchedBatches {
            let owned = Claim()
            claim = owned
            var sizeMax = 0
            let whole = try fetched(.none, claim: owned)
            return try whole.keeping(whole.slices).selecting(
                [1000..<1001], inflatedSizeMax: &sizeMax)
        }
        withExtendedLifetime(try select()) { #expect(claim != nil) }
        #expect(claim == nil)
    }
}
