// SPDX-License-Identifier: Apache-2.0

/// The reason why a batch is invalid.
public enum BatchError: Error, Sendable, Equatable {
    /// The batch is smaller than a header.
    case tooShort(size: Int)
    /// The batch exceeds the size limit of the log.
    case tooLarge(size: Int, limit: Int)
    /// The length field does not match the size of the batch.
    case lengthMismatch(stated: Int, actual: Int)
    /// The format version is not 2.
    case unsupportedMagic(Int8)
    /// The checksum does not match, so the batch was damaged in transit.
    case checksumMismatch(stated: UInt32, actual: UInt32)
    /// A producer's batch must have base offset 0, since only servers assign offsets.
    case nonZeroBaseOffset(Int64)
    /// The record count is zero or does not match the last offset delta.
    case recordCountMismatch(count: Int32, lastOffsetDelta: Int32)
    /// The batch is a control batch, or is part of a transaction that its request does not name.
    case forbiddenAttributes(UInt16)
    /// The codec number is not defined.
    case unsupportedCodec(UInt8)
    /// The library for the codec is not installed.
    case missingLibrary(of: CompressionCodec, package: String)
    /// The records cannot be decompressed, or exceed the size limit.
    case decompression(CompressionFailure)
    /// The system has not enough memory to decompress or compress the records.
    case outOfMemory
    /// The batch has a producer id without an epoch or a sequence number.
    case incompleteProducerState
    /// A record does not have the required format.
    case malformedRecord(at: Int, RecordFlaw)
    /// A record has a null key, which a compacted topic does not accept.
    case missingKey(at: Int)
    /// The last record is followed by more bytes.
    case trailingBytes(Int)
    /// The maximum timestamp in the header does not match the records.
    case maxTimestampMismatch(stated: Int64, actual: Int64)

    /// A defect in compressed records.
    public enum CompressionFailure: Sendable, Equatable {
        case damaged
        case overLimit(limit: Int)
    }

    /// A defect in one record.
    public enum RecordFlaw: Sendable, Equatable {
        case cutShort
        case badLength
        /// The offset does not follow the previous one, or unused attribute bits are set.
        case irregular
        case badKeyLength
        case badValueLength
        case badHeaders
        case lengthMismatch
    }
}

extension BatchError: CustomStringConvertible {
    public var description: String {
        switch self {
        case .tooShort(let size):
            "a batch must have at least 61 bytes, not \(size)"
        case .tooLarge(let size, let limit):
            "the batch has \(size) bytes, the limit is \(limit)"
        case .lengthMismatch(let stated, let actual):
            "batch length mismatch: declared \(stated) bytes, received \(actual)"
        case .unsupportedMagic(let magic):
            "format version \(magic) is not supported, only 2 is"
        case .checksumMismatch(let stated, let actual):
            "checksum mismatch: stated \(hex(stated)), computed \(hex(actual))"
        case .nonZeroBaseOffset(let offset):
            "a producer's batch must have base offset 0, not \(offset)"
        case .recordCountMismatch(let count, let delta):
            "the record count \(count) does not match the last offset delta \(delta)"
        case .forbiddenAttributes(let bits):
            "the attributes \(hex(UInt32(bits))) contain bits that producers must not set"
        case .unsupportedCodec(let codec):
            "unknown compression codec \(codec)"
        case .missingLibrary(let codec, let package):
            "compression codec \(codec) is not available: its library is missing; install it "
                + "with 'apt-get install \(package)'"
        case .decompression(.damaged):
            "the records cannot be decompressed"
        case .decompression(.overLimit(let limit)):
            "the decompressed records exceed \(limit) bytes"
        case .outOfMemory:
            "out of memory while compressing or decompressing the records"
        case .incompleteProducerState:
            "a producer id needs an epoch and a sequence number"
        case .malformedRecord(let index, let flaw):
            "record \(index) is malformed: \(flaw)"
        case .missingKey(let index):
            "record \(index) has no key, which a compacted topic requires"
        case .trailingBytes(let count):
            "\(count) bytes follow the last record"
        case .maxTimestampMismatch(let stated, let actual):
            "max timestamp mismatch: \(stated) in the batch header, \(actual) in the records"
        }
    }

    private func hex(_ value: UInt32) -> String { "0x" + String(value, radix: 16) }
}
