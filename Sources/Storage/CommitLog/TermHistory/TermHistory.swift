// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Records

/// The start of each term in a log, its membership changes, and the entries that raised its start, as
/// elections and followers need them.
///
/// ```
/// index   1   2   3   4   5   6   7   8      terms           (1, 1) (2, 4) (5, 8)
/// term    1   1   1   2   2   2   2   5      configurations  1 and 6
///         C           ·       C       ·
/// ```
///
/// Derived from the entries and truncated with them. A separate list of terms that misses a
/// truncation can block later ones forever (KAFKA-10706). The first frame of each segment has a
/// copy, so the term history survives the removal of earlier segments.
public struct TermHistory: Sendable, Equatable {
    /// A term and its first entry.
    public struct TermStart: Sendable, Equatable {
        /// The term.
        public var term: Term
        /// The first entry of the term.
        ///
        /// For the first term of a log that begins after a snapshot: the last entry of the
        /// snapshot.
        public var index: LogIndex
        /// The lowest offset that its entries can have.
        public var offset: Offset

        /// A start with these values.
        public init(term: Term, index: LogIndex, offset: Offset) {
            self.term = term
            self.index = index
            self.offset = offset
        }
    }

    /// An entry that changes the group's members.
    public struct ConfigurationEntry: Sendable, Equatable {
        /// The index of the entry.
        public var index: LogIndex
        /// The members, encoded by the caller.
        public var payload: [UInt8]

        /// An entry with these values.
        public init(index: LogIndex, payload: [UInt8]) {
            self.index = index
            self.payload = payload
        }
    }

    /// An entry that raises the log start offset.
    public struct StartEntry: Sendable, Equatable {
        /// The index of the entry.
        public var index: LogIndex
        /// The log start offset from this entry on.
        public var offset: Offset

        /// An entry with these values.
        public init(index: LogIndex, offset: Offset) {
            self.index = index
            self.offset = offset
        }
    }

    /// The maximum number of terms; older ones are dropped.
    public static let termsMax = 1024
    /// The maximum number of configurations; older ones are dropped.
    ///
    /// Large enough to include the members as of the log's start, unless they change very often.
    public static let configurationsMax = 64
    /// The maximum payload size of a configuration or no-op, in bytes.
    public static let payloadSizeMax = 64 << 10

    /// The starts of the terms, ascending.
    public private(set) var terms: [TermStart] = []
    /// The last membership changes, ascending.
    public private(set) var configurations: [ConfigurationEntry] = []

    /// The last two entries that raise the log start, ascending.
    ///
    /// The first of two is committed, since only then a leader appends another one.
    public private(set) var starts: [StartEntry] = []
    /// The last two states of each tag, ascending; the first of two is committed.
    private(set) var states: [StateEntry] = []

    /// The term history of an empty log.
    public init() {}

    /// The term history of a log that begins after a snapshot.
    init(
        after index: LogIndex, term: Term, offset: Offset, configuration: [UInt8],
        states: [[UInt8]] = []
    ) {
        for payload in states { noteState(StateEntry(index: index, payload: payload)) }
        if term > .zero { terms = [TermStart(term: term, index: index, offset: offset)] }
        if !configuration.isEmpty {
            configurations = [ConfigurationEntry(index: index, payload: configuration)]
        }
    }

    /// The term of the last entry; 0 without entries.
    public var lastTerm: Term { terms.last?.term ?? .zero }

    /// The term of an entry, which may have been removed; `nil` if the term is not known.
    public func term(at index: LogIndex) -> Term? {
        let count = terms.partitionPoint { $0.index <= index }
        return count > 0 ? terms[count - 1].term : nil
    }

    /// Records the next entry of the log.
    @inline(__always)
    mutating func note(term: Term, index: LogIndex, offset: Offset) {
        if term > lastTerm { begin(term, index, offset) }
    }

    private mutating func begin(_ term: Term, _ index: LogIndex, _ offset: Offset) {
        if terms.count == Self.termsMax { terms.removeFirst() }
        terms.append(TermStart(term: term, index: index, offset: offset))
    }

    /// Takes the term of the last downloaded entry, for which a restore has had to assume one.
    mutating func correct(term: Term, before index: LogIndex) {
        guard let first = terms.first, first.index == index.previous, first.term != term else {
            return
        }
        if terms.dropFirst().first?.index == index {
            terms.removeFirst()
        } else {
            terms[0].index = index
        }
    }

