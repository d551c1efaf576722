// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
public import Records

/// Looks up the terms of records.
///
/// Terms never decrease along a log, so the end of a term is found by binary search: over the
/// segments first, then over the index entries of one segment, with a few reads for each step.
extension LogSnapshot {
    /// The term of the batch that contains an offset; `nil` if the batch is missing or damaged.
    ///
    /// Blocks on the disk.
    public func term(at offset: Offset) throws(LogError) -> Term? {
        guard offset >= localStart, offset < highWatermark else { return nil }
        let segment = segment(segmentNumber(of: offset))
        let location = try onDisk { () throws(FileError) in
            try segment.location(of: max(offset, segment.baseOffset))
        }
        var walk = EnvelopeWalk(segment, from: location.position)
        while let frame = try walk.nextWithOffsets(), frame.baseOffset <= offset {
            if frame.endOffset > offset { return frame.term }
        }
        return nil
    }

    /// The end offset of the records with terms up to `term`.
    ///
    /// Blocks on the disk.
    ///
    /// - Returns: The highest term up to `term` that has records, and the first offset after them,
    ///   at most the high watermark. If all records have higher terms or the log is empty: `term`
    ///   itself and the log start offset.
    public func endOffset(ofTerm term: Term) throws(LogError) -> (term: Term, offset: Offset) {
        // Find the first segment that begins with a higher term; the end is in a segment before it.
        let higher = try (0..<segmentCount).partitionPoint { number throws(LogError) in
            try firstTerm(from: number).map { $0 <= term } ?? false
        }
        // The last of these segments may have no committed records.
        for number in (0..<higher).reversed() {
            if let found = try end(of: term, in: segment(number)) {
                return (found.term, max(logStartOffset, min(found.offset, highWatermark)))
            }
        }
        return (term, logStartOffset)
    }

    /// The term of the first batch in the files; `nil` if they have none.
    package func firstLocalTerm() throws(LogError) -> Term? { try firstTerm(from: 0) }

    /// The term of the first batch in a segment or, if it has none, in the segments after it.
    private func firstTerm(from number: Int) throws(LogError) -> Term? {
        for number in number..<segmentCount {
            var walk = EnvelopeWalk(segment(number), from: UInt64(StoreHeader.size))
            if let first = try walk.nextWithOffsets() { return first.term }
        }
        return nil
    }

    /// The last term up to `term` in a segment that begins with such a term, and its end offset.
    private func end(
        of term: Term, in segment: Segment
    ) throws(LogError) -> (term: Term, offset: Offset)? {
        // Find the first offset whose preceding index entry has a higher term.
        let start = segment.baseOffset.rawValue
        let end = max(start, min(endOfRecords(in: segment), highWatermark).rawValue)
        let higher = try (start..<end).partitionPoint { offset throws(LogError) in
            var frames = try self.walk(of: Offset(offset), in: segment)
            return try frames.nextWithOffsets().map { $0.term <= term } ?? false
        }
        var walk = try walk(of: Offset(max(start, higher - 1)), in: segment)
        var found: (term: Term, offset: Offset)?
        while let frame = try walk.nextWithOffsets() {
            guard frame.baseOffset < highWatermark else { break }
            guard frame.term <= term else {
                // Count damaged records in between as part of the lower term.
                found?.offset = frame.baseOffset
                return found
            }
            found = (frame.term, frame.endOffset)
        }
        // The term extends to the end of the segment, damaged records included.
        found?.offset = min(endOfRecords(in: segment), highWatermark)
        return found
    }

    private func walk(of offset: Offset, in segment: Segment) throws(LogError) -> EnvelopeWalk {
        let location = try onDisk { () throws(FileError) in try segment.location(of: offset) }
        return EnvelopeWalk(segment, from: location.position)
    }

    /// The offset after the last record of a segment.
    private func endOfRecords(in segment: Segment) -> Offset {
        let number = segmentNumber(of: segment.baseOffset)
        return number + 1 < segmentCount ? self.segment(number + 1).baseOffset : highWatermark
    }
}
