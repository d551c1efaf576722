// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import HostCore
internal import Records

/// The fetched batches of a partition that wait to be appended to the local log.
struct AppendQueue {
    /// An append that was passed to the log and has not completed.
    struct InFlight {
        let append: MirrorStep.Append
        /// The memory reservations of the fetch responses, which are held until the append
        /// completes.
        fileprivate let memoryReservations: [any Sendable]
    }

    private(set) var batches: [SourceBatch] = []
    /// The bytes of the queued batches.
    private(set) var size = 0
    /// The time at which the log began to refuse appends, in milliseconds.
    ///
    /// It is `nil` while the log accepts appends.
    private(set) var blockedSince: Int64?
    /// The memory reservations of the fetch responses from which the queued batches come.
    private var memoryReservations: [any Sendable] = []
    /// The offset to which the local log must skip, because the source has deleted the earlier
    /// records.
    private var skipEnd = Offset.zero
    /// The highest log start offset that the source has reported.
    private var sourceStart = Offset.zero
    /// Whether an append is needed even if no batches are queued.
    ///
    /// An append without batches can skip deleted offsets, or pass on the source's log start
    /// offset. It can also write the first entry that marks the log as a mirror.
    private var needsEmptyAppend = false

    /// Whether the log needs no further append.
    var isDrained: Bool { batches.isEmpty && !needsEmptyAppend }

    /// Whether the partition may be fetched again.
    ///
    /// A fetch waits until the queue is empty, which bounds the queue's memory.
    var hasRoom: Bool { batches.isEmpty && blockedSince == nil }

    /// Queues fetched batches, and holds the memory reservation of their fetch response.
    mutating func add(_ fetched: [SourceBatch], memoryReservation: (any Sendable)?) {
        guard !fetched.isEmpty else { return }
        batches += fetched
        size += fetched.size
        if let memoryReservation { memoryReservations.append(memoryReservation) }
    }

    /// Requests that the log skip to an offset, because the source has deleted the earlier records.
    mutating func skipDeletedOffsets(to offset: Offset) {
        precondition(offset > skipEnd, "skipping to \(offset) after skipping to \(skipEnd)")
        skipEnd = offset
        needsEmptyAppend = true
    }

    /// Records a higher log start offset of the source, which the next append passes on to the log.
    mutating func raiseSourceStart(to offset: Offset) {
        guard offset > sourceStart else { return }
        sourceStart = offset
        needsEmptyAppend = true
    }

    /// Requests an append even without batches, so that the log gets the entry that marks it as a
    /// mirror.
    mutating func requestMirrorMark() { needsEmptyAppend = true }

    /// Moves the first batches into one append: as many as fit into `sizeMax` bytes, and at least one.
    mutating func beginAppend(after position: MirrorPosition, caughtUp: Timestamp?, sizeMax: Int)
        -> InFlight
    {
        precondition(!isDrained, "there is nothing to append")
        var append = MirrorStep.Append(after: position, caughtUp: caughtUp ?? .none)
        append.batches = removeBatches(fitting: sizeMax)
        append.padEnd = skipEnd
        append.sourceStart = sourceStart
        needsEmptyAppend = false
        // The reservations stay with the last batches.
        guard batches.isEmpty else { return InFlight(append: append, memoryReservations: []) }
        defer { memoryReservations = [] }
        return InFlight(append: append, memoryReservations: memoryReservations)
    }

    private mutating func removeBatches(fitting sizeMax: Int) -> [SourceBatch] {
        var removed: [SourceBatch] = []
        var removedSize = 0
        for batch in batches {
            guard removed.isEmpty || batch.size <= sizeMax - removedSize else { break }
            removed.append(batch)
            removedSize += batch.size
        }
        batches.removeFirst(removed.count)
        size -= removedSize
        return removed
    }

    /// Ends an append, and puts the batches that the log has not accepted back into the queue.
    ///
    /// - Returns: Whether the append is complete: the log has accepted all batches, and has
    ///   recorded any request to skip deleted offsets.
    mutating func endAppend(
        _ inFlight: InFlight, takenCount: Int, position: MirrorPosition, at now: Int64
    ) -> Bool {
        let sent = inFlight.append.batches
        precondition(takenCount <= sent.count, "\(takenCount) of \(sent.count) batches were taken")
        if takenCount == sent.count, let mark = position.mark, mark.padEnd >= skipEnd {
            blockedSince = nil
            return true
        }
        batches = sent[takenCount...] + batches
        size += sent[takenCount...].size
        memoryReservations = inFlight.memoryReservations + memoryReservations
        needsEmptyAppend = true
        if blockedSince == nil || position.end > inFlight.append.end { blockedSince = now }
        return false
    }

    /// Checks that the queued batches ascend and end at `nextOffset`, the offset to fetch next.
    func checkInvariants(nextOffset: Offset) {
        for (earlier, later) in zip(batches, batches.dropFirst()) {
            precondition(
                earlier.offsets.upperBound < later.offsets.upperBound,
                "the batch \(later.offsets) is queued after \(earlier.offsets)")
        }
        if let last = batches.last {
            precondition(
                last.offsets.upperBound == nextOffset,
                "the queue ends with \(last.offsets), and the next offset is \(nextOffset)")
        }
        precondition(skipEnd <= nextOffset, "skipping to \(skipEnd) passes offset \(nextOffset)")
        precondition(size == batches.size, "\(size) bytes are counted for \(batches.size)")
    }
}

extension SourceBatch {
    fileprivate var size: Int { buffer?.count ?? 0 }
}

extension Sequence<SourceBatch> {
    /// The bytes of the batches.
    fileprivate var size: Int { reduce(0) { $0 + $1.size } }
}
