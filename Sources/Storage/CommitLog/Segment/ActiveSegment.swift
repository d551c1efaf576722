// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// The segment that a log appends to; owned by the log.
struct ActiveSegment {
    let store: any File
    let header: StoreHeader
    /// The size of the whole frames in bytes, which is the position of the next one.
    var size: UInt64
    var builder: IndexBuilder
    /// The end of the ``SpareRoom``; without any, at most ``size``.
    var spareEnd: UInt64 = 0

    var baseOffset: Offset { header.baseOffset }
    /// Whether the segment has no frames.
    var isEmpty: Bool { size == UInt64(StoreHeader.size) }

    /// Creates the store of a new segment.
    ///
    /// It is durable only after the store and its directory are synced.
    ///
    /// - Parameter head: The first frame, written together with the header.
    static func create(
        _ header: StoreHeader, head: [UInt8] = [], in directory: String,
        on fileSystem: any FileSystem
    ) throws(FileError) -> ActiveSegment {
        let path = directory + "/" + SegmentName.store(header.baseOffset)
        let store = try fileSystem.open(path, .create)
        do throws(FileError) {
            try store.write(header.encoded + head, at: 0)
        } catch {
            // Remove the incomplete store, since it would block the next attempt. A power failure may
            // undo that, so empty it first: its header says where the previous store ends, which may
            // grow meanwhile. After a failure here the store stays, and recovery decides on it.
            do throws(FileError) {
                try store.truncate(to: 0)
                try store.sync()
                try fileSystem.remove(path)
            } catch _ {}
            throw error
        }
        return ActiveSegment(
            store: store, header: header, size: UInt64(StoreHeader.size + head.count),
            builder: IndexBuilder(baseOffset: header.baseOffset, baseIndex: header.baseIndex))
    }

    /// Removes the spare room from the file.
    ///
    /// After a power failure it may be there again, which harms nothing.
    mutating func removeSpareRoom() throws(FileError) {
        guard spareEnd > size else { return }
        try store.trimZeros(to: size)
        spareEnd = size
    }

    /// A view of the segment for readers.
    func view(in directory: String, on fileSystem: any FileSystem, isClosed: Bool) -> Segment {
        Segment(
            directory: directory, fileSystem: fileSystem, store: store, header: header, size: size,
            maxTimestamp: builder.maxTimestampOrNone,
            sparseIndex: isClosed ? nil : builder.index.view)
    }
}
