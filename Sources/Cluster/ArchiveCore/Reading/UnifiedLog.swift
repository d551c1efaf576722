// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import Bytes
package import ClusterCore
package import CommitLog
package import Records

/// A read-only view of all of a log's retained records, on the disk and in the bucket.
///
/// The methods mirror those of ``CommitLog/LogSnapshot``. They block on the bucket only if they
/// need records that were evicted from the disk, and they read one object at a time.
package struct UnifiedLog: Sendable {
    /// The offset and the timestamp of a record that a search by timestamp has found.
    package typealias Match = (offset: Offset, timestamp: Timestamp)

    /// The smallest read that triggers prefetching, in bytes; smaller reads are assumed to be
    /// lookups.
    private static let sequentialSize = 128 << 10

    package private(set) var snapshot: LogSnapshot
    private let log: LogID
    /// The bucket, or a cache in front of it; `nil` if reads from the bucket must fail.
    private let source: (any ObjectSource)?

    /// Combines a snapshot of the local log with the source of its archived objects.
    ///
    /// - Parameter source: `nil` to fail every call that needs the bucket.
    package init(_ snapshot: LogSnapshot, of log: LogID, from source: (any ObjectSource)?) {
        self.snapshot = snapshot
        self.log = log
        self.source = source
    }

    package var logStartOffset: Offset { snapshot.logStartOffset }
    package var highWatermark: Offset { snapshot.highWatermark }

    /// Returns the part of the log that is visible at an isolation level.
    package func limited(to isolation: Isolation) -> UnifiedLog {
        UnifiedLog(snapshot.limited(to: isolation), of: log, from: source)
    }

    /// The offset before which records are read from the archive instead of the disk.
    private var end: Offset { min(snapshot.localStart, snapshot.highWatermark) }

    // MARK: Records

    /// Reads whole batches; a read of archived batches stays within one object.
    package func read(
        from offset: Offset, bytesMax: Int,
        into memory: @escaping BatchMemory.Source = BatchMemory.heap
    ) throws(UnifiedLogError) -> FetchedBatches {
        var next = offset
        if let found = try readEvicted(from: &next, bytesMax: bytesMax, into: memory) {
            return found
        }
        return try onDisk { () throws(LogError) in
            try snapshot.read(from: next, bytesMax: bytesMax, verifying: true, into: memory).batches
        }
    }

    /// Reads like ``read(from:bytesMax:into:)``, but never from the disk.
    ///
    /// - Parameter next: The first offset to read; the call moves it past objects without records.
    /// - Returns: `nil` if the read has to continue on the disk.
    package func readEvicted(
        from next: inout Offset, bytesMax: Int,
        into memory: @escaping BatchMemory.Source = BatchMemory.heap
    ) throws(UnifiedLogError) -> FetchedBatches? {
        while snapshot.isArchived(next) {
            let row = try row(of: next)
            let found = try query(row) { part, file throws(LogError) in
                if bytesMax >= Self.sequentialSize { prefetch(after: next, in: row, file) }
                // Do not verify the batches' checksums: the object's block checksums have already
                // verified these bytes.
                let read = try part.read(
                    from: next, bytesMax: bytesMax, verifying: false, into: memory)
                if read.batches.nextOffset >= row.end.offset {
                    source?.endPrefetching(in: file.path)
                }
                return read.batches
            }
            // Go on to the next object if compaction or an accepted data loss has left no records
            // here.
            guard found.isEmpty, found.nextOffset > next else { return found }
            next = found.nextOffset
        }
        return nil
    }

    /// Begins to load the blocks after an offset, continuing into the next object if necessary.
    private func prefetch(after offset: Offset, in row: Manifest.Row, _ file: ObjectFile) {
        guard let source else { return }
        let first = file.footer.block(of: offset.rawValue)
        let count = source.prefetchBlockCount(in: file.path)
        // Extend the prefetched range by several blocks at a time, so that each request to the
        // bucket fetches several blocks.
        let step = max(1, count / 4)
        source.prefetch(blocks: file.blocks(first..<max(first, (first + count) / step * step)))
        let rest = (first + count - file.footer.blockChecksums.count) / step * step
        // Ignore prefetch errors: the reader gets the same error when it reaches the next object.
        guard rest > 0, let next = try? firstEvictedRow(from: row.end.offset, where: { _ in true }),
            case let part = next.metadataRange(as: .segment, in: log),
            let footer: SliceFooter = source.prefetch(metadata: part),
            let file = try? ObjectFile(
                part.key, length: Int(next.size), footer: footer, from: source)
        else { return }
        source.prefetch(blocks: file.blocks(0..<rest))
    }

    // MARK: Lookups

    /// An upper bound of the timestamps of the records that exist only in the bucket; `nil` if
    /// there are no such records.
    private var evictedTimestampMax: Timestamp? {
        snapshot.isArchived(logStartOffset) ? snapshot.archive?.maxTimestamp : nil
    }

    /// The first record with a timestamp at or after `time`; `nil` if all records are older.
    package func firstRecord(atOrAfter time: Timestamp, inflatedSizeMax: Int)
        throws(UnifiedLogError)
        -> Match?
    {
        var next = evictedTimestampMax.map { $0 >= time } == true ? logStartOffset : end
        while let row = try firstEvictedRow(from: next, where: { $0.maxTimestamp >= time }) {
            let found = try query(row) { part, _ throws(LogError) in
                try part.firstRecord(atOrAfter: time, inflatedSizeMax: inflatedSizeMax)
            }
            if let found { return found }
            next = row.end.offset
        }
        return try onDisk { () throws(LogError) in
            try snapshot.firstRecord(atOrAfter: time, inflatedSizeMax: inflatedSizeMax)
        }
    }

    /// The first record with the highest timestamp; `nil` without records.
    package func recordWithMaxTimestamp(inflatedSizeMax: Int) throws(UnifiedLogError) -> Match? {
        var best = try onDisk { () throws(LogError) in
            try snapshot.recordWithMaxTimestamp(inflatedSizeMax: inflatedSizeMax)
        }
        // Whether a record has a higher timestamp than `best`, or an equal one at a lower offset.
        func mayBeBest(_ offset: Offset, _ time: Timestamp) -> Bool {
            best.map { time > $0.timestamp || time == $0.timestamp && offset < $0.offset } ?? true
        }
        guard let highest = evictedTimestampMax, mayBeBest(logStartOffset, highest) else {
            return best
        }
        // An object's highest timestamp is only an upper bound: it may belong to a transaction
        // marker or a deleted record.
        var candidates = try inArchive { archive throws(BucketError) in try archive.manifest().rows
        }
        while true {
            candidates.removeAll {
                $0.first.offset >= end || !mayBeBest($0.first.offset, $0.maxTimestamp)
            }
            guard let time = candidates.map(\.maxTimestamp).max(),
                let index = candidates.firstIndex(where: { $0.maxTimestamp == time })
            else { return best }
            let row = candidates.remove(at: index)
            guard !row.isPage else {
                candidates.insert(contentsOf: try rows(of: row), at: index)
                continue
            }
            let found = try query(row) { part, _ throws(LogError) in
                try part.recordWithMaxTimestamp(inflatedSizeMax: inflatedSizeMax)
            }
            if let found, mayBeBest(found.offset, found.timestamp) { best = found }
        }
    }

    /// The term of the batch that contains an offset; `nil` if there is none.
    package func term(at offset: Offset) throws(UnifiedLogError) -> Term? {
        guard snapshot.isArchived(offset) else {
            return try onDisk { () throws(LogError) in try snapshot.term(at: offset) }
        }
        return try query(row(of: offset)) { part, _ throws(LogError) in try part.term(at: offset)
        }
    }

    /// Returns the highest term that has records and is at most `term`, with that term's end
    /// offset.
    package func endOffset(ofTerm term: Term) throws(UnifiedLogError) -> (
        term: Term, offset: Offset
    ) {
        let start = logStartOffset
        guard snapshot.isArchived(start),
            try onDisk(snapshot.firstLocalTerm) ?? .max > term
        else {
            return try onDisk { () throws(LogError) in try snapshot.endOffset(ofTerm: term) }
        }
        let later = try firstEvictedRow(from: start) { $0.lastTerm > term }
        if let later {
            let found = try query(later) { part, _ throws(LogError) in
                try part.endOffset(ofTerm: term)
            }
            if found.offset > max(start, later.first.offset) { return found }
        }
        let end = min(later?.first.offset ?? end, end)
        guard end > start else { return (term, start) }
        return (min(term, try row(of: end.advanced(by: -1)).lastTerm), end)
    }

    // MARK: Objects

    /// The segment objects with retained records that are no longer on the disk, ascending.
    func evictedObjects() throws(UnifiedLogError) -> [Manifest.Row] {
        guard snapshot.isArchived(logStartOffset) else { return [] }
        let isEvicted = { (row: Manifest.Row) in
            row.end.offset > logStartOffset && row.first.offset < end
        }
        var objects: [Manifest.Row] = []
        let all = try inArchive { archive throws(BucketError) in try archive.manifest().rows }
        for row in all where isEvicted(row) { objects += try rows(of: row).filter(isEvicted) }
        return objects
    }

    /// Returns the manifest row of the object that contains `offset`.
    ///
    /// Call this only for an offset that is no longer on the disk.
    private func row(of offset: Offset) throws(UnifiedLogError) -> Manifest.Row {
        let row = try firstListedRow(from: offset) { _ in true }
        if let row, row.first.offset <= offset { return row }
        throw Self.error(
            BucketError(.missingObject, "the manifest lists no object with offset \(offset)"),
            at: offset..<min(row?.first.offset ?? snapshot.localStart, snapshot.localStart))
    }

    /// Like `firstListedRow(from:where:)`, but returns `nil` if the object's records from `offset`
    /// on are all still on the disk.
    private func firstEvictedRow(from offset: Offset, where matches: (Manifest.Row) -> Bool)
        throws(UnifiedLogError) -> Manifest.Row?
    {
        guard offset < end else { return nil }
        let row = try firstListedRow(from: offset, where: matches)
        return row.flatMap { $0.first.offset < end ? $0 : nil }
    }

    /// Returns the row of the first segment object that has records at or after `offset`, and that
    /// satisfies `matches`.
    ///
    /// - Parameter matches: Must hold for a manifest page if it holds for any object that the page
    ///   lists.
    private func firstListedRow(from offset: Offset, where matches: (Manifest.Row) -> Bool)
        throws(UnifiedLogError) -> Manifest.Row?
    {
        func isWanted(_ row: Manifest.Row) -> Bool {
            row.end.offset > max(offset, row.first.offset) && matches(row)
        }
        let all = try inArchive { archive throws(BucketError) in try archive.manifest().rows }
        for row in all[all.partitionPoint { $0.end.offset <= offset }...] where isWanted(row) {
            if let found = try rows(of: row).first(where: isWanted) { return found }
        }
        return nil
    }

    /// Expands a manifest row: returns the rows of its page, or `[row]` if it is not a page.
    ///
    /// If the page is lost, the error names only the offsets that the page covers.
    private func rows(of row: Manifest.Row) throws(UnifiedLogError) -> [Manifest.Row] {
        try inArchive(max(row.first.offset, logStartOffset)..<row.end.offset) {
            archive throws(BucketError) in try archive.rows(of: row)
        }
    }

    /// Runs a query on a snapshot that contains only the retained records of one object.
    private func query<Value>(
        _ row: Manifest.Row, _ body: (LogSnapshot, ObjectFile) throws(LogError) -> Value
    ) throws(UnifiedLogError) -> Value {
        let offsets = max(row.first.offset, logStartOffset)..<row.end.offset
        return try inArchive(offsets) { archive throws(BucketError) in
            let file = try archive.open(row, as: .segment)
            let slice = StoredSlice(
                file, size: row.size, footer: file.footer, maxTimestamp: row.maxTimestamp,
                beside: snapshot)
            do throws(LogError) {
                return try body(slice.snapshot(of: offsets, readableUpTo: highWatermark), file)
            } catch {
                throw file.cause(of: error)
            }
        }
    }

    /// Runs an operation on the log's archive; if an object is lost, the error reports `offsets` as
    /// unreadable.
    private func inArchive<Value>(
        _ offsets: Range<Offset>? = nil, _ body: (LogArchive) throws(BucketError) -> Value
    ) throws(UnifiedLogError) -> Value {
        guard let source, var state = snapshot.archive else { throw .needsBucket }
        state.start = logStartOffset
        do throws(BucketError) {
            return try body(LogArchive(of: log, state, from: source))
        } catch {
            throw Self.error(error, at: offsets ?? logStartOffset..<snapshot.localStart)
        }
    }

    /// Runs an operation on the local log, and wraps its error in a `UnifiedLogError`.
    private func onDisk<Value>(_ body: () throws(LogError) -> Value) throws(UnifiedLogError)
        -> Value
    {
        try Result(catching: body).mapError(UnifiedLogError.local).get()
    }

    /// Converts a bucket error, and names the unreadable offsets if an object is lost.
    private static func error(_ error: BucketError, at offsets: Range<Offset>) -> UnifiedLogError {
        guard error.isLoss else { return .bucketUnavailable(reason: "cannot be read: \(error)") }
        let damage = Damage(
            offsets: offsets.lowerBound.rawValue..<offsets.upperBound.rawValue, path: "the bucket",
            position: 0, reason: error.description)
        return error.isMissingOrDamaged ? .objectLost(damage) : .objectUnreadable(damage)
    }
}
