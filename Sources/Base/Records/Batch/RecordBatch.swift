// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// A batch of records in Kafka's RecordBatch v2 format, used for requests, storage and replication.
///
/// See ``BatchHeader`` for the layout.
public enum RecordBatch {
    /// The maximum decompressed size of a stored batch in bytes.
    ///
    /// It does not depend on the topic's limits, so that batches stay readable when those change.
    public static let openedSizeMax = 1 << 30

    /// The records section of a batch.
    public static func records(of batch: UnsafeRawBufferPointer) -> UnsafeRawBufferPointer {
        unsafe UnsafeRawBufferPointer(rebasing: batch[BatchHeader.size...])
    }

    /// Decodes the records of an uncompressed batch.
    package static func decode(_ batch: UnsafeRawBufferPointer) throws(BatchError) -> [Record] {
        try unsafe decode(records(of: batch), of: BatchHeader(reading: batch))
    }

    /// Decodes an uncompressed records section.
    package static func decode(
        _ records: UnsafeRawBufferPointer, of header: BatchHeader
    ) throws(BatchError) -> [Record] {
        var cursor = unsafe RecordCursor(records)
        var decoded: [Record] = []
        while let view = try cursor.next() {
            unsafe decoded.append(Record(view, in: records, header: header))
        }
        return decoded
    }

    /// Checks a producer's batch except for its records.
    ///
    /// The checksum is verified last, so that invalid headers are rejected cheaply.
    ///
    /// - Parameters:
    ///   - batch: Exactly one batch.
    ///   - sizeMax: The maximum size of a batch in bytes.
    /// - Returns: The header. All fields are valid except the maximum timestamp and the attribute
    ///   bits that the server sets itself.
    public static func checkHeader(
        _ batch: UnsafeRawBufferPointer, sizeMax: Int
    ) throws(BatchError) -> BatchHeader {
        try unsafe checkHeader(batch, sizeMax: sizeMax, isTransactional: false)
    }

    /// Checks a header like ``checkHeader(_:sizeMax:)``, of a batch that is part of a transaction or is not.
    package static func checkHeader(
        _ batch: UnsafeRawBufferPointer, sizeMax: Int, isTransactional: Bool
    ) throws(BatchError) -> BatchHeader {
        guard batch.count >= BatchHeader.size else { throw .tooShort(size: batch.count) }
        guard batch.count <= sizeMax else { throw .tooLarge(size: batch.count, limit: sizeMax) }
        let header = unsafe BatchHeader(reading: batch)
        guard header.magic == BatchHeader.magicValue else { throw .unsupportedMagic(header.magic) }
        guard header.totalSize == batch.count else {
            throw .lengthMismatch(stated: header.totalSize, actual: batch.count)
        }
        guard header.baseOffset == .zero else {
            throw .nonZeroBaseOffset(header.baseOffset.rawValue)
        }
        guard header.recordCount > 0, header.lastOffsetDelta == header.recordCount - 1 else {
            throw .recordCountMismatch(
                count: header.recordCount, lastOffsetDelta: header.lastOffsetDelta)
        }
        guard !header.attributes.isControl, header.attributes.isTransactional == isTransactional
        else {
            throw .forbiddenAttributes(header.attributes.rawValue)
        }
        guard header.attributes.codec != nil else {
            throw .unsupportedCodec(UInt8(header.attributes.rawValue & 7))
        }
        if header.producerID >= 0 || isTransactional {
            guard header.producerID >= 0, header.producerEpoch >= 0, header.baseSequence >= 0 else {
                throw .incompleteProducerState
            }
        }
        let actual = unsafe checksum(of: batch)
        guard actual == header.checksum else {
            throw .checksumMismatch(stated: header.checksum, actual: actual)
        }
        return header
    }

    /// The properties of a batch's records that the server writes into its header.
    public struct Summary: Sendable, Equatable {
        /// The highest timestamp of the records.
        public var maxTimestamp: Timestamp
        /// The first record with an unexpected offset or with attributes set.
        public var firstIrregular: Int32?
        /// The first record with a null key.
        public var firstKeyless: Int32?
    }

