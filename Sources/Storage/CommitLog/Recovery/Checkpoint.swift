// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// The durable extent of a log at one sync, which bounds the scan of the next recovery.
///
/// The file `checkpoint` has slots of 512 bytes. Checkpoints alternate between the first two, so a
/// torn write leaves the other one intact. A replica's log has two more slots, also used in turn,
/// for checkpoints that cover less than their predecessor because a truncation follows; so these
/// never overwrite a slot that a running sync is writing. A slot, big-endian:
///
/// ```
///  at size field                            at size field
///   0   4  magic "CWCP"                     48   8  recovery segment's base offset
///   4   4  version = 1                      56   8  recovery position in its store
///   8   8  sequence                         64   8  next index at the recovery position
///  16   8  group hash                       72   8  next offset at the recovery position
///  24   8  flags: 0 clean, 1 producers,     80   8  highest timestamp of the segment up to there
///          2 term history                        88   4  checksum of the term history
///  32   8  term                             92  …   zero
///  40   8  log start offset                508   4  CRC32C of 0..<508
/// ```
///
/// Flag 0: the log was closed cleanly. Flag 1: the log had idempotent producers, so their snapshot
/// has to exist. Flag 2: the file `lineage` with that checksum has the term history.
///
/// Everything before the recovery position was synced and verified when the slot was written.
struct Checkpoint: Sendable, Equatable {
    static let slotSize = 512
    private static let magicValue: UInt32 = 0x4357_4350
    private static let versionValue: UInt32 = 1

    var sequence: UInt64
    var group: UInt64
    var isClean: Bool
    var hasProducers = false
    /// The checksum of the ``TermHistory`` at the recovery position, if the file `lineage` exists.
    var termHistoryChecksum: UInt32?
    var term: Term
    var logStartOffset: Offset
    var segment: Offset
    var position: UInt64
    var nextIndex: LogIndex
    var nextOffset: Offset
    var maxTimestamp: Timestamp

    /// The checkpoint of an empty log.
    static func ofEmptyLog(_ group: UInt64) -> Checkpoint {
        Checkpoint(
            sequence: 1, group: group, isClean: false, term: .zero, logStartOffset: .zero,
            segment: .zero, position: UInt64(StoreHeader.size), nextIndex: LogIndex(1),
            nextOffset: .zero, maxTimestamp: .none)
    }

