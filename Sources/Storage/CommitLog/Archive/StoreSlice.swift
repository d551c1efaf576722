// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import Disk
package import Records

/// Consecutive committed entries of one segment or object, which become one object.
///
/// Any thread may read them while the log continues.
package struct StoreSlice: Sendable {
    /// A file with a store's header and frames.
    struct Source: Sendable {
        let file: any File
        let header: StoreHeader
        let size: UInt64
        /// Returns a position at or before the frame of an entry.
        let position: @Sendable (LogIndex) throws(FileError) -> UInt64
    }

    let source: Source
    package let first: LogPosition
    package let end: LogPosition
    /// The time from which the age of the records is measured.
    package let newestTime: Timestamp
    let aborted: AbortedRanges

    /// The most entries of an object's index.
    private static let indexCountMax: UInt64 = 4096

    /// The part of the slice with some entries; `nil` if it has none of them.
    func clamped(to entries: Range<LogPosition>) -> StoreSlice? {
        let (first, end) = (max(entries.lowerBound, first), min(entries.upperBound, end))
        guard first < end else { return nil }
        return StoreSlice(
            source: source, first: first, end: end, newestTime: newestTime, aborted: aborted)
    }

    /// Reads and checks all frames; blocks on the disk.
    ///
    /// - Throws: ``LogError/damaged(_:)`` unless the frames are valid, and exactly the slice's entries.
    package func verify(pacing: any Pacing = NoPacing()) throws(LogError) -> VerifiedSlice {
        let header = source.header
        let start = try onDisk { () throws(FileError) in try source.position(first.index) }
        let scanner = StoreScanner(
            source.file, group: header.group, salt: header.salt, from: start, end: source.size)
        scanner.pacing = pacing
        let interval = Int(max(4096, (source.size - start) / Self.indexCountMax))
        var writer: SliceDigest?
        var next = first
        while next < end {
            let position = scanner.position
            guard let (frame, after) = try scanner.nextFrame() else { throw damage(at: position) }
            let isEarly = writer == nil && (!frame.kind.isEntry || after <= first)
            guard !isEarly else { continue }
            // Compaction may have merged the first entry into a skip that begins before it.
            guard frame.firstIndex == next.index || writer == nil && frame.index < next.index else {
                throw damage(at: position)
            }
            if writer == nil { writer = SliceDigest(from: frame, at: position, of: header) }
            try onDisk { () throws(FileError) in
                _ = try unsafe scanner.withBytes(at: position, count: frame.frameLength) {
                    unsafe writer?.add(frame, $0, interval: interval)
                }
            }
            next = after
        }
        guard let writer, next == end else { throw damage(at: scanner.position) }
        return VerifiedSlice(writer, of: self)
    }

    func damage(at position: UInt64) -> LogError {
        .damaged(
            Damage(
                offsets: 0..<0, path: source.file.path, position: position,
                reason: "entries \(first.index) to \(end.index.previous) cannot all be read"))
    }
}

extension StoreSlice {
    /// Some entries of an object, for a copy.
    ///
    /// - Parameter file: The object's header and frames.
    package init(
        _ entries: Range<LogPosition>, of file: any File, size: UInt64, footer: SliceFooter,
        newestTime: Timestamp
    ) {
        self.init(
            source: Source(file: file, header: footer.header, size: size) { _ in
                UInt64(StoreHeader.size)
            },
            first: entries.lowerBound, end: entries.upperBound, newestTime: newestTime,
            aborted: footer.aborted)
    }
}

extension StoreSlice.Source {
    init(_ segment: Segment) {
        self.init(file: segment.store, header: segment.header, size: segment.size) {
            index throws(FileError) in try segment.location(of: index).position
        }
    }
}

