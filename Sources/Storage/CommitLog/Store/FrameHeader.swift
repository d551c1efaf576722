// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Records

/// The header in front of each batch in a store, which identifies the log and the entry.
///
/// 80 bytes, big-endian:
///
/// ```
///  at size field                            at size field
///   0   4  magic "CWF1"                     40   8  term
///   4   1  version = 1                      48   8  base offset
///   5   1  kind                             56   8  max timestamp (ms)
///   6   2  flags = 0                        64   8  durable index
///   8   4  payload length                   72   4  payload CRC32C
///  12   4  record count                     76   4  header CRC32C of 0..<76
///  16   8  group hash                       80   …  payload
///  24   8  segment salt
///  32   8  index
/// ```
///
/// The payload checksum of a batch is the batch's own, which covers the payload from byte 21 on.
/// The 21 bytes before (base offset, length, leader epoch, magic, checksum) follow from the frame
/// header and are compared with it, so every byte is checked and none is hashed twice. The payload
/// checksum of all other kinds covers the whole payload.
///
/// A skip has no payload. In place of a timestamp it states the number of entries that it covers.
///
/// Each segment has its own salt, so recovery cannot mistake stale bytes of an older file for
/// frames of this one. The group hash identifies the log and exposes writes to a wrong file. The
/// durable index is the highest index known to be synced when the frame was written; with it,
/// recovery can tell damage from a torn tail.
public struct FrameHeader: Sendable, Equatable {
    /// The size of the frame header in bytes.
    public static let size = 80
    static let magicValue: UInt32 = 0x4357_4631
    static let versionValue: UInt8 = 1

    /// The type of a frame.
    public enum Kind: UInt8, Sendable {
        /// A batch of records.
        case batch = 1
        /// Only a durable index, written when a log goes idle. Has no index and no offset of its
        /// own.
        case mark = 2
        /// A replacement for damaged entries, written by `repair`: the offsets it covers are lost.
        case gap = 3
        /// The first entry of a leader's term. Has an index and no offset.
        case noOp = 4
        /// The group's members, encoded by the caller. Has an index and no offset.
        case configuration = 5
        /// The first frame of a segment, with the ``TermHistory`` of all earlier entries. Has neither.
        case head = 6
        /// The log's new start offset, which applies once this entry is committed. Has an index and no
        /// offset.
        case start = 7
        /// Consecutive committed batches of one term, which compaction has removed.
        case skip = 8
        /// The beginning of a transaction in this log. Has an index and no offset.
        case begin = 9
        /// The state of a feature that all replicas agree on. Has an index and no offset.
        case state = 10

        /// Whether a frame of this kind is an entry and has an index.
        public var isEntry: Bool {
            switch self {
            case .batch, .gap, .noOp, .configuration, .start, .skip, .begin, .state: true
            case .mark, .head: false
            }
        }

        /// Whether frames of this kind are entries without records that a leader creates.
        var isControlEntry: Bool {
            switch self {
            case .noOp, .configuration, .start, .begin, .state: true
            case .batch, .mark, .gap, .head, .skip: false
            }
        }
    }

    public var kind: Kind
    public var payloadLength: Int
    public var recordCount: Int
    public var group: UInt64
    public var salt: UInt64
    public var index: LogIndex
    public var term: Term
    public var baseOffset: Offset
    public var maxTimestamp: Timestamp
    public var durableIndex: LogIndex
    public var payloadChecksum: UInt32

    /// The size of the frame in bytes, including its payload.
    public var frameLength: Int { Self.size + payloadLength }
    /// The offset after the last record.
    public var endOffset: Offset { baseOffset.advanced(by: recordCount) }

    /// The index of the first entry from this frame on: its own, or that of the next entry.
    var firstIndex: LogIndex { kind.isEntry ? index : index.next }

    /// The number of entries that an entry's frame covers: more than one only for a skip.
    public var span: Int { kind == .skip ? Int(maxTimestamp.rawValue) : 1 }

    /// The index of the first entry after this frame, unless it is a gap.
    var nextIndex: LogIndex { index.advanced(by: span) }

    /// The most entries, and the most offsets, that one skip covers.
    static let spanMax = Int(Int32.max)

