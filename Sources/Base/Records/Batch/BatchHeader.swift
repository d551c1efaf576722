// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The header of a batch: the first 61 bytes of a Kafka RecordBatch v2 (KIP-98).
///
/// Big-endian:
///
/// ```
///  at size field                  at size field
///   0   8  base offset            27   8  base timestamp (ms)
///   8   4  batch length           35   8  max timestamp (ms)
///  12   4  leader epoch           43   8  producer id
///  16   1  magic = 2              51   2  producer epoch
///  17   4  CRC32C of 21...        53   4  base sequence
///  21   2  attributes             57   4  record count
///  23   4  last offset delta      61   …  records
/// ```
///
/// Base offset, length and leader epoch are outside of the checksum, so that a server can change
/// them without recomputing it.
public struct BatchHeader: Sendable, Equatable {
    /// The size of the header in bytes.
    public static let size = 61
    /// The position of the first byte that the checksum covers.
    public static let checksumStart = 21
    /// The number of bytes not included in ``batchLength``: the base offset and the length field.
    public static let lengthOverhead = 12
    /// The only format version.
    public static let magicValue: Int8 = 2

    public var baseOffset: Offset
    /// The number of bytes after this field.
    public var batchLength: Int32
    public var leaderEpoch: Int32
    public var magic: Int8
    public var checksum: UInt32
    public var attributes: BatchAttributes
    /// The offset of the last record minus the base offset.
    public var lastOffsetDelta: Int32
    public var baseTimestamp: Timestamp
    public var maxTimestamp: Timestamp
    /// -1 unless the producer is idempotent.
    public var producerID: Int64
    public var producerEpoch: Int16
    public var baseSequence: Int32
    public var recordCount: Int32

    /// Decodes a header without validating it.
    ///
    /// The buffer must have at least ``size`` bytes.
    public init(reading bytes: UnsafeRawBufferPointer) {
        precondition(bytes.count >= Self.size, "a batch header has 61 bytes, not \(bytes.count)")
        baseOffset = unsafe Offset(bytes.bigEndian(at: 0, as: Int64.self))
        batchLength = unsafe bytes.bigEndian(at: 8)
        leaderEpoch = unsafe bytes.bigEndian(at: 12)
        magic = unsafe bytes.bigEndian(at: 16)
        checksum = unsafe bytes.bigEndian(at: 17)
        attributes = unsafe BatchAttributes(rawValue: bytes.bigEndian(at: 21))
        lastOffsetDelta = unsafe bytes.bigEndian(at: 23)
        baseTimestamp = unsafe Timestamp(rawValue: bytes.bigEndian(at: 27))
        maxTimestamp = unsafe Timestamp(rawValue: bytes.bigEndian(at: 35))
        producerID = unsafe bytes.bigEndian(at: 43)
        producerEpoch = unsafe bytes.bigEndian(at: 51)
        baseSequence = unsafe bytes.bigEndian(at: 53)
        recordCount = unsafe bytes.bigEndian(at: 57)
    }

    /// The size of the whole batch in bytes, according to the header; not validated.
    public var totalSize: Int { Int(batchLength) + Self.lengthOverhead }

    /// The offset after the last record.
    public var endOffset: Offset { baseOffset.advanced(by: Int(lastOffsetDelta) + 1) }

    /// The timestamp of a record in the batch.
    ///
    /// Deltas wrap around on overflow, so one batch can contain any two timestamps.
    @inlinable
    public func timestamp(of record: RecordView) -> Timestamp {
        attributes.isLogAppendTime
            ? maxTimestamp : Timestamp(rawValue: baseTimestamp.rawValue &+ record.timestampDelta)
    }

    /// Sets the base offset and the leader epoch in place; the checksum does not cover them.
    public static func stamp(
        _ bytes: UnsafeMutableRawBufferPointer, baseOffset: Offset, leaderEpoch: Int32
    ) {
        unsafe bytes.storeBigEndian(baseOffset.rawValue, at: 0)
        unsafe bytes.storeBigEndian(leaderEpoch, at: 12)
    }

    /// Gives a batch its place among those of an idempotent producer, in place.
    public static func number(
        _ batch: UnsafeMutableRawBufferPointer, producerID: Int64, epoch: Int16, baseSequence: Int32
    ) {
        unsafe batch.storeBigEndian(producerID, at: 43)
        unsafe batch.storeBigEndian(epoch, at: 51)
        unsafe batch.storeBigEndian(baseSequence, at: 53)
        unsafe batch.storeBigEndian(
            RecordBatch.checksum(of: UnsafeRawBufferPointer(batch)), at: 17)
    }

    /// Sets the number of records in place, after some were removed; the batch has to be sealed then.
    package static func setRecordCount(_ batch: UnsafeMutableRawBufferPointer, to count: Int32) {
        unsafe batch.storeBigEndian(count, at: 57)
    }

    /// Sets the fields derived from the records in place: length, attributes, maximum timestamp and
    /// checksum.
    public static func seal(
        _ batch: UnsafeMutableRawBufferPointer, attributes: BatchAttributes, maxTimestamp: Timestamp
    ) {
        unsafe batch.storeBigEndian(Int32(batch.count - lengthOverhead), at: 8)
        unsafe batch.storeBigEndian(attributes.rawValue, at: 21)
        unsafe batch.storeBigEndian(maxTimestamp.rawValue, at: 35)
        unsafe batch.storeBigEndian(
            RecordBatch.checksum(of: UnsafeRawBufferPointer(batch)), at: 17)
    }
}

/// The 16 attribute bits of a batch.
public struct BatchAttributes: RawRepresentable, Sendable, Equatable {
    public var rawValue: UInt16

    public init(rawValue: UInt16) { self.rawValue = rawValue }

    /// The attributes of a producer's batch as a server stores it.
    public init(codec: CompressionCodec) { rawValue = UInt16(codec.rawValue) }

    /// The same attributes, with the server's time for all records.
    public var withLogAppendTime: Self { Self(rawValue: rawValue | 0x08) }

    /// The codec of the records; `nil` if the number is not defined.
    public var codec: CompressionCodec? { CompressionCodec(rawValue: UInt8(rawValue & 0x7)) }
    /// Whether the timestamps are the server's instead of the producer's.
    public var isLogAppendTime: Bool { rawValue & 0x08 != 0 }
    /// Whether the batch belongs to a transaction.
    public var isTransactional: Bool { rawValue & 0x10 != 0 }
    /// Whether the batch has a control marker instead of records.
    public var isControl: Bool { rawValue & 0x20 != 0 }
}

/// The codecs of a batch, with Kafka's numbers.
public enum CompressionCodec: UInt8, Sendable, CaseIterable {
    case none = 0
    case gzip = 1
    case snappy = 2
    case lz4 = 3
    case zstd = 4
}