/// The checksums and the index of a slice's frames, as they are read.
private struct SliceDigest {
    private(set) var footer: SliceFooter
    private(set) var builder: IndexBuilder
    /// The position of the first frame in its store.
    let start: UInt64
    /// The size of the object's header and frames so far.
    private(set) var size = 0
    private(set) var lastTerm = Term.zero

    init(from frame: FrameHeader, at position: UInt64, of header: StoreHeader) {
        let own = StoreHeader(
            group: header.group, salt: header.salt, baseOffset: frame.baseOffset,
            baseIndex: frame.index, previous: nil, created: header.created)
        (footer, start) = (SliceFooter(own), position)
        builder = IndexBuilder(baseOffset: own.baseOffset, baseIndex: own.baseIndex)
        unsafe own.encoded.withUnsafeBytes { unsafe hash($0) }
    }

    mutating func add(_ frame: FrameHeader, _ bytes: UnsafeRawBufferPointer, interval: Int) {
        builder.note(frame, at: UInt64(size), interval: interval)
        if frame.kind == .batch || frame.kind == .skip { lastTerm = frame.term }
        unsafe hash(bytes)
    }

    private mutating func hash(_ bytes: UnsafeRawBufferPointer) {
        var done = 0
        while done < bytes.count {
            let used = size % SliceFooter.blockSize
            let count = min(bytes.count - done, SliceFooter.blockSize - used)
            let seed = used == 0 ? 0 : footer.blockChecksums.removeLast()
            let part = unsafe UnsafeRawBufferPointer(rebasing: bytes[done..<(done + count)])
            unsafe footer.blockChecksums.append(CRC32C.checksum(part, seed: seed))
            (done, size) = (done + count, size + count)
        }
    }
}

/// A slice whose frames were checked, with the content of its object.
package struct VerifiedSlice {
    private let slice: StoreSlice
    private let start: UInt64
    package let footer: SliceFooter
    /// The size of the object's header and frames.
    package let size: Int
    /// The term of the last record; 0 without records.
    package let lastTerm: Term
    package let maxTimestamp: Timestamp

    fileprivate init(_ digest: SliceDigest, of slice: StoreSlice) {
        self.slice = slice
        (start, size, lastTerm) = (digest.start, digest.size, digest.lastTerm)
        maxTimestamp = digest.builder.maxTimestampOrNone
        var footer = digest.footer
        footer.index = digest.builder.index
        for range in slice.aborted.all
        where range.first < slice.end.offset && range.end > slice.first.offset {
            footer.aborted.append(range)
        }
        self.footer = footer
    }

    /// Reads a block of the object again; throws if the bytes are no longer the verified ones.
    package func block(_ number: Int) throws(LogError) -> [UInt8] {
        let head = number == 0 ? footer.header.encoded : []
        let from = number * SliceFooter.blockSize + head.count
        let count = min((number + 1) * SliceFooter.blockSize, size) - from
        let position = start + UInt64(from - StoreHeader.size)
        let frames = try onDisk { () throws(FileError) in
            try slice.source.file.bytes(at: position, count: count)
        }
        let bytes = head.isEmpty ? frames : head + frames
        guard frames.count == count, CRC32C.checksum(bytes) == footer.blockChecksums[number] else {
            throw slice.damage(at: position)
        }
        return bytes
    }
}

extension StoreScanner {
    /// The next frame with a valid payload, and the position after it; `nil` at anything else.
    func nextFrame() throws(LogError) -> (frame: FrameHeader, after: LogPosition)? {
        try onDisk { () throws(FileError) in
            guard case .frame(let frame) = try next() else { return nil }
            guard frame.kind == .gap else {
                return (frame, LogPosition(index: frame.nextIndex, offset: frame.endOffset))
            }
            let gap = try unsafe withBytes(
                at: position - UInt64(frame.payloadLength), count: GapPayload.size
            ) { unsafe GapPayload(reading: $0) }
            return gap.map { (frame, LogPosition(index: $0.nextIndex, offset: $0.nextOffset)) }
        }
    }
}
