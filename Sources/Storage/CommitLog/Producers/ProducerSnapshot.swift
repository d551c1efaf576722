// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records

/// The content of the file `producers`: the idempotent producers as of one frame.
///
/// With it, a start need not read all batches.
///
/// Big-endian:
///
/// ```
///  at size field                                  then, for each producer, oldest use first
///   0   4  magic "CWPS"                           8  producer id
///   4   4  version = 1                            2  epoch
///   8   8  group hash                             8  last use, server's clock (ms)
///  16   8  base offset of the segment             1  number of batches, 1 to 5
///  24   8  position in its store                     for each batch, oldest first:
///  32   8  next index at that position            4  first sequence
///  40   8  next offset at that position           4  last sequence
///  48   4  number of producers                    8  base offset
///  52   …  producers                              4  CRC32C of all before
/// ```
///
/// Version 2, for a replica's log, has the term of the last entry (8 bytes) before the producers,
/// which exposes a snapshot of truncated entries. Version 3 has the ``TransactionTable`` after the
/// producers too; it is written only if that is not empty.
///
/// The snapshot is written after the entries it covers are synced, and before the checkpoint that
/// needs it, so only a truncation or the loss of synced data puts it ahead of the log. If it is behind,
/// recovery also reads the frames after its position.
struct ProducerSnapshot: Sendable {
    static let name = "producers"
    /// The snapshot as of a truncation, kept until the next checkpoint.
    ///
    /// It has its own file because a running sync may still write one with the removed entries.
    static let cutName = "producers.cut"
    static let names = [name, cutName]
    static let newSuffix = ".new"
    private static let magicValue: UInt32 = 0x4357_5053
    private static let headerSize = 52
    private static let producerSizeMax = 19 + ProducerWindow.batchesMax * 16
    /// The maximum size of the file in bytes.
    ///
    /// It holds 44 million aborted transactions; with more, each start reads the log.
    static let sizeMax = 1 << 30

    var group: UInt64
    var segment: Offset
    var position: UInt64
    var nextIndex: LogIndex
    var nextOffset: Offset
    /// The term of the entry before ``nextIndex``; `nil` unless this is a replica's log.
    var lastTerm: Term?
    var table: ProducerTable
    var transactions: TransactionTable

    var encoded: [UInt8] {
        var bytes: [UInt8] = []
        bytes.reserveCapacity(Self.headerSize + 4 + table.count * Self.producerSizeMax)
        bytes.appendBigEndian(Self.magicValue)
        let version: UInt32 = !transactions.isEmpty ? 3 : lastTerm == nil ? 1 : 2
        bytes.appendBigEndian(version)
        bytes.appendBigEndian(group)
        bytes.appendBigEndian(segment.rawValue)
        bytes.appendBigEndian(position)
        bytes.appendBigEndian(nextIndex.rawValue)
        bytes.appendBigEndian(nextOffset.rawValue)
        bytes.appendBigEndian(UInt32(table.count))
        if version > 1 { bytes.appendBigEndian(lastTerm?.rawValue ?? 0) }
        table.visit { id, window in
            bytes.appendBigEndian(id)
            bytes.appendBigEndian(window.epoch)
            bytes.appendBigEndian(window.lastUse.rawValue)
            bytes.append(UInt8(window.count))
            for number in 0..<window.count {
                let batch = window.batch(number)
                bytes.appendBigEndian(batch.firstSequence)
                bytes.appendBigEndian(batch.lastSequence)
                bytes.appendBigEndian(batch.baseOffset.rawValue)
            }
        }
        if version > 2 { transactions.append(to: &bytes) }
        bytes.appendBigEndian(CRC32C.checksum(bytes))
        return bytes
    }

    init(
        group: UInt64, segment: Offset, position: UInt64, nextIndex: LogIndex, nextOffset: Offset,
        lastTerm: Term? = nil, table: ProducerTable, transactions: TransactionTable = .init()
    ) {
        self.transactions = transactions
        self.group = group
        self.segment = segment
        self.position = position
        self.nextIndex = nextIndex
        self.nextOffset = nextOffset
        self.lastTerm = lastTerm
        self.table = table
    }

