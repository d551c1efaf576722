// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import HostCore
internal import Records

/// The batches of one partition in a fetch response, as far as they continue a log.
struct FetchedRecords {
    /// The reason why the batches end before the bytes do.
    enum Flaw: Equatable {
        /// A batch has offsets on both sides of the log's end, so the source has another history.
        case straddles(Range<Offset>)
        /// Compaction has removed records at an offset.
        case removed(Offset)
        case invalid(String)
    }

    private(set) var batches: [SourceBatch] = []
    private(set) var flaw: Flaw?
    /// The offset after the last batch.
    private(set) var end: Offset

    /// The first offset of the first batch; `nil` unless the bytes have its whole header.
    static func firstOffset(in bytes: UnsafeRawBufferPointer) -> Offset? {
        bytes.count < BatchHeader.size ? nil : unsafe BatchHeader(reading: bytes).baseOffset
    }

    /// Checks and copies batches; a last one that is cut off is fetched again.
    ///
    /// - Parameter takesRemoved: Whether batches may follow a place where compaction has removed records.
    init(
        _ bytes: UnsafeRawBufferPointer, after start: Offset, takesRemoved: Bool,
        countMax: Int = .max
    ) {
        end = start
        var position = 0
        // All formats have their number at this place.
        while flaw == nil, batches.count < countMax, bytes.count - position > 16 {
            let rest = unsafe UnsafeRawBufferPointer(rebasing: bytes[position...])
            let magic = unsafe Int8(bitPattern: rest[16])
            guard magic == BatchHeader.magicValue else {
                flaw = .invalid(
                    "the record at offset \(end) has message format \(magic), and only 2 is supported"
                )
                return
            }
            guard rest.count >= BatchHeader.size else { return }
            let header = unsafe BatchHeader(reading: rest)
            flaw = Self.flaw(in: header).map { .invalid("the batch at offset \(end) \($0)") }
            guard flaw == nil, header.totalSize <= rest.count else { return }
            flaw = unsafe take(
                UnsafeRawBufferPointer(rebasing: rest[..<header.totalSize]), header,
                takesRemoved: takesRemoved)
            position += header.totalSize
        }
    }

    private static func flaw(in header: BatchHeader) -> String? {
        guard header.totalSize <= SourceRequest.batchSizeMax else {
            return "exceeds \(SourceRequest.batchSizeMax) bytes"
        }
        let isPossible =
            header.totalSize >= BatchHeader.size && header.lastOffsetDelta >= 0
            && (0...MirroredTopic.offsetMax - Int64(UInt32.max)).contains(
                header.baseOffset.rawValue)
            && (0...Int(header.lastOffsetDelta) + 1).contains(Int(header.recordCount))
        guard isPossible, header.attributes.codec != nil else { return "has an invalid header" }
        return header.attributes.isTransactional && header.producerID < 0 && header.recordCount > 0
            ? "is transactional without a producer" : nil
    }

    private mutating func take(
        _ bytes: UnsafeRawBufferPointer, _ header: BatchHeader, takesRemoved: Bool
    ) -> Flaw? {
        guard unsafe RecordBatch.checksum(of: bytes) == header.checksum else {
            return .invalid("the batch at offset \(header.baseOffset) has a wrong checksum")
        }
        let offsets = header.baseOffset..<header.endOffset
        guard offsets.upperBound > end else { return nil }
        let isMarker =
            unsafe header.attributes.isTransactional && TransactionOutcome(marker: bytes) != nil
        // An emptied batch of a transaction could stay open here, if its marker is gone.
        let isGap = header.recordCount == 0 || header.attributes.isControl && !isMarker
        guard offsets.lowerBound >= end || isGap else { return .straddles(offsets) }
        guard offsets.lowerBound.distance(from: end) <= MirroredTopic.gapMax else {
            return .invalid("the source leaves out more than 2^42 offsets after \(end)")
        }
        let isWhole = offsets.lowerBound <= end && header.recordCount > header.lastOffsetDelta
        guard isWhole || takesRemoved else { return .removed(end) }
        batches.append(
            SourceBatch(
                offsets: offsets, epoch: max(-1, header.leaderEpoch),
                buffer: isGap ? nil : unsafe BatchBuffer(copying: bytes)))
        end = offsets.upperBound
        return nil
    }
}
