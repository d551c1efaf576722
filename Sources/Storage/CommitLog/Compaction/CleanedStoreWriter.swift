// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// Writes a store that replaces some segments or is downloaded, under a temporary name.
struct CleanedStoreWriter {
    /// The address space of the buffer; only the pages in use take memory.
    ///
    /// glibc returns a block of this size to the system. It would keep a smaller one for each thread
    /// that has run a step.
    private static let bufferCapacity = 32 << 20

    private(set) var header: StoreHeader
    private(set) var index: IndexBuilder
    private let file: any File
    private let indexInterval: Int
    /// The frames that follow the written bytes.
    private var buffer: [UInt8] = []
    private var writtenSize = UInt64(StoreHeader.size)
    private var unsyncedSize = 0
    /// The last frame, if it is a skip that the next one may extend.
    private var skip: FrameHeader?

    /// Creates the file for a store that begins like a segment.
    init(replacing first: Segment, salt: UInt64, indexInterval: Int) throws(FileError) {
        let old = first.header
        let header = StoreHeader(
            group: old.group, salt: salt, baseOffset: old.baseOffset, baseIndex: old.baseIndex,
            previous: nil, created: old.created)
        try Self.discard(in: first.directory, on: first.fileSystem)
        let file = try first.fileSystem.open(first.directory + "/" + SegmentName.cleaning, .create)
        self.init(header, into: file, indexInterval: indexInterval)
    }

    /// Begins a store in an empty file.
    init(_ header: StoreHeader, into file: any File, indexInterval: Int) {
        self.header = header
        self.file = file
        self.indexInterval = indexInterval
        index = IndexBuilder(baseOffset: header.baseOffset, baseIndex: header.baseIndex)
        buffer.reserveCapacity(Self.bufferCapacity)
    }

    /// Removes the file of an unfinished store, if there is one.
    static func discard(in directory: String, on fileSystem: any FileSystem) throws(FileError) {
        let path = directory + "/" + SegmentName.cleaning
        if try fileSystem.status(of: path) != nil { try fileSystem.remove(path) }
    }

    /// The size of the store so far.
    var size: UInt64 { writtenSize + UInt64(buffer.count) }

    /// Adds a frame as it is; of the frames without an index only the first head is needed.
    mutating func copy(_ frame: FrameHeader, _ payload: UnsafeRawBufferPointer) {
        guard frame.kind != .skip else { return addSkip(for: frame) }
        guard frame.kind.isEntry || frame.kind == .head && frame.firstIndex == header.baseIndex
        else { return }
        endSkip()
        add(frame)
        unsafe buffer.append(contentsOf: payload)
    }

    /// Adds another batch in place of a frame's own.
    mutating func replace(_ frame: FrameHeader, by batch: [UInt8]) {
        unsafe batch.withUnsafeBytes { payload in
            let stated = unsafe BatchHeader(reading: payload)
            var frame = frame
            (frame.payloadLength, frame.payloadChecksum) = (payload.count, stated.checksum)
            frame.maxTimestamp = stated.maxTimestamp
            unsafe copy(frame, payload)
        }
    }

    /// Covers the entries of a frame by a skip.
    mutating func addSkip(for frame: FrameHeader) {
        if let last = skip,
            last.term != frame.term || last.span + frame.span > FrameHeader.spanMax
                || last.recordCount + frame.recordCount > FrameHeader.spanMax
        {
            endSkip()
        }
        var next = skip ?? frame
        next.recordCount = frame.endOffset.distance(from: next.baseOffset)
        next.maxTimestamp = Timestamp(rawValue: Int64(frame.nextIndex.distance(from: next.index)))
        (next.kind, next.payloadLength, next.payloadChecksum) = (.skip, 0, 0)
        skip = next
    }

    private mutating func endSkip() {
        if let frame = skip.take() { add(frame) }
    }

    private mutating func add(_ frame: FrameHeader) {
        var frame = frame
        (frame.salt, frame.durableIndex) = (header.salt, frame.firstIndex.previous)
        index.note(frame, at: size, interval: indexInterval)
        frame.append(to: &buffer)
    }

    /// Writes the frames so far, and syncs the file whenever it has the bytes of one step.
    ///
    /// A producer's sync waits for all bytes that the device is writing.
    mutating func flush(pacing: any Pacing) throws(FileError) {
        let stepSize = pacing.stepSize
        var start = 0
        while start < buffer.count {
            if unsyncedSize >= stepSize { try sync(pacing: pacing) }
            let piece = Array(buffer[start...].prefix(stepSize - unsyncedSize))
            try file.write(piece, at: writtenSize + UInt64(start))
            unsyncedSize += piece.count
            start += piece.count
        }
        writtenSize = size
        buffer.removeAll(keepingCapacity: true)
    }

    private mutating func sync(pacing: any Pacing) throws(FileError) {
        try pacing.step(file.sync)
        unsyncedSize = 0
    }

    /// Completes the store, which ends before a position, and makes its content durable.
    mutating func finish(before end: LogPosition, pacing: any Pacing) throws(FileError) {
        endSkip()
        try flush(pacing: pacing)
        header.cleaned = StoreHeader.End(
            size: size, nextIndex: end.index, nextOffset: end.offset,
            maxTimestamp: index.maxTimestampOrNone)
        try file.write(header.encoded, at: 0)
        try sync(pacing: pacing)
    }
}
