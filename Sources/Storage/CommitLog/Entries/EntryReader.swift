// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
public import Records

/// Reads whole entries of a log as of one moment, including uncommitted ones.
///
/// Any thread may keep the value and read from it while the log continues. If the log is truncated
/// meanwhile (``truncationCount`` grows), reads beyond the cut may fail, return fewer entries or
/// return their replacements; the caller has to discard these results.
public struct EntryReader: Sendable {
    /// The first entry of the log at that moment.
    public let firstIndex: LogIndex
    /// The last entry of the log at that moment.
    public let lastIndex: LogIndex
    /// The log's truncation count at that moment.
    public let truncationCount: UInt64

    let closed: [Segment]
    let active: Segment

    /// Extra bytes for the frames before the wanted one.
    private static let slack = 8 << 10

    init(log: Log) {
        firstIndex = log.firstIndex
        lastIndex = log.lastIndex
        truncationCount = log.truncationCount
        closed = log.closed
        active = log.active.view(in: log.directory, on: log.fileSystem, isClosed: false)
    }

    /// Reads entries and verifies their checksums.
    ///
    /// Blocks on the disk if the page cache does not have the bytes.
    ///
    /// - Parameters:
    ///   - first: The first entry.
    ///   - last: The last entry to return.
    ///   - bytesMax: The maximum total ``LogEntry/size``; the first entry is returned even if it is
    ///     larger.
    ///   - countMax: The maximum number of frames.
    /// - Returns: Consecutive entries; none if the first one was removed or does not exist yet. A skip
    ///   that begins before `first` spans only the entries from there on, but keeps its offsets.
    /// - Throws: ``LogError/damaged(_:)`` if the first entry cannot be read.
    public func read(
        from first: LogIndex, through last: LogIndex, bytesMax: Int, countMax: Int = .max
    ) throws(LogError) -> [LogEntry] {
        let last = min(last, lastIndex)
        guard first >= firstIndex, first <= last else { return [] }
        var row = Row(next: first, last: last, countMax: countMax, bytesLeft: bytesMax)
        var number = segmentNumber(of: first)
        while !row.isFull, number <= closed.count {
            let segment = segment(number)
            // In the first segment, the entry has to be looked up.
            let position: UInt64
            if row.entries.isEmpty {
                position = try onDisk { () throws(FileError) in
                    try segment.location(of: first).position
                }
            } else {
                position = UInt64(StoreHeader.size)
            }
            do throws(LogError) {
                try read(segment, from: position, into: &row)
                if !row.isFull, row.next < endIndex(number) {
                    throw damage(segment, at: segment.size, "entry \(row.next) is missing")
                }
            } catch {
                if row.entries.isEmpty { throw error }
                return row.entries
            }
            number += 1
        }
        return row.entries
    }

    /// The entries read so far, and what is left to read.
    private struct Row {
        var entries: [LogEntry] = []
        var next: LogIndex
        let last: LogIndex
        let countMax: Int
        var bytesLeft: Int
        var isFull = false

        mutating func add(_ frame: FrameHeader, _ payload: EntryBytes) {
            let entry = LogEntry(frame, payload: payload)
            let count = frame.nextIndex.distance(from: next)
            entries.append(entry.suffix(count, from: frame.baseOffset) ?? entry)
            bytesLeft -= frame.frameLength
            next = frame.nextIndex
            if next > last || bytesLeft <= 0 || entries.count >= countMax { isFull = true }
        }
    }

    /// Reads a segment in chunks until enough entries are read or the segment ends.
    private func read(
        _ segment: Segment, from start: UInt64, into row: inout Row
    ) throws(LogError) {
        var position = start
        var needed = FrameHeader.size
        while !row.isFull, position < segment.size {
            let wanted = max(needed, min(max(row.bytesLeft, 0), 1 << 20) + Self.slack)
            let count = Int(min(UInt64(wanted), segment.size - position))
            guard count >= needed else {
                throw damage(segment, at: position, "entry \(row.next) is truncated")
            }
            let memory = EntryMemory(count: count)
            let found = try onDisk { () throws(FileError) in
                try unsafe segment.store.read(into: memory.bytes, at: position)
            }
            let step = try parse(memory, found, of: segment, at: position, into: &row)
            guard found == count || row.isFull else {
                throw damage(segment, at: position, "entry \(row.next) is truncated")
            }
            position += UInt64(step.consumed)
            needed = step.needed
        }
    }

