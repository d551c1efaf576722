// SPDX-License-Identifier: Apache-2.0

public import Records

/// A segment, as people see it.
public struct SegmentFacts: Sendable, Equatable {
    public var baseOffset: Offset
    /// The offset after the last committed record.
    public var endOffset: Offset
    /// The size of the store in bytes.
    public var size: UInt64
    /// The latest timestamp of the records; `.none` without one.
    public var maxTimestamp: Timestamp
    /// Whether compaction has rewritten the segment.
    public var isCleaned = false
}

extension LogSnapshot {
    /// The segments, the oldest first; records are appended to the last one.
    public var segments: [SegmentFacts] {
        (0..<segmentCount).map { number in
            let segment = segment(number)
            let next = number + 1
            let end = next < segmentCount ? self.segment(next).baseOffset : highWatermark
            return SegmentFacts(
                baseOffset: segment.baseOffset, endOffset: min(end, highWatermark),
                size: segment.size, maxTimestamp: segment.maxTimestamp,
                isCleaned: segment.isCompacted
            )
        }
    }
}