    /// Checks that the records of a batch are valid and match the header's record count.
    ///
    /// - Parameters:
    ///   - records: The records section, uncompressed.
    ///   - header: The batch's validated header.
    public static func summarize(
        _ records: UnsafeRawBufferPointer, of header: BatchHeader
    ) throws(BatchError) -> Summary {
        // A record has at least seven bytes, so impossible counts are rejected without reading.
        guard Int(header.recordCount) <= records.count / 7 else {
            throw .recordCountMismatch(
                count: header.recordCount, lastOffsetDelta: header.lastOffsetDelta)
        }
        var cursor = unsafe RecordCursor(records)
        var maxTimestamp = Int64.min
        var (firstIrregular, firstKeyless): (Int32?, Int32?)
        for index in 0..<header.recordCount {
            guard let record = try cursor.next() else {
                throw .malformedRecord(at: Int(index), .cutShort)
            }
            if record.offsetDelta != index || record.attributes != 0 {
                firstIrregular = firstIrregular ?? index
            }
            if record.key == nil { firstKeyless = firstKeyless ?? index }
            maxTimestamp = max(maxTimestamp, header.baseTimestamp.rawValue &+ record.timestampDelta)
        }
        guard cursor.remaining == 0 else { throw .trailingBytes(cursor.remaining) }
        return Summary(
            maxTimestamp: Timestamp(rawValue: maxTimestamp), firstIrregular: firstIrregular,
            firstKeyless: firstKeyless)
    }

    /// Checks that the records of a stored batch are valid and match its header.
    ///
    /// Compaction may have removed some or all of them.
    ///
    /// - Parameters:
    ///   - records: The records section, uncompressed.
    ///   - header: The batch's header.
    public static func checkRecords(
        _ records: UnsafeRawBufferPointer, of header: BatchHeader
    ) throws(BatchError) {
        guard header.recordCount >= 0 else {
            throw .recordCountMismatch(
                count: header.recordCount, lastOffsetDelta: header.lastOffsetDelta)
        }
        let summary = try unsafe summarize(records, of: header)
        if summary.firstIrregular != nil { try unsafe checkOrder(records, of: header) }
        guard header.recordCount > 0 else { return }
        guard header.attributes.isLogAppendTime || summary.maxTimestamp == header.maxTimestamp
        else {
            throw .maxTimestampMismatch(
                stated: header.maxTimestamp.rawValue, actual: summary.maxTimestamp.rawValue)
        }
    }

    /// Checks that the offsets of valid records ascend within their batch, and no attribute is set.
    private static func checkOrder(
        _ records: UnsafeRawBufferPointer, of header: BatchHeader
    ) throws(BatchError) {
        var cursor = unsafe RecordCursor(records)
        var (index, previous) = (0, Int32(-1))
        while let record = try cursor.next() {
            guard record.offsetDelta > previous, record.offsetDelta <= header.lastOffsetDelta,
                record.attributes == 0
            else { throw .malformedRecord(at: index, .irregular) }
            (index, previous) = (index + 1, record.offsetDelta)
        }
    }

    /// Computes the checksum of a batch.
    public static func checksum(of batch: UnsafeRawBufferPointer) -> UInt32 {
        unsafe CRC32C.checksum(
            UnsafeRawBufferPointer(rebasing: batch[BatchHeader.checksumStart...]))
    }

    /// Finds the first record with a timestamp at or after `timestamp`; `nil` if all are older.
    ///
    /// - Parameter first: The lowest offset delta to consider.
    public static func firstRecord(
        atOrAfter timestamp: Timestamp, in records: UnsafeRawBufferPointer, of header: BatchHeader,
        from first: Int32 = 0
    ) throws(BatchError) -> (offsetDelta: Int32, timestamp: Timestamp)? {
        var cursor = unsafe RecordCursor(records)
        while let record = try cursor.next() {
            let time = header.timestamp(of: record)
            if time >= timestamp, record.offsetDelta >= first {
                return (record.offsetDelta, time)
            }
        }
        return nil
    }
}
