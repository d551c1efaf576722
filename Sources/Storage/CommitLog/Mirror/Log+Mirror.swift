// SPDX-License-Identifier: Apache-2.0

package import Records

// A log that copies a partition of another cluster, at the same offsets.
//
// Invariants:
// - until a mark seals the log, every offset is that of the source, and no other writer takes one;
// - a mark with the source's epoch precedes the first offset of that epoch;
// - no producer or open transaction of the source outlasts the seal.
extension Log {
    /// The most offsets of one gap.
    private static let gapMax = Int(Int32.max)

    /// The last mark, which may not be committed; `nil` if the log has none.
    package var mirrorMark: MirrorMark? { mirrorEntry?.mark }

    /// Whether the last mark, if there is one, is committed and durable.
    package var isMirrorSettled: Bool { mirrorEntry.map { $0.index <= durable.index } ?? true }

    /// Whether the log takes only the records of its source.
    package var isMirroring: Bool {
        mirrorEntry.map { $0.mark.phase != .sealed } ?? settings.isMirror
    }

    /// The log start offset that follows from the source's; 0 if the log has its own retention.
    package var followedStart: Offset {
        guard state == .open, !awaitsRewrite else { return .zero }
        var start = settings.followsSource ? sourceStart : .zero
        // The decision to miss offsets outlasts the settings: nothing else ends a transaction before them.
        if let mark = mirrorMark, mark.phase == .copying, let open = firstOpenOffset,
            open < mark.padEnd
        {
            start = max(start, mark.padEnd)
        }
        return min(start, highWatermark)
    }

    /// The number of transactions without a marker.
    package var openTransactionCount: Int { transactions.openCount }

    /// Whether the log has as many open transactions as any log may.
    package var hasTooManyTransactions: Bool {
        transactions.openCount >= TransactionTable.openCountMax
    }

    /// The first offset of the earliest transaction without a marker.
    package var firstOpenOffset: Offset? { transactions.entries.first { $0.end == nil }?.offset }

    /// The payload of the last committed mark, for a follower that restarts its log.
    var committedMirrorState: [UInt8]? {
        termHistory.states.last { $0.tag == .mirror && $0.index <= commitIndex }?.payload
    }

    // MARK: The next entries

    /// The entry with the next mark.
    package func entry(for mark: MirrorMark) -> LogEntry {
        precondition(isMirrorSettled, "the last mark of the mirror is not committed")
        return LogEntry(
            .state, term: term, baseOffset: nextOffset,
            payload: mark.payload(term: term, index: nextIndex))
    }

    /// The entry for a checked batch that keeps its offsets; only its leader epoch changes.
    package func entry(copying batch: BatchBuffer, at offset: Offset) -> LogEntry {
        unsafe BatchHeader.stamp(
            batch.mutableBytes, baseOffset: offset,
            leaderEpoch: Int32(truncatingIfNeeded: term.rawValue))
        return LogEntry(appended: batch)
    }

    /// The entry for the next offsets before an end, which have no records.
    ///
    /// It is an empty batch: a skip would stand for entries that were committed.
    package func gap(before end: Offset) -> LogEntry {
        let count = min(end.distance(from: nextOffset), Self.gapMax)
        precondition(count > 0, "a gap from \(nextOffset) to \(end)")
        let batch = BatchBuffer(capacity: BatchHeader.size)
        batch.setCount(BatchHeader.size)
        let bytes = unsafe batch.mutableBytes
        unsafe BatchHeader.write(
            to: bytes, codec: .none, recordCount: Int32(count), baseTimestamp: .none,
            maxTimestamp: .none)
        unsafe BatchHeader.setRecordCount(bytes, to: 0)
        unsafe BatchHeader.seal(bytes, attributes: .init(codec: .none), maxTimestamp: .none)
        return entry(copying: batch, at: nextOffset)
    }

    /// The markers that abort all open transactions.
    package func abortMarkers(at time: Timestamp) -> [LogEntry] {
        transactions.entries.filter { $0.end == nil }.enumerated().map { index, open in
            entry(
                copying: TransactionOutcome.abort.marker(of: open.transaction.producer, at: time),
                at: nextOffset.advanced(by: index))
        }
    }
}

extension LogEntry {
    /// Whether the entry is the mark of a mirror.
    package var isMirrorMark: Bool { mirrorMark != nil }

    var mirrorMark: MirrorMark? { kind == .state ? MirrorMark(payload: payload.array) : nil }
}
