// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// Iterates over the frame headers of a segment from a position on, without reading large payloads.
///
/// Invalid bytes are skipped; reads of those offsets report the damage.
struct EnvelopeWalk {
    /// About the distance between two index entries.
    private static let chunkSize = 8 << 10

    private let segment: Segment
    /// Where the next frame begins.
    private(set) var position: UInt64
    /// Whether invalid bytes were passed over.
    private(set) var hasSkipped = false
    private var chunk: [UInt8] = []
    private var chunkStart: UInt64 = 0

    init(_ segment: Segment, from position: UInt64) {
        self.segment = segment
        self.position = position
    }

    /// The frame header of the next batch; `nil` at the segment's end.
    ///
    /// ``position`` then points behind the frame.
    mutating func nextBatch() throws(LogError) -> FrameHeader? {
        while let frame = try next() {
            if frame.kind == .batch { return frame }
        }
        return nil
    }

    /// The frame header of the next batch or skip; `nil` at the segment's end.
    mutating func nextWithOffsets() throws(LogError) -> FrameHeader? {
        while let frame = try next() {
            if frame.kind == .batch || frame.kind == .skip { return frame }
        }
        return nil
    }

    /// The unverified header of the batch that was just returned; `nil` if it is cut short.
    func batchHeader(of frame: FrameHeader) throws(LogError) -> BatchHeader? {
        let payload = position - UInt64(frame.payloadLength)
        let size = BatchHeader.size
        if payload >= chunkStart, payload + UInt64(size) <= chunkStart + UInt64(chunk.count) {
            let start = Int(payload - chunkStart)
            return unsafe chunk.withUnsafeBytes { bytes in
                unsafe BatchHeader(
                    reading: UnsafeRawBufferPointer(rebasing: bytes[start..<(start + size)]))
            }
        }
        let bytes = try onDisk { () throws(FileError) in
            try segment.store.bytes(at: payload, count: size)
        }
        guard bytes.count == size else { return nil }
        return unsafe bytes.withUnsafeBytes { unsafe BatchHeader(reading: $0) }
    }

    /// The payload of the frame that was just returned; `nil` if it is damaged.
    func payload(of frame: FrameHeader) throws(LogError) -> [UInt8]? {
        let start = position - UInt64(frame.payloadLength)
        guard position <= segment.size else { return nil }
        let bytes =
            if start >= chunkStart, position <= chunkStart + UInt64(chunk.count) {
                Array(chunk[Int(start - chunkStart)..<Int(position - chunkStart)])
            } else {
                try onDisk { () throws(FileError) in
                    try segment.store.bytes(at: start, count: frame.payloadLength)
                }
            }
        guard bytes.count == frame.payloadLength else { return nil }
        // The kind of the flaw does not matter.
        let isSound = unsafe bytes.withUnsafeBytes { (try? unsafe frame.check(payload: $0)) != nil }
        return isSound ? bytes : nil
    }

    /// The next frame header; `nil` at the segment's end.
    mutating func next() throws(LogError) -> FrameHeader? {
        guard position + UInt64(FrameHeader.size) <= segment.size else { return nil }
        if position < chunkStart
            || position + UInt64(FrameHeader.size) > chunkStart + UInt64(chunk.count)
        {
            try load()
        }
        let start = Int(position - chunkStart)
        let frame = unsafe chunk.withUnsafeBytes { bytes -> FrameHeader? in
            let rest = unsafe UnsafeRawBufferPointer(rebasing: bytes[min(start, bytes.count)...])
            do throws(FrameHeader.Flaw) {
                return try unsafe FrameHeader(
                    checking: rest, group: segment.header.group, salt: segment.header.salt)
            } catch {
                return nil
            }
        }
        if let frame {
            position += UInt64(frame.frameLength)
            return frame
        }
        let scanner = StoreScanner(
            segment.store, group: segment.header.group, salt: segment.header.salt, from: position,
            end: segment.size)
        let damaged = position
        hasSkipped = true
        let sound = try onDisk { () throws(FileError) in
            try scanner.seekFrame(from: damaged + 1)
        }
        guard let sound else {
            position = segment.size
            return nil
        }
        position = scanner.position + UInt64(sound.frameLength)
        return sound
    }

    private mutating func load() throws(LogError) {
        let start = position
        let count = Int(min(UInt64(Self.chunkSize), segment.size - start))
        chunk = try onDisk { () throws(FileError) in
            try segment.store.bytes(at: start, count: count)
        }
        chunkStart = start
    }
}