    /// Records a membership change.
    mutating func noteConfiguration(_ payload: [UInt8], at index: LogIndex) {
        if configurations.count == Self.configurationsMax { configurations.removeFirst() }
        configurations.append(ConfigurationEntry(index: index, payload: payload))
    }

    /// Records an entry that raises the log start.
    mutating func noteStart(_ entry: StartEntry) {
        if starts.count == 2 { starts.removeFirst() }
        starts.append(entry)
    }

    /// Records a state, unless a snapshot has brought a later version.
    mutating func noteState(_ entry: StateEntry) {
        let earlier = states.indices.filter { states[$0].tag == entry.tag }
        if let last = earlier.last, entry.precedes(states[last]) { return }
        if earlier.count == 2 { states.remove(at: earlier[0]) }
        states.append(entry)
    }

    /// The highest log start offset that is certainly committed, as far as these entries tell.
    var committedStart: Offset { starts.count == 2 ? starts[0].offset : .zero }

    /// Removes the entries after an index.
    ///
    /// - Returns: Whether a configuration was removed, so that an older one has to be looked up.
    mutating func truncate(after index: LogIndex) -> Bool {
        while let last = terms.last, last.index > index { terms.removeLast() }
        let count = configurations.count
        while let last = configurations.last, last.index > index { configurations.removeLast() }
        while let last = starts.last, last.index > index { starts.removeLast() }
        states.removeAll { $0.index > index }
        return configurations.count < count
    }

    /// Checks the invariants that hold between any two calls.
    func checkInvariants(nextIndex: LogIndex, nextOffset: Offset) {
        for (before, after) in zip(terms, terms.dropFirst()) {
            precondition(
                before.term < after.term && before.index < after.index
                    && before.offset <= after.offset, "terms ascend: \(before), \(after)")
        }
        precondition(terms.count <= Self.termsMax, "\(terms.count) terms")
        precondition(
            terms.last.map { $0.index < nextIndex && $0.offset <= nextOffset } ?? true,
            "a term begins behind the end")
        precondition(configurations.count <= Self.configurationsMax, "too many configurations")
        precondition(
            configurations.last.map { $0.index < nextIndex } ?? true,
            "a configuration behind the end")
        precondition(
            starts.last.map { $0.index < nextIndex && $0.offset <= nextOffset } ?? true,
            "a log start behind the end")
        precondition(states.allSatisfy { $0.index < nextIndex }, "a state behind the end")
    }
}

// MARK: - Bytes

extension TermHistory {
    private static let magicValue: UInt32 = 0x4357_4c4e
    /// Histories without log starts have version 1, which earlier releases can read.
    private static let versionValue: UInt32 = 1
    private static let versionWithStarts: UInt32 = 2
    private static let versionWithStates: UInt32 = 3
    private static let headerSize = 16
    private static let termSize = 24
    private static let startSize = 16
    /// The maximum size of an encoded term history in bytes.
    static let sizeMax =
        headerSize + termsMax * termSize + configurationsMax * (12 + payloadSizeMax)
        + 4 + 2 * startSize + 4 + StateEntry.countMax * (10 + StateEntry.sizes.upperBound)

