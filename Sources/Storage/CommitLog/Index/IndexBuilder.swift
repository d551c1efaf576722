// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// Builds the index of a segment from its frames.
struct IndexBuilder: Sendable {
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
                    position: UInt32(clamping: position), maxTimestampBefore: maxTimestamp,
                    frameChecksum: frame.checksum))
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

    /// Adds an entry that was read from the files.
    mutating func restore(_ entry: IndexEntry) {
        index.restore(entry)
        maxTimestamp = entry.maxTimestampBefore
        savedCount = index.count
        bytesSinceEntry = 0
    }

    /// Records the frame that belongs to the last entry read from the files.
    mutating func noteRestored(_ frame: FrameHeader) {
        bytesSinceEntry = frame.frameLength
        noteTime(of: frame)
    }

    /// Removes the entries at or after a position, where the segment was truncated.
    ///
    /// Call ``catchUp(with:header:end:interval:)`` next.
    mutating func cut(to end: UInt64) {
        var kept = index.count
        while kept > 0, UInt64(index[kept - 1].position) >= end { kept -= 1 }
        index.removeAll(from: kept)
        savedCount = min(savedCount, kept)
        hasRest = true
    }

    /// Scans the frames from the last entry on and records them.
    mutating func catchUp(
        with store: any File, header: StoreHeader, end: UInt64, interval: Int
    ) throws(FileError) {
        let last = index.count > 0 ? index[index.count - 1] : nil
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

    /// Loads the leading valid entries that refer to positions before `end`.
    static func load(
        header: StoreHeader, of store: any File, end: UInt64, in directory: String,
        on fileSystem: any FileSystem
    ) throws(FileError) -> IndexBuilder {
        var builder = IndexBuilder(baseOffset: header.baseOffset, baseIndex: header.baseIndex)
        builder.hasRest = true
        let offsetsPath = directory + "/" + SegmentName.index(header.baseOffset)
        let timesPath = directory + "/" + SegmentName.timeIndex(header.baseOffset)
        guard let offsets = try readAll(offsetsPath, on: fileSystem),
            let times = try readAll(timesPath, on: fileSystem)
        else { return builder }
        let (offsetSize, timeSize) = (IndexFile.offsetEntrySize, IndexFile.timeEntrySize)
        var entries: [IndexEntry] = []
        for ordinal in 0..<min(offsets.count / offsetSize, times.count / timeSize) {
            let offset = offsets[(ordinal * offsetSize)..<((ordinal + 1) * offsetSize)]
            let time = times[(ordinal * timeSize)..<((ordinal + 1) * timeSize)]
            guard IndexFile.check(offset, salt: header.salt, ordinal: ordinal),
                IndexFile.check(time, salt: header.salt, ordinal: ordinal)
            else { break }
            let entry = IndexEntry(
                offsetDelta: IndexFile.integer(offset, at: 0),
                indexDelta: IndexFile.integer(offset, at: 4),
                position: IndexFile.integer(offset, at: 8),
                maxTimestampBefore: IndexFile.integer(time, at: 0),
                frameChecksum: IndexFile.integer(time, at: 12))
            guard UInt64(entry.position) < end, entry.position >= UInt32(StoreHeader.size),
                entry.offsetDelta == IndexFile.integer(time, at: 8),
                entries.last.map({
                    $0.position < entry.position && $0.offsetDelta <= entry.offsetDelta
                }) ?? true
            else { break }
            entries.append(entry)
        }
        // The last entry must match its frame, because scans continue from it; the others are
        // verified when they are used.
        while let last = entries.last {
            let frame = try FrameHeader.read(store, at: UInt64(last.position), of: header)
            if let frame, frame.checksum == last.frameChecksum {
                for entry in entries { builder.restore(entry) }
                builder.noteRestored(frame)
                break
            }
            entries.removeLast()
        }
        return builder
    }

    private static func readAll(
        _ path: String, on fileSystem: any FileSystem
    ) throws(FileError) -> [UInt8]? {
        guard let status = try fileSystem.status(of: path), status.kind == .file,
            status.size <= UInt64(UInt32.max)
        else { return nil }
        let file = try fileSystem.open(path, .read)
        let bytes = try file.bytes(at: 0, count: Int(status.size))
        return bytes.count == Int(status.size) ? bytes : nil
    }
}
