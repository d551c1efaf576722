// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// Builds the index of a segment from its frames.
///
/// An active segment saves its entries as it grows, and keeps only the latest ones in memory: with
/// ``saveIfDue(in:of:on:)`` and ``trim(committedBefore:)``, at most twice ``keptCount`` once all are
/// committed.
struct IndexBuilder: Sendable {
    /// The number of committed entries that stay in memory, and of entries that are saved together.
    ///
    /// They cover at least 256 KiB, the most that an event loop reads.
    static let keptCount = 64

    let baseOffset: Offset
    let baseIndex: LogIndex
    private(set) var index = SparseIndex()
    /// The highest timestamp of the frames so far; `Int64.min` without frames.
    private(set) var maxTimestamp = Int64.min
    private var bytesSinceEntry = Int.max
    /// The number of entries already in the files.
    private(set) var savedCount = 0
    /// The files may have stale entries after the saved ones.
    private var hasRest = false
    /// The number of entries when a save last failed.
    private var countAtFailure = 0

    init(baseOffset: Offset, baseIndex: LogIndex) {
        self.baseOffset = baseOffset
        self.baseIndex = baseIndex
    }

    /// Records a frame, and adds an index entry if the last one is at least `interval` bytes
    /// before.
    mutating func note(_ frame: FrameHeader, at position: UInt64, interval: Int) {
        guard frame.kind.isEntry else { return }
        // Look-ups scan for frames whose distance from the base does not fit in an entry.
        let distance = max(
            frame.baseOffset.distance(from: baseOffset), frame.index.distance(from: baseIndex))
        if bytesSinceEntry >= interval, distance <= Int(UInt32.max) {
            index.append(
                IndexEntry(
                    offsetDelta: UInt32(clamping: frame.baseOffset.distance(from: baseOffset)),
                    indexDelta: UInt32(clamping: frame.index.distance(from: baseIndex)),
                    position: UInt32(clamping: position), frameChecksum: frame.checksum,
                    maxTimestampBefore: maxTimestamp))
            bytesSinceEntry = 0
        }
        bytesSinceEntry = min(bytesSinceEntry, interval) + frame.frameLength
        noteTime(of: frame)
    }

    private mutating func noteTime(of frame: FrameHeader) {
        // `Int64.min` means "no frame", so the lowest real timestamp is rounded up by one.
        if frame.kind == .batch {
            maxTimestamp = max(maxTimestamp, frame.maxTimestamp.rawValue, .min + 1)
        }
    }

    /// Forces an index entry for the next frame, because it does not follow its predecessor.
    mutating func breakRun() {
        bytesSinceEntry = Int.max
    }

    /// Records the frame of the last entry, after which the builder continues.
    private mutating func noteRestored(_ frame: FrameHeader) {
        bytesSinceEntry = frame.frameLength
        noteTime(of: frame)
    }

    /// Whether ``cut(to:)`` can do without the entries that are only in the files.
    func canCut(to end: UInt64) -> Bool {
        index.omittedCount == 0 || UInt64(index[index.omittedCount].position) < end
    }

    /// Removes the entries at or after a position, where the segment was truncated.
    ///
    /// Call ``catchUp(with:header:end:interval:)`` next.
    mutating func cut(to end: UInt64) {
        let kept = index.end { UInt64($0.position) < end }
        index.removeAll(from: kept)
        savedCount = min(savedCount, kept)
        countAtFailure = 0
        hasRest = true
    }

    /// Releases the saved entries that readers of the tail do not need.
    ///
    /// Waits until that frees half of the entries in memory, so that each is copied once on average.
    mutating func trim(committedBefore offset: Offset) {
        guard index.heldCount >= 2 * Self.keptCount else { return }
        let delta = offset.rawValue - baseOffset.rawValue
        let committedCount = index.end { Int64($0.offsetDelta) <= delta }
        let first = min(savedCount, committedCount - Self.keptCount)
        guard first - index.omittedCount >= index.count - first else { return }
        index.omit(before: first)
    }

