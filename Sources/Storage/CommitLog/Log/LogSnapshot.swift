// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
public import Records

/// The committed records of a log at one moment.
///
/// Any thread may keep the value and read from it while the log continues. Reading takes no lock
/// and changes nothing; it blocks on the disk if the page cache does not have the bytes.
public struct LogSnapshot: Sendable {
    /// The first offset that has not been deleted.
    public let logStartOffset: Offset
    /// The first offset that is read from the files; earlier ones are in the ``archive``.
    package let localStart: Offset
    let archiveEntry: ArchiveEntry?
    /// The offset after the last committed record; reads end here.
    public private(set) var highWatermark: Offset
    /// The offset before which all transactions have ended.
    public let lastStableOffset: Offset
    /// The log's high watermark, also in a snapshot that ends before it.
    package let uncommittedEnd: Offset
    /// No marker of a transaction lies at or after this offset.
    package let markersEnd: Offset
    let aborted: AbortedRanges
    /// Offset ranges that cannot be read.
    public let damages: [Damage]
    /// The total size of all stores in bytes.
    public let size: UInt64

    /// The offset below which compaction has left one record for each key; 0 if it has not run.
    public let cleanOffset: Offset
    let closed: [Segment]
    let active: Segment
    /// Whether a start has found ``damages``, so that the indexes lack their timestamps.
    var hasUnindexedDamage = false

    /// The state of the log's archive, if it has one.
    package var archive: ArchiveState? { archiveEntry?.state }

    /// Whether the record at an offset is retained, and only in the archive.
    package func isArchived(_ offset: Offset) -> Bool {
        offset < localStart && offset >= logStartOffset
    }

    /// The number of segments.
    public var segmentCount: Int { closed.count + 1 }

    /// The snapshot for a kind of reader: for committed records it ends at the last stable offset.
    package consuming func limited(to isolation: Isolation) -> LogSnapshot {
        var limited = self
        limited.highWatermark =
            isolation == .committed ? limited.lastStableOffset : limited.uncommittedEnd
        return limited
    }

    /// The result of a read.
    public struct ReadResult: Sendable {
        /// The batches.
        public var batches: FetchedBatches
        /// The base offset of a segment whose index has to be rebuilt.
        public var damagedIndex: Offset?
    }

    /// Reads whole batches, starting with the batch that contains `offset`, or the next one if
    /// compaction has removed it.
    ///
    /// - Parameters:
    ///   - bytesMax: The approximate limit; the first batch is returned even if it is larger.
    ///   - verifying: Whether to check each batch against its checksum.
    /// - Returns: No batches if `offset` is the high watermark.
    public func read(
        from offset: Offset, bytesMax: Int, verifying: Bool,
        into memory: @escaping BatchMemory.Source = BatchMemory.heap
    ) throws(LogError) -> ReadResult {
        guard offset >= logStartOffset, offset <= uncommittedEnd else {
            throw .offsetOutOfRange(
                offset, valid: logStartOffset.rawValue..<highWatermark.rawValue)
        }
        guard offset >= localStart else {
            throw .unusable(
                path: active.directory, reason: "has offset \(offset) only in object storage")
        }
        try requireIntact(from: offset, to: offset.advanced(by: 1))
        var damagedIndex: Offset?
        var number = segmentNumber(of: offset)
        while offset < highWatermark, number < segmentCount {
            let segment = segment(number)
            let location: Segment.Location
            do throws(FileError) {
                location = try segment.location(of: max(offset, segment.baseOffset))
            } catch { throw .file(error) }
            if location.indexIsDamaged { damagedIndex = segment.baseOffset }
            var reader = BatchReader(
                segment: segment, snapshot: self, wanted: offset, verifying: verifying,
                memory: memory)
            if let batches = try reader.read(from: location.position, bytesMax: bytesMax) {
                if !damages.isEmpty, let first = batches.slices.first {
                    try requireIntact(from: offset, to: batches.header(first).baseOffset)
                }
                return ReadResult(batches: batches, damagedIndex: damagedIndex)
            }
            number += 1
        }
        try requireIntact(from: offset, to: highWatermark)
        return ReadResult(
            batches: nothing(at: max(offset, highWatermark)), damagedIndex: damagedIndex)
    }

    /// The result of a read without batches, after which the next one begins at an offset.
    package func nothing(at offset: Offset) -> FetchedBatches {
        FetchedBatches(memory: BatchMemory.heap(0), slices: [], nextOffset: offset, of: self)
    }

    /// Throws if offsets are lost, so that no read passes over them as if compaction had removed them.
    private func requireIntact(from start: Offset, to end: Offset) throws(LogError) {
        guard start < end,
            let damage = damages.first(where: { $0.offsets.overlaps(start.rawValue..<end.rawValue) }
            )
        else { return }
        throw .damaged(damage)
    }

    /// Throws if the answer of a query by time may be among damaged records before an offset.
    func requireKnownTimestamps(before end: Offset) throws(LogError) {
        if hasUnindexedDamage { try requireIntact(from: logStartOffset, to: end) }
    }

    /// Reads batches from the end of the log without blocking on the disk.
    ///
    /// - Returns: `nil` if the offset is out of range or before the latest part of the active
    ///   segment, or if the page cache does not have the bytes. The caller then uses
    ///   ``read(from:bytesMax:verifying:)`` on a thread that may block.
    public func readCached(
        from offset: Offset, bytesMax: Int, verifying: Bool,
        into memory: @escaping BatchMemory.Source = BatchMemory.heap
    ) throws(LogError) -> FetchedBatches? {
        guard offset >= max(localStart, active.baseOffset), offset < highWatermark,
            damages.isEmpty, let index = active.sparseIndex
        else { return nil }
        let delta = offset.rawValue - active.baseOffset.rawValue
        // Older entries are only in the index files, and opening those may block.
        guard let entry = index.entry(atOrBefore: delta) else { return nil }
        var reader = BatchReader(
            segment: active, snapshot: self, wanted: offset, verifying: verifying,
            cachedOnly: true, memory: memory)
        return try reader.read(from: UInt64(entry.position), bytesMax: bytesMax)
    }

    /// The number of the segment that contains an offset.
    func segmentNumber(of offset: Offset) -> Int {
        if active.baseOffset <= offset { return closed.count }
        return max(0, closed.partitionPoint { $0.baseOffset <= offset } - 1)
    }

    func segment(_ number: Int) -> Segment {
        number < closed.count ? closed[number] : active
    }
}
