// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import CommitLog
public import RaftCore
public import Records

/// The journal's record of one group.
///
/// 128 bytes, so that no record spans two sectors of 512 bytes; big-endian:
///
/// ```
///  at size field                            at size field
///   0   4  magic "CWHS"                     56   8  term
///   4   1  version = 1                      64   8  vote: node
///   5   1  flags: 0 voted, 1 forgotten,     72   8  vote: incarnation
///          2 head of the file, 3 cleaned    80   8  commit hint
///   6   2  age of the last entry's term     88   8  durable index
///   8   4  partition                        96   8  durable end offset
///  12   4  number of pinned entries        104   8  durable log start offset
///  16   8  group: high                     112   8  horizon
///  24   8  group: low                      120   4  CRC32C of 0..<120
///  32   8  number of the record in its file 124  3  zero
///  40   8  number of records known to be   127   1  0xc5
///          synced
///  48   8  incarnation of the replica
/// ```
///
/// The head has version 2 while the store's write-ahead log must have a manifest. Releases that would not
/// replay it refuse such a journal.
///
/// The number ties a record to its position. The disk writes a sector completely or not at all, so
/// a power cut leaves an unsynced record complete or zero; a partial write by a killed process ends
/// in zeros. Both lack the last byte, which marks the slot as empty. Any other invalid record is
/// damage, and so is an empty slot before records known to be synced.
public struct HardStateRecord: Sendable, Equatable {
    static let size = 128
    private static let magicValue: UInt32 = 0x4357_4853
    private static let versionValue: UInt8 = 1
    private static let walVersionValue: UInt8 = 2
    private static let endValue: UInt8 = 0xc5
    private static let checksumPosition = 120

    /// The replica's group.
    public var group: RaftGroupID
    /// The incarnation of the replica (``ReplicaID/incarnation``).
    public var incarnation: UInt64
    /// The replica's term and vote.
    public var state: HardState
    /// An entry that is committed and durable on this replica; a hint for startup.
    public var commit: LogIndex
    /// The committed and synced extent of the log at the time of writing; a log that ends earlier
    /// has lost records.
    public var durable: DurableExtent
    /// The number of synced entries after ``durable``, which were not known to be committed.
    var pinnedCount: UInt32 = 0
    /// The term of the entry at ``lastIndex``; zero if it is not known.
    var lastTerm = Term.zero
    /// The part of the log that may lack tombstones.
    package var purge = PurgeExtent.none
    /// Whether the group was removed from this store, so that its earlier records are obsolete.
    public var isForgotten: Bool
    /// Whether this is the file's head, which only states the number of synced records.
    var isHead = false
    /// Whether this is a head with version 2.
    var expectsWAL = false

    /// Creates a record.
    public init(
        group: RaftGroupID, incarnation: UInt64, state: HardState, commit: LogIndex = .zero,
        durable: DurableExtent = .none, isForgotten: Bool = false
    ) {
        self.group = group
        self.incarnation = incarnation
        self.state = state
        self.commit = commit
        self.durable = durable
        self.isForgotten = isForgotten
    }

    /// The last entry that was synced without being known to be committed; zero if there is none.
    package var pinnedIndex: LogIndex {
        pinnedCount == 0 ? .zero : LogIndex(durable.index.rawValue &+ UInt64(pinnedCount))
    }

    /// The last entry that the record knows to be synced.
    var lastIndex: LogIndex { max(pinnedIndex, durable.index) }

    /// That entry, which tells the log from a copy with entries that a leader has replaced since.
    package var lastEntry: EntryWitness { EntryWitness(index: lastIndex, term: lastTerm) }

    /// The distance of ``lastTerm`` from the replica's term, plus one; 0 if it is unknown or too far.
    private var termAge: UInt16 {
        guard lastTerm > .zero, lastTerm <= state.term else { return 0 }
        return UInt16(exactly: state.term.rawValue - lastTerm.rawValue + 1) ?? 0
    }

    /// The first record of a file.
    static func head(expectsWAL: Bool) -> HardStateRecord {
        var head = HardStateRecord(
            group: RaftGroupID(high: 0, low: 0, partition: 0), incarnation: 0, state: HardState())
        head.isHead = true
        head.expectsWAL = expectsWAL
        return head
    }

    private var flags: UInt8 {
        (state.vote == nil ? 0 : 1) | (isForgotten ? 2 : 0) | (isHead ? 4 : 0)
            | (purge.isCleaned ? 8 : 0)
    }