    /// The payload of a segment's first frame and the content of the file `lineage`.
    ///
    /// Big-endian:
    ///
    /// ```
    ///  at size field                                then for each term    for each configuration
    ///   0   4  magic "CWLN"                          8  term               8  index
    ///   4   4  version = 1 to 3                      8  first index        4  length
    ///   8   4  number of terms, at most 1,024        8  first offset       …  payload
    ///  12   4  number of configurations, at most 64
    ///  16   …  terms, then configurations
    /// ```
    ///
    /// Version 2 ends with the log starts: their number, 1 or 2, in 4 bytes, and for each one 8 bytes of
    /// index and 8 of offset. It is written only if there are any. Version 3 may have none, and ends with
    /// the states: their number in 4 bytes, and for each 8 bytes of index, 2 of length, and the payload.
    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        let payloads = configurations.reduce(0) { $0 + 12 + $1.payload.count }
        bytes.reserveCapacity(Self.headerSize + terms.count * Self.termSize + payloads + 4)
        bytes.appendBigEndian(Self.magicValue)
        let version =
            !states.isEmpty
            ? Self.versionWithStates : starts.isEmpty ? Self.versionValue : Self.versionWithStarts
        bytes.appendBigEndian(version)
        bytes.appendBigEndian(UInt32(terms.count))
        bytes.appendBigEndian(UInt32(configurations.count))
        for start in terms {
            bytes.appendBigEndian(start.term.rawValue)
            bytes.appendBigEndian(start.index.rawValue)
            bytes.appendBigEndian(start.offset.rawValue)
        }
        for entry in configurations {
            bytes.appendBigEndian(entry.index.rawValue)
            bytes.appendBigEndian(UInt32(entry.payload.count))
            bytes.append(contentsOf: entry.payload)
        }
        if version >= Self.versionWithStarts { bytes.appendBigEndian(UInt32(starts.count)) }
        for start in starts {
            bytes.appendBigEndian(start.index.rawValue)
            bytes.appendBigEndian(start.offset.rawValue)
        }
        if !states.isEmpty { bytes.appendBigEndian(UInt32(states.count)) }
        for state in states { state.append(to: &bytes) }
        return bytes
    }

    /// Decodes a term history; `nil` if the bytes are invalid.
    ///
    /// The caller has verified their checksum.
    init?(_ bytes: ArraySlice<UInt8>) {
        let isSound = unsafe bytes.withUnsafeBytes { unsafe decode($0) }
        guard isSound else { return nil }
    }

    private mutating func decode(_ raw: UnsafeRawBufferPointer) -> Bool {
        guard raw.count >= Self.headerSize,
            unsafe raw.bigEndian(at: 0, as: UInt32.self) == Self.magicValue
        else { return false }
        let version = unsafe raw.bigEndian(at: 4, as: UInt32.self)
        guard (Self.versionValue...Self.versionWithStates).contains(version) else { return false }
        let termCount = unsafe Int(raw.bigEndian(at: 8, as: UInt32.self))
        let configurationCount = unsafe Int(raw.bigEndian(at: 12, as: UInt32.self))
        guard termCount <= Self.termsMax, configurationCount <= Self.configurationsMax,
            raw.count >= Self.headerSize + termCount * Self.termSize
        else { return false }
        var position = Self.headerSize
        for _ in 0..<termCount {
            let start = unsafe TermStart(
                term: Term(raw.bigEndian(at: position, as: UInt64.self)),
                index: LogIndex(raw.bigEndian(at: position + 8, as: UInt64.self)),
                offset: Offset(raw.bigEndian(at: position + 16, as: Int64.self)))
            if let last = terms.last {
                guard last.term < start.term, last.index < start.index,
                    last.offset <= start.offset
                else { return false }
            }
            terms.append(start)
            position += Self.termSize
        }
        for _ in 0..<configurationCount {
            guard position + 12 <= raw.count else { return false }
            let index = unsafe LogIndex(raw.bigEndian(at: position, as: UInt64.self))
            let length = unsafe Int(raw.bigEndian(at: position + 8, as: UInt32.self))
            position += 12
            guard length <= Self.payloadSizeMax, position + length <= raw.count,
                configurations.last.map({ $0.index < index }) ?? true
            else { return false }
            let payload = unsafe [UInt8](raw[position..<(position + length)])
            configurations.append(ConfigurationEntry(index: index, payload: payload))
            position += length
        }
        guard version >= Self.versionWithStarts else { return position == raw.count }
        var reader = unsafe ByteReader([UInt8](raw[position...]))
        do throws(ByteReader.Malformed) {
            try readStarts(&reader)
            if version == Self.versionWithStates { states = try reader.list(of: StateEntry.init) }
        } catch {
            return false
        }
        let isEmpty = version == Self.versionWithStates ? states.isEmpty : starts.isEmpty
        return reader.isAtEnd && !isEmpty && states.count <= StateEntry.countMax
    }

    private mutating func readStarts(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        let count = try reader.integer(UInt32.self)
        guard count <= 2 else { throw ByteReader.Malformed() }
        for _ in 0..<count {
            let start = StartEntry(
                index: LogIndex(try reader.integer(UInt64.self)),
                offset: Offset(try reader.integer(Int64.self)))
            guard start.offset.isPossible,
                starts.last.map({ $0.index < start.index && $0.offset <= start.offset }) ?? true
            else { throw ByteReader.Malformed() }
            starts.append(start)
        }
    }
}
