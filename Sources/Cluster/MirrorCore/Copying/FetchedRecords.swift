// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import HostCore
internal import Records

/// The valid batches of one partition in a fetch response, up to the first batch that is rejected.
struct FetchedRecords {
    /// The reason why a batch and all later batches are rejected.
    enum Rejection: Equatable {
        /// A batch begins before the local log's end and ends after it, so the source has diverged
        /// from the local log.
        case straddlesLogEnd(Range<Offset>)
        /// Compaction at the source has removed records from this offset on.
        ///
        /// This is a reason to reject the batch only if the mirror has lagged for so long that it
        /// may have missed tombstones or transaction markers.
        case compacted(Offset)
        /// A batch is corrupt, too large or in an unsupported format.
        case invalid(String)
    }

    /// The position of the magic byte, which is the same in all message formats.
    private static let magicPosition = 16

    private(set) var batches: [SourceBatch] = []
    /// The reason why a batch was rejected; `nil` if no batch was rejected.
    private(set) var rejection: Rejection?
    /// The offset after the last batch.
    private(set) var end: Offset

    /// Returns the base offset of the first batch; `nil` if that batch's header is incomplete.
    static func firstOffset(in bytes: UnsafeRawBufferPointer) -> Offset? {
        bytes.count < BatchHeader.size ? nil : unsafe BatchHeader(reading: bytes).baseOffset
    }

    /// Stands in for the batches of offsets that compaction has emptied.
    init(gap offsets: Range<Offset>, allowsCompaction: Bool) {
        end = offsets.lowerBound
        guard allowsCompaction else {
            rejection = .compacted(end)
            return
        }
        batches = [SourceBatch(offsets: offsets, epoch: MirrorMark.noEpoch, buffer: nil)]
        end = offsets.upperBound
    }

    /// Validates and copies the batches; a partial batch at the end is left for the next fetch.
    ///
    /// - Parameter allowsCompaction: Whether to accept missing offsets, within a batch or between
    ///   batches. Compaction at the source leaves such gaps.
    init(
        _ bytes: UnsafeRawBufferPointer, after start: Offset, allowsCompaction: Bool,
        countMax: Int = .max
    ) {
        end = start
        var position = 0
        while rejection == nil, batches.count < countMax,
            bytes.count - position > Self.magicPosition
        {
            let rest = unsafe UnsafeRawBufferPointer(rebasing: bytes[position...])
            let magic = unsafe Int8(bitPattern: rest[Self.magicPosition])
            guard magic == BatchHeader.magicValue else {
                rejection = .invalid(
                    "the record at offset \(end) has message format \(magic), and only 2 is supported"
                )
                return
            }
            guard rest.count >= BatchHeader.size else { return }
            let header = unsafe BatchHeader(reading: rest)
            rejection = Self.defect(in: header).map { .invalid("the batch at offset \(end) \($0)") }
            guard rejection == nil, header.totalSize <= rest.count else { return }
            rejection = unsafe validateAndAppend(
                UnsafeRawBufferPointer(rebasing: rest[..<header.totalSize]), header,
                allowsCompaction: allowsCompaction)
            position += header.totalSize
        }
    }

    /// Makes the batches independent of markers, as compaction does, and drops the undecided ones.
    ///
    /// Committed records leave their transaction, and aborted records become a gap. Markers stay,
    /// since the local log may have an open transaction from an earlier fetch.
    mutating func decideTransactions(by outcomes: TransactionOutcomes, after start: Offset) {
        if let undecided = batches.firstIndex(where: { $0.offsets.upperBound > outcomes.end }) {
            batches.removeSubrange(undecided...)
            end = batches.last?.offsets.upperBound ?? start
            rejection = nil
        }
        var outcomes = outcomes
        for index in batches.indices {
            if outcomes.isAborted(batches[index]) { batches[index].buffer = nil }
            guard let buffer = batches[index].buffer else { continue }
            let header = unsafe BatchHeader(reading: buffer.bytes)
            guard header.attributes.isTransactional, !header.attributes.isControl else { continue }
            unsafe BatchHeader.seal(
                buffer.mutableBytes, attributes: header.attributes.with(isTransactional: false),
                maxTimestamp: header.maxTimestamp)
        }
    }

    /// Describes what is wrong with a batch header; `nil` if the header is valid.
    private static func defect(in header: BatchHeader) -> String? {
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

    private mutating func validateAndAppend(
        _ bytes: UnsafeRawBufferPointer, _ header: BatchHeader, allowsCompaction: Bool
    ) -> Rejection? {
        guard unsafe RecordBatch.checksum(of: bytes) == header.checksum else {
            return .invalid("the batch at offset \(header.baseOffset) has a wrong checksum")
        }
        let offsets = header.baseOffset..<header.endOffset
        guard offsets.upperBound > end else { return nil }
        let isMarker =
            unsafe header.attributes.isTransactional && TransactionOutcome(marker: bytes) != nil
        // Skip the offsets of an empty batch instead of copying it. A copy could open a transaction
        // whose commit or abort marker the source has already removed.
        let isGap = header.recordCount == 0 || header.attributes.isControl && !isMarker
        guard offsets.lowerBound >= end || isGap else { return .straddlesLogEnd(offsets) }
        guard offsets.lowerBound.distance(from: end) <= MirroredTopic.gapMax else {
            return .invalid("the source leaves out more than 2^42 offsets after \(end)")
        }
        let isWhole = offsets.lowerBound <= end && header.recordCount > header.lastOffsetDelta
        guard isWhole || allowsCompaction else { return .compacted(end) }
        batches.append(
            SourceBatch(
                offsets: offsets, epoch: max(-1, header.leaderEpoch),
                buffer: isGap ? nil : unsafe BatchBuffer(copying: bytes)))
        end = offsets.upperBound
        return nil
    }
}
