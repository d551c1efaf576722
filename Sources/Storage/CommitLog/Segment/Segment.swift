// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
internal import Records

/// A segment for readers: the valid part of a store, with look-ups by offset, index and time.
///
/// Any thread may use the value; index files are opened for each look-up.
struct Segment: Sendable {
    let directory: String
    let fileSystem: any FileSystem
    let store: any File
    let header: StoreHeader
    /// The size of the whole frames in bytes.
    var size: UInt64
    /// The highest timestamp of the records; `.none` without records.
    var maxTimestamp: Timestamp
    /// The latest entries of the index, or all; look-ups read the others from the index files.
    var sparseIndex: SparseIndexView?

    var baseOffset: Offset { header.baseOffset }

    /// Whether compaction or a download has written the store, which states its own end.
    var isCleaned: Bool { header.cleaned != nil }
    /// Whether compaction has written the store.
    var isCompacted: Bool { isCleaned && !header.isDownloaded }

    /// The result of a look-up.
    struct Location {
        /// The position at which to start reading.
        var position: UInt64
        /// The index files are missing or damaged, so the position is the start of the store.
        var indexIsDamaged = false
    }

    /// The position from which to search for the frame that contains an offset.
    func location(of offset: Offset) throws(FileError) -> Location {
        let delta = offset.rawValue - baseOffset.rawValue
        return try location(held: sparseIndex?.entry(atOrBefore: delta), by: .offset) { entry in
            Int64(IndexFile.integer(entry, at: 0, as: UInt32.self)) <= delta
        }
    }

    /// The position from which to search for an entry.
    func location(of index: LogIndex) throws(FileError) -> Location {
        let delta =
            index < header.baseIndex
            ? -1 : Int64(clamping: index.rawValue - header.baseIndex.rawValue)
        return try location(held: sparseIndex?.entry(atOrBeforeIndex: delta), by: .index) { entry in
            Int64(IndexFile.integer(entry, at: 4, as: UInt32.self)) <= delta
        }
    }

    /// The position from which to search for the first record at or after a time.
    func location(of timestamp: Timestamp) throws(FileError) -> Location {
        try location(held: sparseIndex?.entry(beforeAll: timestamp), by: .time) { entry in
            IndexFile.integer(entry, at: 0, as: Int64.self) < timestamp.rawValue
        }
    }

    /// The position of an entry that was found in memory, or else of one in the files.
    private func location(
        held: IndexEntry?, by key: Key, where isInRun: (ArraySlice<UInt8>) -> Bool
    ) throws(FileError) -> Location {
        if let held { return Location(position: UInt64(held.position)) }
        guard let sparseIndex else { return try location(suffix: key, where: isInRun) }
        let start = Location(position: UInt64(StoreHeader.size))
        guard sparseIndex.omittedCount > 0 else { return start }
        do throws(FileError) {
            return try location(suffix: key, where: isInRun)
        } catch {
            // Commits and truncations look up entries of the active segment, and must not fail for
            // want of a file descriptor.
            guard error.isShortage else { throw error }
            return start
        }
    }

    private enum Key {
        case offset
        case index
        case time
    }

    private func location(
        suffix key: Key, where isInRun: (ArraySlice<UInt8>) -> Bool
    ) throws(FileError) -> Location {
        let start = Location(position: UInt64(StoreHeader.size))
        let damaged = Location(position: UInt64(StoreHeader.size), indexIsDamaged: true)
        let offsetSize = IndexFile.offsetEntrySize
        guard let offsets = try reader(SegmentName.index(baseOffset), offsetSize) else {
            return damaged
        }
        var ordinal: Int?
        var checksum: UInt32?
        switch key {
        case .offset, .index:
            ordinal = try offsets.last(where: isInRun)
        case .time:
            let name = SegmentName.timeIndex(baseOffset)
            guard let times = try reader(name, IndexFile.timeEntrySize) else { return damaged }
            ordinal = try times.last(where: isInRun)
            if let ordinal, ordinal >= 0 {
                guard let entry = try times.entry(ordinal) else { return damaged }
                checksum = IndexFile.integer(entry, at: 12)
            }
        }
        guard let ordinal else { return damaged }
        guard ordinal >= 0 else { return start }
        guard let entry = try offsets.entry(ordinal) else { return damaged }
        let position = UInt64(IndexFile.integer(entry, at: 8, as: UInt32.self))
        let delta = IndexFile.integer(entry, at: 0, as: UInt32.self)
        let indexDelta = IndexFile.integer(entry, at: 4, as: UInt32.self)
        // Verify the index against the store: the named frame has to begin at this position.
        guard let frame = try frame(at: position, offsetDelta: delta),
            checksum == nil || checksum == frame.checksum,
            key != .index || frame.index == header.baseIndex.advanced(by: Int(indexDelta))
        else { return damaged }
        return Location(position: position)
    }

    private func reader(
        _ name: String, _ entrySize: Int
    ) throws(FileError) -> IndexReader? {
        do throws(FileError) {
            let file = try fileSystem.open(directory + "/" + name, .read)
            // Later entries may be stale, or half written by the log's owner.
            let countMax = sparseIndex?.omittedCount ?? .max
            return try IndexReader(
                file, salt: header.salt, entrySize: entrySize, countMax: countMax)
        } catch {
            // An unreadable index is rebuilt, but a shortage of memory or file descriptors is an
            // error.
            guard !error.isShortage else { throw error }
            return nil
        }
    }

    /// The frame at a position, if it has the expected offset; `nil` otherwise.
    private func frame(
        at position: UInt64, offsetDelta: UInt32
    ) throws(FileError) -> FrameHeader? {
        guard position >= UInt64(StoreHeader.size), position < size else { return nil }
        let frame = try FrameHeader.read(store, at: position, of: header)
        guard frame?.baseOffset.rawValue == baseOffset.rawValue + Int64(offsetDelta) else {
            return nil
        }
        return frame
    }
}

extension FrameHeader {
    /// The valid frame header at a position of a store; `nil` if there is none.
    static func read(
        _ store: any File, at position: UInt64, of header: StoreHeader
    ) throws(FileError) -> FrameHeader? {
        let bytes = try store.bytes(at: position, count: FrameHeader.size)
        return unsafe bytes.withUnsafeBytes { buffer in
            do throws(FrameHeader.Flaw) {
                return try unsafe FrameHeader(
                    checking: buffer, group: header.group, salt: header.salt)
            } catch {
                return nil
            }
        }
    }
}