    /// Whether the frame has no records, although it covers offsets that are not lost.
    var isEmptied: Bool { kind == .skip || kind == .batch && payloadLength == BatchHeader.size }

    init(
        kind: Kind, payloadLength: Int, recordCount: Int, group: UInt64, salt: UInt64,
        index: LogIndex, term: Term, baseOffset: Offset, maxTimestamp: Timestamp,
        durableIndex: LogIndex, payloadChecksum: UInt32
    ) {
        self.kind = kind
        self.payloadLength = payloadLength
        self.recordCount = recordCount
        self.group = group
        self.salt = salt
        self.index = index
        self.term = term
        self.baseOffset = baseOffset
        self.maxTimestamp = maxTimestamp
        self.durableIndex = durableIndex
        self.payloadChecksum = payloadChecksum
    }

    /// Writes the header with its checksum.
    func write(to bytes: UnsafeMutableRawBufferPointer) {
        unsafe bytes.storeBigEndian(Self.magicValue, at: 0)
        unsafe bytes.storeBigEndian(Self.versionValue, at: 4)
        unsafe bytes.storeBigEndian(kind.rawValue, at: 5)
        unsafe bytes.storeBigEndian(UInt16(0), at: 6)
        unsafe bytes.storeBigEndian(UInt32(payloadLength), at: 8)
        unsafe bytes.storeBigEndian(UInt32(recordCount), at: 12)
        unsafe bytes.storeBigEndian(group, at: 16)
        unsafe bytes.storeBigEndian(salt, at: 24)
        unsafe bytes.storeBigEndian(index.rawValue, at: 32)
        unsafe bytes.storeBigEndian(term.rawValue, at: 40)
        unsafe bytes.storeBigEndian(baseOffset.rawValue, at: 48)
        unsafe bytes.storeBigEndian(maxTimestamp.rawValue, at: 56)
        unsafe bytes.storeBigEndian(durableIndex.rawValue, at: 64)
        unsafe bytes.storeBigEndian(payloadChecksum, at: 72)
        let checksum = unsafe CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[..<76]))
        unsafe bytes.storeBigEndian(checksum, at: 76)
    }

    /// Appends the header with its checksum.
    func append(to bytes: inout [UInt8]) {
        bytes += repeatElement(0, count: Self.size)
        unsafe bytes.withUnsafeMutableBytes { all in
            unsafe write(
                to: UnsafeMutableRawBufferPointer(rebasing: all[(all.count - Self.size)...]))
        }
    }

    /// The header checksum, which identifies this frame.
    var checksum: UInt32 {
        var bytes = [UInt8](repeating: 0, count: Self.size)
        return unsafe bytes.withUnsafeMutableBytes { buffer in
            unsafe write(to: buffer)
            return unsafe buffer.bigEndian(at: 76)
        }
    }

    /// A defect in a frame header or its payload.
    public enum Flaw: Error, Sendable, Equatable {
        /// The bytes do not begin with the magic value.
        case notAFrame
        case cutShort
        case headerChecksum
        case unsupportedVersion(UInt8)
        case unknownKind(UInt8)
        /// The frame belongs to another log or to an older file.
        case foreign
        /// A field has an impossible value.
        case implausible
        case payloadChecksum
        /// The batch header contradicts the frame header.
        case batchHeader
        /// A valid frame whose index or offset does not follow from its predecessor.
        case outOfSequence
    }

    /// Reads and checks a frame header, but not the payload.
    ///
    /// - Parameters:
    ///   - bytes: The frame's first bytes; the payload may be missing.
    ///   - group: The log's group hash.
    ///   - salt: The segment's salt; `nil` to accept any.
    public init(
        checking bytes: UnsafeRawBufferPointer, group: UInt64, salt: UInt64?
    ) throws(Flaw) {
        guard bytes.count >= Self.size else { throw .cutShort }
        guard unsafe bytes.bigEndian(at: 0, as: UInt32.self) == Self.magicValue else {
            throw .notAFrame
        }
        let stated: UInt32 = unsafe bytes.bigEndian(at: 76)
        guard unsafe CRC32C.checksum(UnsafeRawBufferPointer(rebasing: bytes[..<76])) == stated
        else { throw .headerChecksum }
        let version: UInt8 = unsafe bytes.bigEndian(at: 4)
        guard version == Self.versionValue else { throw .unsupportedVersion(version) }
        let kindValue: UInt8 = unsafe bytes.bigEndian(at: 5)
        guard let kind = Kind(rawValue: kindValue) else { throw .unknownKind(kindValue) }
        self.kind = kind
        payloadLength = unsafe Int(bytes.bigEndian(at: 8, as: UInt32.self))
        recordCount = unsafe Int(bytes.bigEndian(at: 12, as: UInt32.self))
        self.group = unsafe bytes.bigEndian(at: 16)
        self.salt = unsafe bytes.bigEndian(at: 24)
        index = unsafe LogIndex(bytes.bigEndian(at: 32, as: UInt64.self))
        term = unsafe Term(bytes.bigEndian(at: 40, as: UInt64.self))
        baseOffset = unsafe Offset(bytes.bigEndian(at: 48, as: Int64.self))
        maxTimestamp = unsafe Timestamp(rawValue: bytes.bigEndian(at: 56))
        durableIndex = unsafe LogIndex(bytes.bigEndian(at: 64, as: UInt64.self))
        payloadChecksum = unsafe bytes.bigEndian(at: 72)
        guard self.group == group, salt == nil || self.salt == salt else { throw .foreign }
        guard isPlausible else { throw .implausible }
    }

    /// Whether the fields are in the valid range for the frame's kind.
    var isPlausible: Bool {
        guard baseOffset.isPossible, index <= .max, term <= .max else { return false }
        return switch kind {
        case .batch:
            payloadLength >= BatchHeader.size && recordCount > 0 && durableIndex < index
        case .mark: payloadLength == 0 && recordCount == 0 && durableIndex <= index
        case .gap: payloadLength >= GapPayload.size
        case .skip:
            payloadLength == 0 && (1...Int64(Self.spanMax)).contains(maxTimestamp.rawValue)
                && recordCount <= Self.spanMax && durableIndex < index && nextIndex <= .max
        case .noOp, .configuration:
            payloadLength <= TermHistory.payloadSizeMax && recordCount == 0 && durableIndex < index
        case .start:
            payloadLength == StartPayload.size && recordCount == 0 && durableIndex < index
        case .begin:
            payloadLength <= TransactionIdentity.sizeMax && recordCount == 0 && durableIndex < index
        case .state:
            StateEntry.sizes.contains(payloadLength) && recordCount == 0 && durableIndex < index
        case .head:
            payloadLength <= TermHistory.sizeMax && recordCount == 0 && durableIndex <= index
        }
    }

    /// Checks a payload against the frame header.
    ///
    /// - Parameter payload: Exactly ``payloadLength`` bytes.
    public func check(payload: UnsafeRawBufferPointer) throws(Flaw) {
        precondition(payload.count == payloadLength, "payload of \(payload.count) bytes")
        guard kind == .batch else {
            guard unsafe CRC32C.checksum(payload) == payloadChecksum else { throw .payloadChecksum }
            return
        }
        let header = unsafe BatchHeader(reading: payload)
        guard header.baseOffset == baseOffset, header.totalSize == payloadLength,
            header.leaderEpoch == Int32(truncatingIfNeeded: term.rawValue),
            header.magic == BatchHeader.magicValue, header.checksum == payloadChecksum
        else { throw .batchHeader }
        guard unsafe RecordBatch.checksum(of: payload) == payloadChecksum else {
            throw .payloadChecksum
        }
    }
}

extension Offset {
    /// Whether an offset is valid, leaving room for the records of one more frame.
    var isPossible: Bool { self >= .zero && rawValue <= Int64.max - Int64(UInt32.max) }
}

/// The first bytes of a gap's payload, followed by the damaged bytes that the gap replaces.
///
/// ```
///  0  8  index of the next frame
///  8  8  offset of the next record
/// ```
struct GapPayload {
    static let size = 16
    var nextIndex: LogIndex
    var nextOffset: Offset

    init(reading payload: UnsafeRawBufferPointer) {
        nextIndex = unsafe LogIndex(payload.bigEndian(at: 0, as: UInt64.self))
        nextOffset = unsafe Offset(payload.bigEndian(at: 8, as: Int64.self))
    }
}
