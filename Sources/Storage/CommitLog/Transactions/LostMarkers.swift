// SPDX-License-Identifier: Apache-2.0

internal import Records

/// A transaction whose outcome a log has lost; readers of committed records skip its records.
package struct HiddenTransaction: Sendable, Equatable {
    package var producerID: Int64
    /// From its first record to its last one; other producers' records may lie in between.
    package var offsets: Range<Int64>
}

/// Aborts the transactions whose markers may be among the entries that a replay misses.
///
/// | the producer's next entry after the loss | its open transaction |
/// |---|---|
/// | a batch or a marker, and only one entry is lost | continues: after a marker, a `begin` would follow |
/// | a batch or a marker, and more entries are lost | is aborted: these may belong to its next transaction |
/// | a `begin` entry, or none | is aborted |
///
/// The result follows from the frames alone, so it needs no derived file. No marker ends such a
/// transaction for Kafka's clients, but a read never continues across lost offsets.
struct LostMarkers {
    /// The size of every marker's batch, in bytes.
    static let markerSize = TransactionOutcome.abort.marker(
        of: ProducerIdentity(id: 0, epoch: 0), at: .none
    ).count

    private(set) var hidden: [HiddenTransaction] = []
    /// For each producer, the entries lost from the first one that may be its marker; never iterated.
    private var lostCounts: [Int64: Int] = [:]
    /// The offset after the last batch of each open transaction; never iterated.
    private var ends: [Int64: Offset] = [:]

    /// Notes consecutive entries that are missing or damaged.
    mutating func noteLoss(entryCount: Int, offsetCount: Int, in table: TransactionTable) {
        // A marker is one entry with one offset.
        let mayHaveMarker = entryCount == 1 ? offsetCount == 1 : offsetCount > 0
        for entry in table.entries where entry.end == nil {
            let id = entry.transaction.producer.id
            guard mayHaveMarker || lostCounts[id] != nil else { continue }
            lostCounts[id] = min(2, lostCounts[id, default: 0] + min(2, entryCount))
        }
    }

    /// Notes a producer's `begin` entry, batch or marker, before the table does.
    mutating func note(
        _ frame: FrameHeader, of producerID: Int64, isMarker: Bool, in table: inout TransactionTable
    ) {
        // The transactions of a mirror have no `begin` entries.
        if let count = lostCounts.removeValue(forKey: producerID),
            count > 1 || frame.kind == .begin
                || table.openEntry(of: producerID)?.transaction.ticket == .unknown
        {
            abort(producerID, at: frame.index, frame.baseOffset, in: &table)
        }
        ends[producerID] = frame.kind == .batch && !isMarker ? frame.endOffset : nil
    }

    /// Ends the replay of a log with this last entry and end offset.
    mutating func finish(at index: LogIndex, _ offset: Offset, in table: inout TransactionTable) {
        for entry in table.entries where entry.end == nil {
            let id = entry.transaction.producer.id
            if lostCounts[id] != nil {
                abort(id, at: index, offset, in: &table)
            } else if entry.transaction.ticket == .unknown {
                // It stays open, and only an abort marker can end it.
                hide(entry)
            }
        }
    }

    private mutating func abort(
        _ producerID: Int64, at index: LogIndex, _ offset: Offset, in table: inout TransactionTable
    ) {
        guard let entry = table.openEntry(of: producerID) else { return }
        hide(entry)
        table.end(producerID, TransactionTable.End(index: index, offset: offset, outcome: .abort))
    }

    private mutating func hide(_ entry: TransactionTable.Entry) {
        let id = entry.transaction.producer.id
        guard let end = ends[id], end > entry.offset else { return }
        hidden.append(
            HiddenTransaction(producerID: id, offsets: entry.offset.rawValue..<end.rawValue))
    }
}
