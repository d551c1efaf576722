// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// The open index files of a segment, searched from their end for the entry to continue from.
struct SavedIndex {
    /// An entry with the frame that it names.
    struct Match {
        var ordinal: Int
        var entry: IndexEntry
        var frame: FrameHeader
    }

    /// The number of entries that are read at a time.
    private static let chunkCount = 256

    private let header: StoreHeader
    private let offsets: any File
    private let times: any File
    /// The number of entries that both files have.
    private let count: Int

    /// Opens the files; `nil` if one is missing or has an impossible size.
    init?(
        of header: StoreHeader, in directory: String, on fileSystem: any FileSystem
    ) throws(FileError) {
        let offsetsPath = directory + "/" + SegmentName.index(header.baseOffset)
        let timesPath = directory + "/" + SegmentName.timeIndex(header.baseOffset)
        guard let offsetsSize = try Self.size(of: offsetsPath, on: fileSystem),
            let timesSize = try Self.size(of: timesPath, on: fileSystem)
        else { return nil }
        self.header = header
        offsets = try fileSystem.open(offsetsPath, .read)
        times = try fileSystem.open(timesPath, .read)
        count = min(offsetsSize / IndexFile.offsetEntrySize, timesSize / IndexFile.timeEntrySize)
    }

    private static func size(
        of path: String, on fileSystem: any FileSystem
    ) throws(FileError) -> Int? {
        guard let status = try fileSystem.status(of: path), status.kind == .file,
            status.size <= UInt64(UInt32.max)
        else { return nil }
        return Int(status.size)
    }

    /// The last valid entry before a position whose frame is in the store.
    func lastEntry(before end: UInt64, in store: any File) throws(FileError) -> Match? {
        let offsetSize = IndexFile.offsetEntrySize
        let timeSize = IndexFile.timeEntrySize
        for first in stride(from: 0, to: count, by: Self.chunkCount).reversed() {
            let wanted = min(Self.chunkCount, count - first)
            let offsetBytes = try offsets.bytes(
                at: UInt64(first * offsetSize), count: wanted * offsetSize)
            let timeBytes = try times.bytes(at: UInt64(first * timeSize), count: wanted * timeSize)
            let found = min(offsetBytes.count / offsetSize, timeBytes.count / timeSize)
            for step in (0..<found).reversed() {
                let offset = offsetBytes[(step * offsetSize)...].prefix(offsetSize)
                let time = timeBytes[(step * timeSize)...].prefix(timeSize)
                guard let entry = entry(first + step, offset, time, before: end),
                    let frame = try frame(of: entry, in: store)
                else { continue }
                return Match(ordinal: first + step, entry: entry, frame: frame)
            }
        }
        return nil
    }

    /// Decodes the two halves of an entry; `nil` unless it is valid and lies before a position.
    private func entry(
        _ ordinal: Int, _ offset: ArraySlice<UInt8>, _ time: ArraySlice<UInt8>, before end: UInt64
    ) -> IndexEntry? {
        let position: UInt32 = IndexFile.integer(offset, at: 8)
        guard UInt64(position) < end, position >= UInt32(StoreHeader.size),
            IndexFile.check(offset, salt: header.salt, ordinal: ordinal),
            IndexFile.check(time, salt: header.salt, ordinal: ordinal)
        else { return nil }
        let entry = IndexEntry(
            offsetDelta: IndexFile.integer(offset, at: 0),
            indexDelta: IndexFile.integer(offset, at: 4), position: position,
            frameChecksum: IndexFile.integer(time, at: 12),
            maxTimestampBefore: IndexFile.integer(time, at: 0))
        return entry.offsetDelta == IndexFile.integer(time, at: 8, as: UInt32.self) ? entry : nil
    }

    /// The frame that an entry names; `nil` if the store has anything else there.
    private func frame(of entry: IndexEntry, in store: any File) throws(FileError) -> FrameHeader? {
        guard let frame = try FrameHeader.read(store, at: UInt64(entry.position), of: header),
            frame.checksum == entry.frameChecksum,
            frame.baseOffset.distance(from: header.baseOffset) == Int(entry.offsetDelta)
        else { return nil }
        return frame
    }
}