    /// Appends the encoded record, with its number in the file.
    func append(to bytes: inout [UInt8], number: UInt64, synced: UInt64) {
        let start = bytes.count
        bytes.appendBigEndian(Self.magicValue)
        bytes.appendBigEndian(expectsWAL ? Self.walVersionValue : Self.versionValue)
        bytes.appendBigEndian(flags)
        bytes.appendBigEndian(termAge)
        bytes.appendBigEndian(group.partition)
        bytes.appendBigEndian(pinnedCount)
        bytes.appendBigEndian(group.high)
        bytes.appendBigEndian(group.low)
        bytes.appendBigEndian(number)
        bytes.appendBigEndian(synced)
        bytes.appendBigEndian(incarnation)
        bytes.appendBigEndian(state.term.rawValue)
        bytes.appendBigEndian(state.vote?.node ?? 0)
        bytes.appendBigEndian(state.vote?.incarnation ?? 0)
        bytes.appendBigEndian(commit.rawValue)
        bytes.appendBigEndian(durable.index.rawValue)
        bytes.appendBigEndian(durable.end.rawValue)
        bytes.appendBigEndian(durable.start.rawValue)
        bytes.appendBigEndian(purge.horizon.rawValue)
        let checksum = unsafe bytes.withUnsafeBytes {
            unsafe CRC32C.checksum(UnsafeRawBufferPointer(rebasing: $0[start...]))
        }
        bytes.appendBigEndian(checksum)
        bytes.appendBigEndian(UInt32(Self.endValue))
    }

    /// The content of a record's slot.
    enum Reading: Equatable {
        case record(HardStateRecord, synced: UInt64)
        /// The slot was never written, or not completely.
        case empty
        case damaged
        case unsupported(version: Int)
    }

    /// Reads the record with a given number; the bytes may end early.
    static func read(_ bytes: ArraySlice<UInt8>, number: UInt64) -> Reading {
        guard bytes.count == size else { return .empty }
        return unsafe bytes.withUnsafeBytes { raw in
            let summed = unsafe UnsafeRawBufferPointer(rebasing: raw[..<checksumPosition])
            let sum = unsafe CRC32C.checksum(summed)
            guard unsafe raw.bigEndian(at: 0, as: UInt32.self) == magicValue,
                unsafe raw.bigEndian(at: checksumPosition, as: UInt32.self) == sum
            else { return unsafe raw[size - 1] == 0 ? .empty : .damaged }
            let version: UInt8 = unsafe raw.bigEndian(at: 4)
            guard version == versionValue || version == walVersionValue && number == 0 else {
                return .unsupported(version: Int(version))
            }
            guard unsafe raw.bigEndian(at: 32, as: UInt64.self) == number else { return .damaged }
            let record = unsafe HardStateRecord(reading: raw)
            return unsafe .record(record, synced: raw.bigEndian(at: 40))
        }
    }

    /// Decodes a record whose checksum was verified.
    private init(reading raw: UnsafeRawBufferPointer) {
        let flags: UInt8 = unsafe raw.bigEndian(at: 5)
        let vote = unsafe ReplicaID(node: raw.bigEndian(at: 64), incarnation: raw.bigEndian(at: 72))
        unsafe self.init(
            group: RaftGroupID(
                high: raw.bigEndian(at: 16), low: raw.bigEndian(at: 24),
                partition: raw.bigEndian(at: 8)),
            incarnation: raw.bigEndian(at: 48),
            state: HardState(
                term: Term(raw.bigEndian(at: 56, as: UInt64.self)),
                vote: flags & 1 != 0 ? vote : nil),
            commit: LogIndex(raw.bigEndian(at: 80, as: UInt64.self)),
            durable: DurableExtent(
                start: Offset(raw.bigEndian(at: 104, as: Int64.self)),
                index: LogIndex(raw.bigEndian(at: 88, as: UInt64.self)),
                end: Offset(raw.bigEndian(at: 96, as: Int64.self))),
            isForgotten: flags & 2 != 0)
        isHead = flags & 4 != 0
        pinnedCount = unsafe raw.bigEndian(at: 12)
        let age = UInt64(unsafe raw.bigEndian(at: 6, as: UInt16.self))
        if age > 0, age <= state.term.rawValue { lastTerm = Term(state.term.rawValue - age + 1) }
        purge = unsafe PurgeExtent(
            horizon: Offset(raw.bigEndian(at: 112, as: Int64.self)), isCleaned: flags & 8 != 0)
        expectsWAL = unsafe raw[4] == Self.walVersionValue
    }
}
