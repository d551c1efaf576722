// SPDX-License-Identifier: Apache-2.0

package import Records

// A selection looks to a client like batches that compaction has thinned.
extension FetchedBatches {
    /// A copy without the records outside of some offsets; it takes over the claim on the memory.
    ///
    /// A batch that loses records becomes uncompressed, and keeps its offsets, timestamps, producer
    /// and transaction. It stays whole if that is smaller, so the copy never exceeds the claim.
    ///
    /// - Parameters:
    ///   - offsets: Ascending ranges that do not overlap.
    ///   - inflatedSizeMax: The bytes that may be decompressed; lowered by those that were.
    /// - Throws: Also if a checksum is wrong, since a new checksum would hide the damage.
    package func selecting(
        _ offsets: [Range<Int64>], inflatedSizeMax: inout Int
    ) throws(BatchError) -> FetchedBatches {
        var bytes: [UInt8] = []
        var positions: [Range<Int>] = []
        var rest = offsets[...]
        try unsafe forEachBatch { batch throws(BatchError) in
            let header = unsafe BatchHeader(reading: batch)
            let whole = header.baseOffset.rawValue..<header.endOffset.rawValue
            rest = rest.drop { $0.upperBound <= whole.lowerBound }
            let wanted = rest.prefix { $0.overlaps(whole) }
            let wantedCount = wanted.reduce(0) { $0 + $1.clamped(to: whole).count }
            let start = bytes.count
            var thinned: [UInt8]?
            if wantedCount < whole.count {
                thinned = try unsafe Self.thin(batch, to: wanted, &inflatedSizeMax)
            }
            if let thinned, thinned.count < batch.count {
                bytes += thinned
            } else {
                unsafe bytes.append(contentsOf: batch)
            }
            positions.append(start..<bytes.count)
        }
        return replacing(with: bytes, slices: positions)
    }

    /// Encodes the records of a batch that have some offsets as an uncompressed batch.
    private static func thin(
        _ batch: UnsafeRawBufferPointer, to offsets: ArraySlice<Range<Int64>>,
        _ inflatedSizeMax: inout Int
    ) throws(BatchError) -> [UInt8] {
        let header = unsafe BatchHeader(reading: batch)
        let checksum = unsafe RecordBatch.checksum(of: batch)
        guard checksum == header.checksum else {
            throw .checksumMismatch(stated: header.checksum, actual: checksum)
        }
        var bytes = unsafe [UInt8](batch[..<BatchHeader.size])
        var count: Int32 = 0
        var maxTimestamp: Timestamp?
        let recordsSize = try unsafe BatchContent.withRecords(
            RecordBatch.records(of: batch), of: header, sizeMax: inflatedSizeMax
        ) { records throws(BatchError) in
            var rest = offsets
            var cursor = unsafe RecordCursor(records)
            while !rest.isEmpty, let record = try cursor.next() {
                let offset = header.baseOffset.advanced(by: Int(record.offsetDelta)).rawValue
                rest = rest.drop { $0.upperBound <= offset }
                guard rest.first?.contains(offset) == true else { continue }
                unsafe bytes.append(contentsOf: records[record.range])
                count += 1
                let timestamp = header.timestamp(of: record)
                maxTimestamp = max(maxTimestamp ?? timestamp, timestamp)
            }
            return records.count
        }
        if header.attributes.codec != CompressionCodec.none { inflatedSizeMax -= recordsSize }
        unsafe bytes.withUnsafeMutableBytes { thinned in
            unsafe BatchHeader.setRecordCount(thinned, to: count)
            unsafe BatchHeader.seal(
                thinned, attributes: header.attributes.uncompressed,
                maxTimestamp: maxTimestamp ?? header.maxTimestamp)
        }
        return bytes
    }
}

extension BatchAttributes {
    /// The same attributes without the codec.
    fileprivate var uncompressed: Self { Self(rawValue: rawValue & ~0x7) }
}
