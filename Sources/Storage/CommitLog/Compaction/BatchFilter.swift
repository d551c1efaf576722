// SPDX-License-Identifier: Apache-2.0

internal import Records

/// Decides which records of a batch survive a pass, and encodes the batch that remains.
struct BatchFilter {
    /// The fate of a batch.
    enum Verdict {
        case unchanged
        case removed
        /// A thinned or an empty batch, or one without its expired producer or its transaction.
        case replaced([UInt8])
    }

    /// The records from here on are all kept.
    let end: Offset
    /// Tombstones and markers below this offset are removed.
    let purgeOffset: Offset
    let producers: ProducerTable
    let aborted: AbortedRanges.Lookup
    let offsets: OffsetMap
    /// A larger batch fails the pass if it has to change.
    let sizeMax: Int
    /// The first tombstone or marker that was kept.
    private(set) var firstTombstone: Offset?

    /// The records that remain of a batch.
    private struct Survivors {
        var count: Int32 = 0
        var maxTimestamp = Timestamp(rawValue: .min)
        /// Their ranges in the records section, with neighbours joined.
        var ranges: [Range<Int>] = []
    }

    /// Judges a batch whose checksum is verified.
    ///
    /// A batch that decompresses to more than `openedSizeMax` bytes fails, and changes nothing.
    mutating func judge(_ batch: UnsafeRawBufferPointer, openedSizeMax: Int) throws(BatchError)
        -> Verdict
    {
        let header = unsafe BatchHeader(reading: batch)
        guard header.baseOffset < end else { return .unchanged }
        guard !header.attributes.isControl else { return judge(marker: header) }
        let window = header.isOfProducer ? producers.window(of: header.producerID) : nil
        // A new replica would take an old sequence number of a forgotten producer for its last one.
        let isOrphan = header.isOfProducer && window == nil
        let section = unsafe RecordBatch.records(of: batch)
        return try unsafe BatchContent.withRecords(
            section, of: header, sizeMax: openedSizeMax
        ) { records throws(BatchError) in
            let kept =
                aborted.contains(header)
                ? Survivors() : try unsafe survivors(among: records, of: header)
            // New replicas learn the producer's sequence numbers, and consumers reach the end.
            guard
                kept.count > 0 || window?.hasBatch(at: header.baseOffset) == true
                    || header.endOffset == end
            else { return .removed }
            guard kept.count < header.recordCount || isOrphan || header.attributes.isTransactional
            else { return .unchanged }
            var bytes = unsafe [UInt8](batch[..<BatchHeader.size])
            if kept.count == header.recordCount {
                unsafe bytes.append(contentsOf: section)
            } else {
                try unsafe Self.append(kept, of: records, header, to: &bytes)
            }
            // The producer may have compressed better. Kept whole, the batch would outlive tombstones.
            guard bytes.count <= sizeMax else {
                throw .tooLarge(size: bytes.count, limit: sizeMax)
            }
            Self.seal(&bytes, with: kept, header, dropsProducer: isOrphan)
            return .replaced(bytes)
        }
    }

    /// A marker is never emptied, since some clients fail on that.
    private mutating func judge(marker header: BatchHeader) -> Verdict {
        guard header.baseOffset < purgeOffset else {
            firstTombstone = firstTombstone ?? header.baseOffset
            return .unchanged
        }
        return header.endOffset == end ? .unchanged : .removed
    }

    private mutating func survivors(
        among records: UnsafeRawBufferPointer, of header: BatchHeader
    ) throws(BatchError) -> Survivors {
        var kept = Survivors()
        var cursor = unsafe RecordCursor(records)
        while let record = try cursor.next() {
            let offset = header.baseOffset.advanced(by: Int(record.offsetDelta))
            // Nothing supersedes a record from before the policy that has no key.
            if offset < end, let range = record.key {
                let key = unsafe UnsafeRawBufferPointer(rebasing: records[range])
                if unsafe offsets.supersedes(key, at: offset) { continue }
                if record.value == nil {
                    if offset < purgeOffset { continue }
                    firstTombstone = firstTombstone ?? offset
                }
            }
            kept.count += 1
            kept.maxTimestamp = max(kept.maxTimestamp, header.timestamp(of: record))
            if let last = kept.ranges.last, last.upperBound == record.range.lowerBound {
                kept.ranges[kept.ranges.count - 1] = last.lowerBound..<record.range.upperBound
            } else {
                kept.ranges.append(record.range)
            }
        }
        return kept
    }

    /// Appends the surviving records, compressed as before.
    private static func append(
        _ kept: Survivors, of records: UnsafeRawBufferPointer, _ header: BatchHeader,
        to bytes: inout [UInt8]
    ) throws(BatchError) {
        var section: [UInt8] = []
        for range in kept.ranges { unsafe section.append(contentsOf: records[range]) }
        guard kept.count > 0, let codec = header.attributes.codec, codec != .none else {
            bytes += section
            return
        }
        // Wrap the error in a `Result`, since `withUnsafeBytes` does not preserve its type.
        bytes += try unsafe section.withUnsafeBytes { section in
            Result { () throws(BatchError) in
                try unsafe BatchContent.pack(section, isRegular: true, codec)
            }
        }.get()
    }

    /// Sets the fields that follow from the records; an empty batch has no codec and no timestamp.
    ///
    /// Committed records leave their transaction, so that they need no marker.
    private static func seal(
        _ bytes: inout [UInt8], with kept: Survivors, _ header: BatchHeader, dropsProducer: Bool
    ) {
        unsafe bytes.withUnsafeMutableBytes { batch in
            unsafe BatchHeader.setRecordCount(batch, to: kept.count)
            if dropsProducer {
                unsafe BatchHeader.number(batch, producerID: -1, epoch: -1, baseSequence: -1)
            }
            unsafe BatchHeader.seal(
                batch,
                attributes: kept.count > 0
                    ? header.attributes.with(isTransactional: false) : .init(codec: .none),
                maxTimestamp: kept.count > 0 ? kept.maxTimestamp : .none)
        }
    }
}