    /// Moves the recovery position to the beginning of a later segment, whose state is not known.
    mutating func move(toSegment base: Offset, _ index: LogIndex) {
        (segment, position) = (base, UInt64(StoreHeader.size))
        (nextIndex, nextOffset) = (index, base)
        (maxTimestamp, termHistoryChecksum) = (.none, nil)
        (isClean, hasProducers) = (false, true)
    }

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.slotSize)
        bytes.appendBigEndian(Self.magicValue)
        bytes.appendBigEndian(Self.versionValue)
        bytes.appendBigEndian(sequence)
        bytes.appendBigEndian(group)
        let flags =
            (isClean ? 1 : 0) | (hasProducers ? 2 : 0) | (termHistoryChecksum != nil ? 4 : 0)
        bytes.appendBigEndian(UInt64(flags))
        bytes.appendBigEndian(term.rawValue)
        bytes.appendBigEndian(logStartOffset.rawValue)
        bytes.appendBigEndian(segment.rawValue)
        bytes.appendBigEndian(position)
        bytes.appendBigEndian(nextIndex.rawValue)
        bytes.appendBigEndian(nextOffset.rawValue)
        bytes.appendBigEndian(maxTimestamp.rawValue)
        bytes.appendBigEndian(termHistoryChecksum ?? 0)
        bytes.append(contentsOf: [UInt8](repeating: 0, count: 508 - bytes.count))
        bytes.appendBigEndian(CRC32C.checksum(bytes))
        return bytes
    }

    /// The file position of the slot for a sequence number.
    static func slotPosition(_ sequence: UInt64) -> UInt64 { (sequence % 2) * UInt64(slotSize) }

    /// Whether all bytes before a frame were synced before this checkpoint was written.
    func covers(bytesBefore frame: FrameHeader, at start: UInt64, in store: StoreHeader) -> Bool {
        guard frame.firstIndex <= nextIndex else { return false }
        guard store.baseOffset == segment else { return store.baseOffset < segment }
        // A position right after the header may have been recorded before the store existed.
        return start <= position && position > UInt64(StoreHeader.size)
    }

    /// The file position of the slot for a checkpoint that covers less than its predecessor.
    ///
    /// It is never the slot of the last such checkpoint: if a crash tears the write, that one has
    /// to remain, because older checkpoints may cover entries that were truncated since.
    static func lowerSlotPosition(in bytes: [UInt8], group: UInt64) -> UInt64 {
        let sequences = [2, 3].map { number -> UInt64 in
            if case .checkpoint(let found) = slot(number, of: bytes, group: group) {
                found.sequence
            } else {
                0
            }
        }
        return (sequences[0] <= sequences[1] ? 2 : 3) * UInt64(slotSize)
    }

    /// The size of the file in bytes with all slots, and with the first two only.
    static let fileSize = 4 * slotSize
    static let shortFileSize = 2 * slotSize

    /// The result of reading the file.
    enum Content {
        case none
        case checkpoint(Checkpoint)
        /// The file has no valid slot.
        case damaged
        case unsupported(version: Int)
    }

    /// Reads the valid slot with the highest sequence number.
    static func read(_ bytes: [UInt8], group: UInt64) -> Content {
        var newest: Checkpoint?
        for number in 0..<4 {
            switch slot(number, of: bytes, group: group) {
            case .checkpoint(let found):
                if found.sequence > newest?.sequence ?? 0 { newest = found }
            case .unsupported(let version): return .unsupported(version: version)
            case .none, .damaged: continue
            }
        }
        return newest.map { .checkpoint($0) } ?? .damaged
    }

    /// Reads one slot; a checkpoint of another log counts as damaged.
    private static func slot(_ number: Int, of bytes: [UInt8], group: UInt64) -> Content {
        let start = number * slotSize
        guard bytes.count >= start + slotSize else { return .none }
        let slice = Array(bytes[start..<(start + slotSize)])
        return unsafe slice.withUnsafeBytes { raw in
            guard unsafe raw.bigEndian(at: 0, as: UInt32.self) == magicValue,
                unsafe raw.bigEndian(at: 508, as: UInt32.self)
                    == CRC32C.checksum(UnsafeRawBufferPointer(rebasing: raw[..<508]))
            else { return .damaged }
            let version: UInt32 = unsafe raw.bigEndian(at: 4)
            guard version <= versionValue else { return .unsupported(version: Int(version)) }
            let found = unsafe Checkpoint(reading: raw)
            return found.group == group && found.isPlausible ? .checkpoint(found) : .damaged
        }
    }

    /// Whether the fields are in their valid ranges.
    private var isPlausible: Bool {
        sequence < .max && term <= .max && position >= UInt64(StoreHeader.size)
            && logStartOffset.isPossible && segment.isPossible && nextOffset.isPossible
            && nextIndex > .zero && nextIndex <= .max
    }

    /// The group hash in a valid slot.
    static func group(_ bytes: [UInt8]) -> UInt64? {
        for slot in 0..<4 {
            let start = slot * slotSize
            guard bytes.count >= start + slotSize else { continue }
            let slice = Array(bytes[start..<(start + slotSize)])
            let group = unsafe slice.withUnsafeBytes {
                unsafe $0.bigEndian(at: 16, as: UInt64.self)
            }
            if case .checkpoint = read(bytes, group: group) { return group }
        }
        return nil
    }

    private init(reading raw: UnsafeRawBufferPointer) {
        sequence = unsafe raw.bigEndian(at: 8)
        group = unsafe raw.bigEndian(at: 16)
        isClean = unsafe raw.bigEndian(at: 24, as: UInt64.self) & 1 != 0
        hasProducers = unsafe raw.bigEndian(at: 24, as: UInt64.self) & 2 != 0
        term = unsafe Term(raw.bigEndian(at: 32, as: UInt64.self))
        logStartOffset = unsafe Offset(raw.bigEndian(at: 40, as: Int64.self))
        segment = unsafe Offset(raw.bigEndian(at: 48, as: Int64.self))
        position = unsafe raw.bigEndian(at: 56)
        nextIndex = unsafe LogIndex(raw.bigEndian(at: 64, as: UInt64.self))
        nextOffset = unsafe Offset(raw.bigEndian(at: 72, as: Int64.self))
        maxTimestamp = unsafe Timestamp(rawValue: raw.bigEndian(at: 80))
        if unsafe raw.bigEndian(at: 24, as: UInt64.self) & 4 != 0 {
            termHistoryChecksum = unsafe raw.bigEndian(at: 88)
        }
    }

    init(
        sequence: UInt64, group: UInt64, isClean: Bool, hasProducers: Bool = false,
        termHistoryChecksum: UInt32? = nil, term: Term, logStartOffset: Offset,
        segment: Offset, position: UInt64, nextIndex: LogIndex, nextOffset: Offset,
        maxTimestamp: Timestamp
    ) {
        self.sequence = sequence
        self.group = group
        self.isClean = isClean
        self.hasProducers = hasProducers
        self.termHistoryChecksum = termHistoryChecksum
        self.term = term
        self.logStartOffset = logStartOffset
        self.segment = segment
        self.position = position
        self.nextIndex = nextIndex
        self.nextOffset = nextOffset
        self.maxTimestamp = maxTimestamp
    }
}
