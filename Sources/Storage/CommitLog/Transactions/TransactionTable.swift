// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records

/// The transactions of a log; it follows from the entries alone, on every replica.
///
/// ```
/// begin ──▶ open ──marker──▶ ended ──the marker is committed──▶ settled: forgotten, or an aborted range
///             ▲                │
///             └───truncation───┘
/// ```
struct TransactionTable: Sendable, Equatable {
    /// A transaction that is not settled.
    struct Entry: Sendable, Equatable {
        var transaction: TransactionIdentity
        /// Its first entry in the log.
        var index: LogIndex
        /// The lowest offset that its records can have.
        var offset: Offset
        var end: End?
    }

    /// The marker of a transaction.
    struct End: Sendable, Equatable {
        var index: LogIndex
        var offset: Offset
        var outcome: TransactionOutcome
    }

    /// The most open transactions with which a leader begins another one.
    static let openCountMax = 10_000

    /// Ascending by index.
    private(set) var entries: [Entry] = []
    private(set) var aborted = AbortedRanges()
    /// No marker lies at or after this offset; 0 for a log without markers.
    private(set) var markersEnd = Offset.zero
    /// The first entry of each producer's open transaction; never iterated.
    private var open: [Int64: LogIndex] = [:]
    /// The first entries of the ended transactions, in the order of their markers.
    private var ended: [LogIndex] = []

    /// Whether the log has nothing of any transaction.
    var isEmpty: Bool { entries.isEmpty && markersEnd == .zero }
    var openCount: Int { open.count }

    /// The open transaction of a producer.
    func openEntry(of producerID: Int64) -> Entry? {
        open.isEmpty ? nil : open[producerID].map { entries[position(of: $0)] }
    }

    private func position(of index: LogIndex) -> Int { entries.partitionPoint { $0.index < index } }

    // MARK: Entries of the log

    /// Notes a `begin` entry.
    ///
    /// If the producer has an open transaction, damage has taken its marker. It counts as aborted then, so
    /// that no reader sees records that may not be committed.
    mutating func begin(_ transaction: TransactionIdentity, at index: LogIndex, _ offset: Offset) {
        precondition(entries.last?.index ?? .zero < index, "entry \(index) is noted twice")
        end(transaction.producer.id, End(index: index, offset: offset, outcome: .abort))
        entries.append(Entry(transaction: transaction, index: index, offset: offset))
        open[transaction.producer.id] = index
    }

    /// Notes a transactional batch, which begins its transaction if the log lacks the `begin` entry.
    mutating func note(_ producer: ProducerIdentity, at index: LogIndex, _ offset: Offset) {
        guard openEntry(of: producer.id)?.transaction.producer != producer else { return }
        begin(
            TransactionIdentity(id: .unknown, producer: producer, ticket: .unknown), at: index,
            offset)
    }

    /// Notes a marker.
    mutating func end(_ producerID: Int64, _ end: End) {
        guard let index = open.removeValue(forKey: producerID) else { return }
        entries[position(of: index)].end = end
        ended.append(index)
    }

    /// Aborts the open transactions without markers.
    mutating func abortAll(at index: LogIndex, _ offset: Offset) {
        for entry in entries where entry.end == nil {
            end(entry.transaction.producer.id, End(index: index, offset: offset, outcome: .abort))
        }
    }

    /// Notes a whole batch of the log, which may be part of a transaction or its marker.
    mutating func note(batch: UnsafeRawBufferPointer, at index: LogIndex, _ offset: Offset) {
        let header = unsafe BatchHeader(reading: batch)
        guard header.attributes.isTransactional else { return }
        guard header.attributes.isControl else { return note(header.producer, at: index, offset) }
        markersEnd = max(markersEnd, offset.advanced(by: 1))
        guard let outcome = unsafe TransactionOutcome(marker: batch) else { return }
        end(header.producerID, End(index: index, offset: offset, outcome: outcome))
    }

    /// Settles the transactions whose markers are among the committed entries.
    mutating func settle(through committed: LogIndex) {
        var count = 0
        for index in ended {
            let position = position(of: index)
            guard let end = entries[position].end, end.index <= committed else { break }
            let entry = entries.remove(at: position)
            count += 1
            guard end.outcome == .abort, entry.offset < end.offset else { continue }
            markersEnd = max(markersEnd, end.offset)
            aborted.append(
                .init(
                    producerID: entry.transaction.producer.id, first: entry.offset, end: end.offset)
            )
        }
        if count > 0 { ended.removeFirst(count) }
    }

    /// Reverts the entries after an index.
    mutating func truncate(after last: LogIndex) {
        guard entries.contains(where: { max($0.index, $0.end?.index ?? .zero) > last }) else {
            return
        }
        entries.removeAll { $0.index > last }
        for position in entries.indices where entries[position].end?.index ?? .zero > last {
            entries[position].end = nil
        }
        index()
    }