    /// Parses the entries of a chunk that begins at a frame.
    ///
    /// Returns the number of parsed bytes, and the number of bytes that the next frame needs.
    private func parse(
        _ memory: EntryMemory, _ count: Int, of segment: Segment, at position: UInt64,
        into row: inout Row
    ) throws(LogError) -> (consumed: Int, needed: Int) {
        let chunk = unsafe UnsafeRawBufferPointer(rebasing: memory.bytes[..<count])
        var cursor = 0
        while cursor + FrameHeader.size <= count {
            let rest = unsafe UnsafeRawBufferPointer(rebasing: chunk[cursor...])
            do throws(FrameHeader.Flaw) {
                let frame = try unsafe FrameHeader(
                    checking: rest, group: segment.header.group, salt: segment.header.salt)
                guard frame.kind.isEntry, frame.nextIndex > row.next else {
                    guard frame.kind != .gap else { throw .outOfSequence }
                    cursor += frame.frameLength
                    continue
                }
                guard frame.index == row.next || frame.index < row.next && row.entries.isEmpty,
                    frame.kind != .gap
                else { throw .outOfSequence }
                guard row.entries.isEmpty || frame.frameLength <= row.bytesLeft else {
                    row.isFull = true
                    return (cursor, 0)
                }
                guard frame.frameLength <= rest.count else {
                    return (cursor, frame.frameLength)
                }
                let payload = unsafe UnsafeRawBufferPointer(
                    rebasing: rest[FrameHeader.size..<frame.frameLength])
                try unsafe frame.check(payload: payload)
                unsafe row.add(frame, EntryBytes(payload, keptBy: memory))
                cursor += frame.frameLength
                if row.isFull { return (cursor, 0) }
            } catch {
                throw damage(
                    segment, at: position + UInt64(cursor), "entry \(row.next): \(error)")
            }
        }
        return (cursor, FrameHeader.size)
    }

    private func damage(_ segment: Segment, at position: UInt64, _ reason: String) -> LogError {
        .damaged(
            Damage(offsets: 0..<0, path: segment.store.path, position: position, reason: reason))
    }

    // MARK: Segments

    func segment(_ number: Int) -> Segment { number < closed.count ? closed[number] : active }

    /// The number of the segment that contains an entry.
    func segmentNumber(of index: LogIndex) -> Int {
        if active.header.baseIndex <= index { return closed.count }
        return max(0, closed.partitionPoint { $0.header.baseIndex <= index } - 1)
    }

    /// The index of the first entry after a segment.
    private func endIndex(_ number: Int) -> LogIndex {
        number < closed.count ? segment(number + 1).header.baseIndex : lastIndex.next
    }

    /// The frame that covers an entry, and its position.
    ///
    /// If the entry is damaged: the next frame after it, or `nil` if none follows in its segment.
    func find(
        _ index: LogIndex
    ) throws(LogError) -> (frame: FrameHeader, position: UInt64)? {
        let segment = segment(segmentNumber(of: index))
        let location = try onDisk { () throws(FileError) in try segment.location(of: index) }
        var walk = EnvelopeWalk(segment, from: location.position)
        while let frame = try walk.next() {
            if frame.kind.isEntry, frame.nextIndex > index {
                return (frame, walk.position - UInt64(frame.frameLength))
            }
        }
        return nil
    }

    /// The term of an entry, or of the one before the first, from the frames; `nil` if it is unreadable.
    ///
    /// For entries that are older than the ``TermHistory``.
    package func term(at index: LogIndex) throws(LogError) -> Term? {
        guard index < firstIndex else {
            return try find(index).flatMap { $0.frame.index <= index ? $0.frame.term : nil }
        }
        var walk = EnvelopeWalk(segment(0), from: UInt64(StoreHeader.size))
        guard let frame = try walk.next(), frame.kind == .head else { return nil }
        return try walk.payload(of: frame).flatMap { TermHistory($0[...])?.term(at: index) }
    }

    /// An entry and the offset after it; for an entry inside of a skip, the one before the skip.
    func boundary(
        at index: LogIndex, nextOffset: Offset
    ) throws(LogError) -> (index: LogIndex, end: Offset) {
        guard index < lastIndex else { return (index, nextOffset) }
        let number = segmentNumber(of: index.next)
        let header = segment(number).header
        if header.baseIndex >= index.next { return (index, header.baseOffset) }
        if let frame = try find(index.next)?.frame {
            return (min(index, frame.index.previous), frame.baseOffset)
        }
        return (index, number < closed.count ? segment(number + 1).baseOffset : nextOffset)
    }
}
