// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Disk
public import Records

extension LogSnapshot {
    /// The first record, in offset order, with a timestamp at or after `timestamp`; `nil` if all
    /// are older.
    ///
    /// The markers of transactions do not count. Decompresses the batch that contains the record, and blocks on the disk.
    ///
    /// - Parameter inflatedSizeMax: The maximum decompressed size of a batch in bytes.
    public func firstRecord(
        atOrAfter timestamp: Timestamp, inflatedSizeMax: Int
    ) throws(LogError) -> (offset: Offset, timestamp: Timestamp)? {
        for number in 0..<segmentCount {
            guard segment(number).maxTimestamp >= timestamp else { continue }
            let found = try firstRecord(
                atOrAfter: timestamp, inSegment: number, inflatedSizeMax: inflatedSizeMax)
            guard let found else { continue }
            try requireKnownTimestamps(before: found.offset)
            return found
        }
        try requireKnownTimestamps(before: highWatermark)
        return nil
    }

    private func firstRecord(
        atOrAfter timestamp: Timestamp, inSegment number: Int, inflatedSizeMax: Int
    ) throws(LogError) -> (offset: Offset, timestamp: Timestamp)? {
        let segment = segment(number)
        let location = try onDisk { () throws(FileError) in try segment.location(of: timestamp) }
        var walk = BatchWalk(self, segment: number, from: location.position)
        while let (frame, position) = try walk.nextBatch() {
            guard frame.maxTimestamp >= timestamp, frame.endOffset > logStartOffset else {
                continue
            }
            guard frame.endOffset <= highWatermark else { return nil }
            let found = try firstRecord(
                atOrAfter: timestamp, of: frame, at: position, in: segment, inflatedSizeMax)
            if let found { return found }
        }
        return nil
    }

    private func firstRecord(
        atOrAfter timestamp: Timestamp, of frame: FrameHeader, at position: UInt64,
        in segment: Segment, _ inflatedSizeMax: Int
    ) throws(LogError) -> (offset: Offset, timestamp: Timestamp)? {
        // The log start offset may lie inside this batch.
        let first = Int32(clamping: max(0, logStartOffset.distance(from: frame.baseOffset)))
        let found = try unsafe withRecords(of: frame, at: position, in: segment, inflatedSizeMax) {
            records, header throws(BatchError) in
            header.attributes.isControl
                ? nil
                : try unsafe RecordBatch.firstRecord(
                    atOrAfter: timestamp, in: records, of: header, from: first)
        }
        return found.map { (frame.baseOffset.advanced(by: Int($0.offsetDelta)), $0.timestamp) }
    }

    /// Calls `body` with the decompressed records of a batch and its header.
    ///
    /// - Throws: ``LogError/damaged(_:)`` if the batch cannot be read or `body` throws.
    func withRecords<Value>(
        of frame: FrameHeader, at position: UInt64, in segment: Segment, _ inflatedSizeMax: Int,
        _ body: (UnsafeRawBufferPointer, BatchHeader) throws(BatchError) -> Value
    ) throws(LogError) -> Value {
        let payload = try onDisk { () throws(FileError) in
            try segment.store.bytes(at: position, count: frame.payloadLength)
        }
        func damage(_ reason: String) -> LogError {
            .damaged(
                Damage(
                    offsets: frame.baseOffset.rawValue..<frame.endOffset.rawValue,
                    path: segment.store.path, position: position,
                    reason: "the batch cannot be read: \(reason)"))
        }
        guard payload.count == frame.payloadLength else { throw damage("it is truncated") }
        let result = unsafe payload.withUnsafeBytes { bytes -> Result<Value, LogError> in
            do throws(FrameHeader.Flaw) {
                try unsafe frame.check(payload: bytes)
            } catch {
                return .failure(damage("\(error)"))
            }
            let header = unsafe BatchHeader(reading: bytes)
            do throws(BatchError) {
                return try unsafe .success(
                    BatchContent.withRecords(
                        RecordBatch.records(of: bytes), of: header, sizeMax: inflatedSizeMax
                    ) { records throws(BatchError) in try unsafe body(records, header) })
            } catch {
                return .failure(damage("\(error)"))
            }
        }
        return try result.get()
    }
}