    /// Forgets the aborted transactions before an offset, whose records are gone for good.
    mutating func forget(before offset: Offset) {
        aborted.removeAll(before: offset)
        if markersEnd <= offset, aborted.isEmpty, entries.isEmpty { markersEnd = .zero }
    }

    /// Takes back the settled transactions of records that were evicted.
    mutating func restore(_ ranges: [AbortedRanges.Range], markersEnd end: Offset) {
        aborted.merge(ranges)
        markersEnd = max(markersEnd, end, aborted.end)
    }

    /// Derives the look-up structures from the entries.
    private mutating func index() {
        open = [:]
        for entry in entries where entry.end == nil {
            open[entry.transaction.producer.id] = entry.index
        }
        ended = entries.compactMap { entry in entry.end.map { ($0.index, $0.offset, entry.index) } }
            .sorted(by: <).map(\.2)
    }

    func checkInvariants(nextIndex: LogIndex) {
        precondition(open.count + ended.count == entries.count, "a transaction is not indexed")
        precondition(
            entries.allSatisfy { max($0.index, $0.end?.index ?? .zero) < nextIndex },
            "a transaction lies behind the end")
    }
}

// MARK: - Bytes

extension TransactionTable {
    /// Appends the table, big-endian.
    ///
    /// ```
    /// 8  end of the markers        transaction  …  identity, as in a begin entry    range  8  producer id
    /// 4  number of transactions                 8  first index                             8  first offset
    /// …  transactions                           8  first offset                            8  end offset
    /// 4  number of ranges                       8  index of the marker, or 0
    /// …  ranges                                 9  with a marker: its offset, outcome
    /// ```
    func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(markersEnd.rawValue)
        bytes.appendBigEndian(UInt32(entries.count))
        for entry in entries {
            entry.transaction.append(to: &bytes)
            bytes.appendBigEndian(entry.index.rawValue)
            bytes.appendBigEndian(entry.offset.rawValue)
            bytes.appendBigEndian(entry.end?.index.rawValue ?? 0)
            guard let end = entry.end else { continue }
            bytes.appendBigEndian(end.offset.rawValue)
            bytes.append(end.outcome.rawValue)
        }
        bytes.appendBigEndian(UInt32(aborted.count))
        for range in aborted.all {
            for field in [range.producerID, range.first.rawValue, range.end.rawValue] {
                bytes.appendBigEndian(field)
            }
        }
    }

    /// Reads the table of a log that ends before an index and an offset.
    init(_ reader: inout ByteReader, before next: (index: LogIndex, offset: Offset))
        throws(ByteReader.Malformed)
    {
        self.init()
        markersEnd = Offset(try reader.integer(Int64.self))
        entries = try reader.list(of: Self.entry)
        for _ in 0..<(try reader.integer(UInt32.self)) {
            let range = AbortedRanges.Range(
                producerID: try reader.integer(), first: Offset(try reader.integer(Int64.self)),
                end: Offset(try reader.integer(Int64.self)))
            guard range.end >= aborted.end, range.end <= next.offset else {
                throw ByteReader.Malformed()
            }
            aborted.append(range)
        }
        guard zip(entries, entries.dropFirst()).allSatisfy({ $0.index < $1.index }),
            entries.allSatisfy({ max($0.index, $0.end?.index ?? .zero) < next.index })
        else { throw ByteReader.Malformed() }
        index()
        let ends = [aborted.end] + ended.compactMap { entries[position(of: $0)].end?.offset }
        guard open.count + ended.count == entries.count,
            zip(ends, ends.dropFirst() + [next.offset]).allSatisfy(<=)
        else { throw ByteReader.Malformed() }
    }

    private static func entry(_ reader: inout ByteReader) throws(ByteReader.Malformed) -> Entry {
        var entry = Entry(
            transaction: try TransactionIdentity(&reader),
            index: LogIndex(try reader.integer(UInt64.self)),
            offset: Offset(try reader.integer(Int64.self)))
        let index = LogIndex(try reader.integer(UInt64.self))
        guard index > .zero else { return entry }
        entry.end = End(
            index: index, offset: Offset(try reader.integer(Int64.self)),
            outcome: try TransactionOutcome(&reader))
        return entry
    }
}

extension TransactionIdentity {
    /// The payload of a ``FrameHeader/Kind/begin`` entry.
    var payload: [UInt8] {
        var bytes: [UInt8] = []
        append(to: &bytes)
        return bytes
    }

    /// Reads a payload; `nil` if it is malformed.
    init?(payload: [UInt8]) {
        var reader = ByteReader(payload)
        guard let read = try? TransactionIdentity(&reader), reader.isAtEnd else { return nil }
        self = read
    }
}
