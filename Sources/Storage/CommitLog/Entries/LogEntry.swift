// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Records

/// Immutable shared bytes: a slice of data that was read or received.
///
/// `@unchecked Sendable`: the memory is never written after it was wrapped, and the owner, which is
/// retained here, keeps it alive.
@safe
public struct EntryBytes: @unchecked Sendable {
    private let owner: AnyObject
    let bytes: UnsafeRawBufferPointer

    /// Wraps bytes that `owner` keeps alive and unchanged.
    public init(_ bytes: UnsafeRawBufferPointer, keptBy owner: AnyObject) {
        unsafe self.bytes = bytes
        self.owner = owner
    }

    /// Copies a buffer.
    public init(copying bytes: UnsafeRawBufferPointer) {
        let memory = EntryMemory(count: bytes.count)
        unsafe memory.bytes.copyMemory(from: bytes)
        unsafe self.init(UnsafeRawBufferPointer(memory.bytes), keptBy: memory)
    }

    /// Copies an array.
    public init(copying bytes: [UInt8]) {
        self = unsafe bytes.withUnsafeBytes { unsafe EntryBytes(copying: $0) }
    }

    /// The number of bytes.
    public var count: Int { unsafe bytes.count }

    /// Calls `body` with the bytes, which are valid during the call only.
    public func withBytes<Value, Failure: Error>(
        _ body: (UnsafeRawBufferPointer) throws(Failure) -> Value
    ) throws(Failure) -> Value {
        try unsafe body(bytes)
    }

    /// A copy of the bytes.
    public var array: [UInt8] { unsafe [UInt8](bytes) }
}

/// Memory for reads, freed with the last slice that refers to it.
@safe
final class EntryMemory {
    let bytes: UnsafeMutableRawBufferPointer

    init(count: Int) {
        unsafe bytes = .allocate(byteCount: count, alignment: 8)
    }

    deinit {
        unsafe bytes.deallocate()
    }
}

/// One entry of a log, as replicas exchange it.
///
/// The entry does not include its index: entries are sent in sequence, with the index of the first.
public struct LogEntry: Sendable {
    /// The term of the leader that created the entry.
    public var term: Term
    /// The type: a batch or a control entry.
    public var kind: FrameHeader.Kind
    /// The offset of its first record; the next offset if it has no records.
    public var baseOffset: Offset
    /// The number of records.
    public var recordCount: Int
    /// The highest timestamp of its records; for a skip, its ``span``.
    public var maxTimestamp: Timestamp
    /// The payload checksum from the frame header.
    public var payloadChecksum: UInt32
    /// A batch with base offset and leader epoch stamped, or the payload of a control entry.
    public var payload: EntryBytes

    /// An entry with these values; use ``check()`` to validate them.
    public init(
        term: Term, kind: FrameHeader.Kind, baseOffset: Offset, recordCount: Int,
        maxTimestamp: Timestamp, payloadChecksum: UInt32, payload: EntryBytes
    ) {
        self.term = term
        self.kind = kind
        self.baseOffset = baseOffset
        self.recordCount = recordCount
        self.maxTimestamp = maxTimestamp
        self.payloadChecksum = payloadChecksum
        self.payload = payload
    }

    /// Creates a control entry: a no-op, a configuration, a log start, a state or the beginning of a
    /// transaction.
    public init(
        _ kind: FrameHeader.Kind, term: Term, baseOffset: Offset, payload: [UInt8] = []
    ) {
        precondition(kind.isControlEntry, "\(kind) is made by the log alone")
        self.init(
            term: term, kind: kind, baseOffset: baseOffset, recordCount: 0, maxTimestamp: .none,
            payloadChecksum: CRC32C.checksum(payload), payload: EntryBytes(copying: payload))
    }

    /// Creates an entry from an appended batch, sharing the buffer's memory.
    ///
    /// The buffer must not be changed afterwards.
    public init(appended batch: BatchBuffer) {
        let header = unsafe BatchHeader(reading: batch.bytes)
        unsafe self.init(
            term: Term(UInt64(UInt32(bitPattern: header.leaderEpoch))), kind: .batch,
            baseOffset: header.baseOffset, recordCount: Int(header.lastOffsetDelta) + 1,
            maxTimestamp: header.maxTimestamp, payloadChecksum: header.checksum,
            payload: EntryBytes(batch.bytes, keptBy: batch))
    }

    init(_ frame: FrameHeader, payload: EntryBytes) {
        self.init(
            term: frame.term, kind: frame.kind, baseOffset: frame.baseOffset,
            recordCount: frame.recordCount, maxTimestamp: frame.maxTimestamp,
            payloadChecksum: frame.payloadChecksum, payload: payload)
    }

    /// The size of the entry in a log, in bytes.
    public var size: Int { FrameHeader.size + payload.count }

    /// The offset after its last record.
    public var endOffset: Offset { baseOffset.advanced(by: recordCount) }

    /// The number of indexes that the entry covers: more than one only for a skip.
    public var span: Int { kind == .skip ? Int(maxTimestamp.rawValue) : 1 }

    /// Whether compaction has removed some or all of the entry's records.
    package var isCleaned: Bool {
        guard kind == .batch else { return kind == .skip }
        return unsafe Int(BatchHeader(reading: payload.bytes).recordCount) != recordCount
    }

    /// The last entries of a skip; `nil` if it cannot have them at this offset.
    package func suffix(_ count: Int, from offset: Offset) -> LogEntry? {
        guard kind == .skip, (1...span).contains(count), (baseOffset...endOffset).contains(offset)
        else { return nil }
        var rest = self
        (rest.baseOffset, rest.recordCount) = (offset, endOffset.distance(from: offset))
        rest.maxTimestamp = Timestamp(rawValue: Int64(count))
        return rest
    }

    /// Validates an entry from another node: its fields, and its payload against them.
    ///
    /// The records of a batch are not checked, since the leader has done that.
    public func check() throws(FrameHeader.Flaw) {
        guard kind == .batch || kind == .skip || kind.isControlEntry, term > .zero else {
            throw .implausible
        }
        let frame = FrameHeader(
            kind: kind, payloadLength: payload.count, recordCount: recordCount, group: 0, salt: 0,
            index: LogIndex(1), term: term, baseOffset: baseOffset, maxTimestamp: maxTimestamp,
            durableIndex: .zero, payloadChecksum: payloadChecksum)
        guard frame.isPlausible else { throw .implausible }
        try unsafe frame.check(payload: payload.bytes)
        if kind == .start, StartPayload.offset(payload.array, at: baseOffset) == nil {
            throw .implausible
        }
        if kind == .begin, TransactionIdentity(payload: payload.array) == nil { throw .implausible }
        if kind == .state, !StateEntry.isValid(payload.array, at: baseOffset) { throw .implausible }
        guard kind == .batch else { return }
        let header = unsafe BatchHeader(reading: payload.bytes)
        guard Int(header.lastOffsetDelta) + 1 == recordCount, header.maxTimestamp == maxTimestamp
        else { throw .batchHeader }
    }
}

extension LogEntry: Equatable {
    /// Whether two entries have the same fields and bytes.
    public static func == (left: LogEntry, right: LogEntry) -> Bool {
        guard left.term == right.term, left.kind == right.kind,
            left.baseOffset == right.baseOffset, left.recordCount == right.recordCount,
            left.maxTimestamp == right.maxTimestamp, left.payloadChecksum == right.payloadChecksum
        else { return false }
        return unsafe left.payload.bytes.elementsEqual(right.payload.bytes)
    }
}