    /// Scans the frames from the last entry on and records them.
    mutating func catchUp(
        with store: any File, header: StoreHeader, end: UInt64, interval: Int
    ) throws(FileError) {
        let last = index.last
        maxTimestamp = last?.maxTimestampBefore ?? .min
        bytesSinceEntry = last == nil ? .max : 0
        let scanner = StoreScanner(
            store, group: header.group, salt: header.salt,
            from: last.map { UInt64($0.position) } ?? UInt64(StoreHeader.size), end: end)
        var isKnown = last != nil
        while true {
            switch try scanner.next(checkingPayloads: false) {
            case .end: return
            case .flaw:
                guard try scanner.seekFrame(from: scanner.position + 1) != nil else { return }
                breakRun()
                isKnown = false
            case .frame(let frame):
                if isKnown {
                    noteRestored(frame)
                    isKnown = false
                } else {
                    note(
                        frame, at: scanner.position - UInt64(frame.frameLength), interval: interval)
                }
            }
        }
    }

    /// Raises the highest timestamp to that of the checkpoint.
    mutating func restore(maxTimestamp known: Timestamp) {
        maxTimestamp = max(maxTimestamp, known.rawValue)
    }

    /// The highest timestamp; `.none` without frames.
    var maxTimestampOrNone: Timestamp {
        maxTimestamp == .min ? .none : Timestamp(rawValue: maxTimestamp)
    }

    /// Saves the new entries if there are enough for a write.
    mutating func saveIfDue(in directory: String, of salt: UInt64, on fileSystem: any FileSystem) {
        guard index.count >= max(savedCount, countAtFailure) + Self.keptCount else { return }
        do throws(FileError) {
            try save(in: directory, of: salt, on: fileSystem)
        } catch {
            // The entries stay in memory, and the next checkpoint reports an error that lasts.
            countAtFailure = index.count
        }
    }

    /// Writes new entries to the files without syncing them, since an index can be rebuilt.
    mutating func save(in directory: String, of salt: UInt64, on fileSystem: any FileSystem)
        throws(FileError)
    {
        guard savedCount < index.count || hasRest else { return }
        var entries: [IndexEntry] = []
        entries.reserveCapacity(index.count - savedCount)
        for number in savedCount..<index.count { entries.append(index[number]) }
        let offsets = IndexFile.encodeOffsets(entries, firstOrdinal: savedCount, salt: salt)
        let times = IndexFile.encodeTimes(entries, firstOrdinal: savedCount, salt: salt)
        try write(
            offsets, to: directory + "/" + SegmentName.index(baseOffset),
            at: savedCount * IndexFile.offsetEntrySize, on: fileSystem)
        try write(
            times, to: directory + "/" + SegmentName.timeIndex(baseOffset),
            at: savedCount * IndexFile.timeEntrySize, on: fileSystem)
        savedCount = index.count
        hasRest = false
    }

    private func write(
        _ bytes: [UInt8], to path: String, at start: Int, on fileSystem: any FileSystem
    ) throws(FileError) {
        let file: any File
        if try fileSystem.status(of: path) == nil {
            file = try fileSystem.open(path, .create)
        } else {
            file = try fileSystem.open(path, .readWrite)
        }
        // Truncate stale entries after the saved ones.
        let position = UInt64(start)
        if try file.size() > position { try file.truncate(to: position) }
        try file.write(bytes, at: position)
    }

    /// Continues from the last saved entry before `end` that matches its frame.
    ///
    /// Earlier entries stay in the files, and are verified when they are used.
    static func load(
        header: StoreHeader, of store: any File, end: UInt64, in directory: String,
        on fileSystem: any FileSystem
    ) throws(FileError) -> IndexBuilder {
        var builder = IndexBuilder(baseOffset: header.baseOffset, baseIndex: header.baseIndex)
        builder.hasRest = true
        guard
            let saved = try SavedIndex(of: header, in: directory, on: fileSystem),
            let last = try saved.lastEntry(before: end, in: store)
        else { return builder }
        builder.index = SparseIndex(last: last.entry, ordinal: last.ordinal)
        builder.savedCount = builder.index.count
        builder.maxTimestamp = last.entry.maxTimestampBefore
        builder.noteRestored(last.frame)
        return builder
    }
}