    /// Decodes a snapshot; `nil` if it is damaged, invalid, of another log or of another version.
    ///
    /// Recovery then reads the log instead.
    init?(_ bytes: [UInt8], group: UInt64, limits: ProducerTable.Limits = .init()) {
        let decoded = unsafe bytes.withUnsafeBytes {
            unsafe Self.decode($0, group: group, limits: limits)
        }
        guard let decoded else { return nil }
        self = decoded
    }

    private static func decode(
        _ raw: UnsafeRawBufferPointer, group: UInt64, limits: ProducerTable.Limits
    ) -> Self? {
        guard raw.count >= headerSize + 4,
            unsafe raw.bigEndian(at: 0, as: UInt32.self) == magicValue,
            unsafe raw.bigEndian(at: 8, as: UInt64.self) == group,
            unsafe raw.bigEndian(at: raw.count - 4, as: UInt32.self)
                == CRC32C.checksum(UnsafeRawBufferPointer(rebasing: raw[..<(raw.count - 4)]))
        else { return nil }
        let version: UInt32 = unsafe raw.bigEndian(at: 4)
        guard version == 1 || (2...3).contains(version) && raw.count >= headerSize + 8 + 4 else {
            return nil
        }
        let start = version == 1 ? headerSize : headerSize + 8
        var snapshot = unsafe ProducerSnapshot(
            group: group, segment: Offset(raw.bigEndian(at: 16, as: Int64.self)),
            position: raw.bigEndian(at: 24),
            nextIndex: LogIndex(raw.bigEndian(at: 32, as: UInt64.self)),
            nextOffset: Offset(raw.bigEndian(at: 40, as: Int64.self)),
            lastTerm: version == 1 ? nil : Term(raw.bigEndian(at: headerSize, as: UInt64.self)),
            table: ProducerTable(limits: limits))
        let producers = unsafe UnsafeRawBufferPointer(
            rebasing: raw[start..<(raw.count - 4)])
        var index = 0
        for _ in 0..<(unsafe raw.bigEndian(at: 48, as: UInt32.self)) {
            guard let length = unsafe snapshot.restore(producers, at: index) else { return nil }
            index += length
        }
        guard version > 2 else { return index == producers.count ? snapshot : nil }
        var reader = unsafe ByteReader(Array(producers[index...]))
        guard
            let transactions = try? TransactionTable(
                &reader, before: (snapshot.nextIndex, snapshot.nextOffset)), reader.isAtEnd
        else { return nil }
        snapshot.transactions = transactions
        return snapshot
    }

    /// Reads one producer; returns its encoded length, or `nil` if it is invalid.
    private mutating func restore(_ raw: UnsafeRawBufferPointer, at start: Int) -> Int? {
        guard start + 19 <= raw.count else { return nil }
        let id: Int64 = unsafe raw.bigEndian(at: start)
        let epoch: Int16 = unsafe raw.bigEndian(at: start + 8)
        var window = unsafe ProducerWindow(
            epoch: epoch, lastUse: Timestamp(rawValue: raw.bigEndian(at: start + 10)))
        let count = unsafe Int(raw[start + 18])
        let length = 19 + count * 16
        guard id >= 0, epoch >= 0, (1...ProducerWindow.batchesMax).contains(count),
            start + length <= raw.count
        else { return nil }
        var previous = Offset(-1)
        for index in stride(from: start + 19, to: start + length, by: 16) {
            let batch = unsafe ProducerWindow.Batch(
                firstSequence: raw.bigEndian(at: index),
                lastSequence: raw.bigEndian(at: index + 4),
                baseOffset: Offset(raw.bigEndian(at: index + 8, as: Int64.self)))
            guard batch.firstSequence >= 0, batch.lastSequence >= 0, batch.baseOffset > previous,
                batch.baseOffset < nextOffset
            else { return nil }
            previous = batch.baseOffset
            window.add(batch, batchesMax: table.limits.batchesMax)
        }
        return table.restore(id, window) ? length : nil
    }
}
