// SPDX-License-Identifier: Apache-2.0

internal import Disk
internal import Records

/// Iterates over the frame headers of a segment's batches for a query, which must not miss a record.
struct BatchWalk {
    private var walk: EnvelopeWalk
    private let path: String
    /// The offset after the last frame, or the first readable one.
    private var next: Offset
    /// The offset after the segment's last readable record.
    private let end: Offset

    init(_ snapshot: LogSnapshot, segment number: Int, from position: UInt64) {
        let segment = snapshot.segment(number)
        walk = EnvelopeWalk(segment, from: position)
        path = segment.store.path
        next = max(segment.baseOffset, snapshot.logStartOffset)
        let successor = number + 1 < snapshot.segmentCount ? snapshot.segment(number + 1) : nil
        end = min(successor?.baseOffset ?? snapshot.highWatermark, snapshot.highWatermark)
    }

    /// The next batch and the position of its payload; `nil` at the segment's end.
    ///
    /// - Throws: ``LogError/damaged(_:)`` if invalid bytes are in the place of readable records.
    mutating func nextBatch() throws(LogError) -> (frame: FrameHeader, position: UInt64)? {
        while true {
            let start = walk.position
            let frame = try walk.next()
            let resumed = min(frame?.baseOffset ?? end, end)
            if walk.position > start + UInt64(frame?.frameLength ?? 0), next < resumed {
                throw .damaged(
                    Damage(
                        offsets: next.rawValue..<resumed.rawValue, path: path, position: start,
                        reason: "a frame header is damaged"))
            }
            guard let frame else { return nil }
            next = max(next, frame.endOffset)
            if frame.kind == .batch { return (frame, walk.position - UInt64(frame.payloadLength)) }
        }
    }
}
