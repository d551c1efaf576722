// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Faults
internal import Records
internal import Threading

// Markers and aborted records have offsets, but do not count among the last records of a partition.
extension Partition {
    /// Limit of bytes that are read to find the last records.
    private static let lastRecordsBytesMax = 16 << 20

    /// The offset from which a reader gets a number of records before a snapshot ends.
    ///
    /// Where that takes too much reading, the result is an offset from which it gets fewer.
    func offset(
        ofLast count: Int64, in snapshot: LogSnapshot, isolation: Isolation
    ) async throws(Fault) -> Offset {
        let bounds = snapshot.logStartOffset.rawValue..<snapshot.highWatermark.rawValue
        let count = min(max(0, count), bounds.upperBound - bounds.lowerBound)
        let start = Offset(bounds.upperBound - count)
        // An aborted transaction that ends after the start may have records before its marker.
        guard count > 0, start > snapshot.logStartOffset,
            start < max(snapshot.markersEnd, snapshot.cleanOffset)
        else {
            return start
        }
        // The search never waits for the bucket.
        let local = bounds.clamped(to: snapshot.localStart.rawValue..<Int64.max)
        guard !local.isEmpty else { return start }
        return try await disk.readers.run { () throws(Fault) in
            min(start, Offset(self.searchBack(for: count, in: local, isolation: isolation)))
        }
    }

    /// Counts records in windows of doubling size, from the end towards the start.
    private func searchBack(for count: Int64, in bounds: Range<Int64>, isolation: Isolation)
        -> Int64
    {
        var (end, span, missing) = (bounds.upperBound, count + 64, count)
        var budget = Self.lastRecordsBytesMax
        while end > bounds.lowerBound {
            let start = max(bounds.lowerBound, end - span)
            guard let batches = visibleOffsets(in: start..<end, isolation: isolation, &budget)
            else { break }
            for offsets in batches.reversed() {
                if offsets.count >= missing { return offsets.upperBound - missing }
                missing -= Int64(offsets.count)
            }
            (end, span) = (start, span * 2)
        }
        return end
    }

    /// The offsets of each batch that a reader sees in a window; `nil` if the budget of bytes ends or a
    /// read fails.
    private func visibleOffsets(
        in window: Range<Int64>, isolation: Isolation, _ budget: inout Int
    ) -> [Range<Int64>]? {
        var (next, batches) = (Offset(window.lowerBound), [Range<Int64>]())
        while next.rawValue < window.upperBound {
            // The reader meets the same fault if it needs these records.
            guard budget > 0,
                let found = try? readStored(
                    from: next, bytesMax: 64 << 10, isolation: isolation, mayBlock: true)
            else { return nil }
            guard !found.isEmpty else { break }
            budget -= found.byteCount
            found.filtered(for: isolation).forEachBatch { batch in
                let header = BatchHeader(reading: batch)
                let (first, count) = (header.baseOffset.rawValue, Int64(header.lastOffsetDelta) + 1)
                if header.recordCount > 0 {
                    batches.append((first..<first + count).clamped(to: window))
                }
            }
            next = found.nextOffset
        }
        return batches
    }
}
