// SPDX-License-Identifier: Apache-2.0

internal import Disk
public import Records

extension LogSnapshot {
    /// The first record with the highest timestamp; `nil` without records.
    ///
    /// Blocks on the disk. Frame headers state the highest timestamp of their batch, so usually one
    /// batch is decompressed; a second one only if the log start offset lies inside the first.
    ///
    /// - Parameter inflatedSizeMax: The maximum decompressed size of a batch in bytes.
    public func recordWithMaxTimestamp(
        inflatedSizeMax: Int
    ) throws(LogError) -> (offset: Offset, timestamp: Timestamp)? {
        try requireKnownTimestamps(before: highWatermark)
        guard let candidate = try batchWithMaxTimestamp(from: logStartOffset) else { return nil }
        let record = try maxRecord(of: candidate, inflatedSizeMax)
        guard candidate.frame.baseOffset < logStartOffset,
            record.map({ $0.timestamp < candidate.frame.maxTimestamp }) ?? true
        else { return record }
        // The record with the highest timestamp in this batch lies before the log start offset.
        guard let other = try batchWithMaxTimestamp(from: candidate.frame.endOffset) else {
            return record
        }
        if let record, record.timestamp >= other.frame.maxTimestamp { return record }
        return try maxRecord(of: other, inflatedSizeMax)
    }

    /// A batch and its position.
    private struct Candidate {
        var frame: FrameHeader
        /// The position of the payload.
        var position: UInt64
        var segment: Segment
    }

    /// The first batch with the highest timestamp among the batches that end after an offset.
    private func batchWithMaxTimestamp(from start: Offset) throws(LogError) -> Candidate? {
        guard start < highWatermark else { return nil }
        let first = segmentNumber(of: start)
        let numbers = (first..<segmentCount).sorted { left, right in
            let (leftTime, rightTime) = (segment(left).maxTimestamp, segment(right).maxTimestamp)
            return leftTime == rightTime ? left < right : leftTime > rightTime
        }
        var best: Candidate?
        var bestNumber = 0
        for number in numbers {
            let segment = segment(number)
            if let best {
                // The remaining segments have lower timestamps.
                guard segment.maxTimestamp >= best.frame.maxTimestamp else { break }
                if segment.maxTimestamp == best.frame.maxTimestamp, number > bestNumber { continue }
            }
            guard let candidate = try batchWithMaxTimestamp(inSegment: number, from: start) else {
                continue
            }
            if let best, candidate.frame.maxTimestamp < best.frame.maxTimestamp { continue }
            if let best, candidate.frame.maxTimestamp == best.frame.maxTimestamp,
                number > bestNumber
            {
                continue
            }
            best = candidate
            bestNumber = number
        }
        return best
    }

    /// The same within one segment: uses the time index, or scans all frame headers if the batch
    /// with the segment's highest timestamp cannot be read.
    private func batchWithMaxTimestamp(
        inSegment number: Int, from start: Offset
    ) throws(LogError) -> Candidate? {
        let segment = segment(number)
        let location = try onDisk { () throws(FileError) in
            try segment.location(of: segment.maxTimestamp)
        }
        let found = try highest(inSegment: number, from: location.position, start)
        if let found, found.frame.maxTimestamp == segment.maxTimestamp { return found }
        return try highest(inSegment: number, from: UInt64(StoreHeader.size), start)
    }

    /// The first batch with the highest timestamp from a position on.
    ///
    /// Stops at the first batch that has the segment's highest timestamp.
    private func highest(
        inSegment number: Int, from position: UInt64, _ start: Offset
    ) throws(LogError) -> Candidate? {
        let segment = segment(number)
        var walk = BatchWalk(self, segment: number, from: position)
        var best: Candidate?
        while let (frame, payload) = try walk.nextBatch(), frame.endOffset <= highWatermark {
            guard frame.endOffset > start, !frame.isEmptied else { continue }
            if let best, best.frame.maxTimestamp >= frame.maxTimestamp { continue }
            let candidate = Candidate(frame: frame, position: payload, segment: segment)
            if try isMarker(candidate) { continue }
            best = candidate
            if frame.maxTimestamp >= segment.maxTimestamp { break }
        }
        return best
    }

    /// Whether a batch is a sound marker; a damaged one stays a candidate, so that its read fails.
    private func isMarker(_ candidate: Candidate) throws(LogError) -> Bool {
        let (frame, store) = (candidate.frame, candidate.segment.store)
        guard frame.recordCount == 1, frame.baseOffset < markersEnd else { return false }
        func bytes(_ count: Int) throws(LogError) -> [UInt8] {
            try onDisk { () throws(FileError) in
                try store.bytes(at: candidate.position, count: count)
            }
        }
        let header = try bytes(BatchHeader.size)
        guard header.count == BatchHeader.size,
            unsafe header.withUnsafeBytes({ unsafe BatchHeader(reading: $0).attributes.isControl })
        else { return false }
        let payload = try bytes(frame.payloadLength)
        guard payload.count == frame.payloadLength else { return false }
        // The kind of the flaw does not matter.
        return unsafe payload.withUnsafeBytes { (try? unsafe frame.check(payload: $0)) != nil }
    }

    /// The first record with the highest timestamp among a batch's records that are not deleted.
    private func maxRecord(
        of candidate: Candidate, _ inflatedSizeMax: Int
    ) throws(LogError) -> (offset: Offset, timestamp: Timestamp)? {
        let frame = candidate.frame
        let first = Int32(clamping: max(0, logStartOffset.distance(from: frame.baseOffset)))
        let found = try unsafe withRecords(
            of: frame, at: candidate.position, in: candidate.segment, inflatedSizeMax
        ) { records, header throws(BatchError) -> (offsetDelta: Int32, timestamp: Timestamp)? in
            var best: (offsetDelta: Int32, timestamp: Timestamp)?
            var cursor = unsafe RecordCursor(records)
            while let record = try cursor.next() {
                let time = header.timestamp(of: record)
                guard record.offsetDelta >= first, best.map({ $0.timestamp < time }) ?? true else {
                    continue
                }
                best = (record.offsetDelta, time)
            }
            return best
        }
        return found.map { (frame.baseOffset.advanced(by: Int($0.offsetDelta)), $0.timestamp) }
    }
}
