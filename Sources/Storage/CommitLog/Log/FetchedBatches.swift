// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Records

/// Memory that batches are read into; callers can supply their own.
///
/// `@unchecked Sendable`: one owner at a time. The source hands it to the read that fills it, which
/// hands it to the caller.
@safe
public struct BatchMemory: @unchecked Sendable {
    let bytes: UnsafeMutableRawBufferPointer
    let owner: AnyObject?
    /// Lives as long as the memory, so that a budget learns when it is free.
    package var claim: AnyObject?

    /// Wraps memory that `owner` keeps alive.
    public init(_ bytes: UnsafeMutableRawBufferPointer, keptBy owner: AnyObject) {
        unsafe self.bytes = bytes
        self.owner = owner
    }

    private init(count: Int) {
        unsafe bytes = .allocate(byteCount: count, alignment: 8)
        owner = nil
    }

    /// Allocates memory of the given size in bytes.
    public typealias Source = @Sendable (Int) -> BatchMemory

    /// Allocates on the heap.
    public static let heap: Source = { BatchMemory(count: $0) }

    /// The result of a source that has no memory for a read, which then returns no batches.
    package static var refused: BatchMemory { BatchMemory(count: 0) }

    func release() {
        if owner == nil { unsafe bytes.deallocate() }
    }
}

/// Whole batches read from a log, without their frame headers.
///
/// The batches are slices of the memory that the file was read into.
///
/// `@unchecked Sendable`: the memory is filled before the object is handed out, and never changes
/// afterwards.
@safe
public final class FetchedBatches: @unchecked Sendable {
    private let memory: BatchMemory
    /// The range of each batch in the memory.
    public let slices: [Range<Int>]
    /// The offset after the last record, where the next read continues.
    public let nextOffset: Offset
    /// The log start offset at the time of the read.
    public let logStartOffset: Offset
    /// The end of the readable records at the time of the read: the high watermark, or the last stable
    /// offset for a read of committed records.
    public let highWatermark: Offset

    /// The high watermark of the log, which a read of committed records may not reach.
    package let uncommittedEnd: Offset
    let aborted: AbortedRanges

    /// Batches that were read from a snapshot.
    convenience init(
        memory: BatchMemory, slices: [Range<Int>], nextOffset: Offset, of snapshot: LogSnapshot
    ) {
        self.init(
            memory: memory, slices: slices, nextOffset: nextOffset,
            logStartOffset: snapshot.logStartOffset,
            highWatermark: snapshot.highWatermark, uncommittedEnd: snapshot.uncommittedEnd,
            aborted: snapshot.aborted)
    }

    private init(
        memory: BatchMemory, slices: [Range<Int>], nextOffset: Offset, logStartOffset: Offset,
        highWatermark: Offset, uncommittedEnd: Offset, aborted: AbortedRanges
    ) {
        self.uncommittedEnd = uncommittedEnd
        self.aborted = aborted
        self.memory = memory
        self.slices = slices
        self.nextOffset = nextOffset
        self.logStartOffset = logStartOffset
        self.highWatermark = highWatermark
    }

    deinit {
        memory.release()
    }

    /// Some of the batches, in the same memory.
    package func keeping(_ kept: [Range<Int>]) -> FetchedBatches {
        FetchedBatches(
            memory: sharedMemory, slices: kept, nextOffset: nextOffset,
            logStartOffset: logStartOffset, highWatermark: highWatermark,
            uncommittedEnd: uncommittedEnd, aborted: aborted)
    }

    /// No batches, but the claim on their memory, which then covers a copy of them.
    package var emptied: FetchedBatches {
        if let whole = memory.owner as? FetchedBatches { return whole.emptied }
        var empty = BatchMemory.refused
        empty.claim = memory.claim
        return FetchedBatches(
            memory: empty, slices: [], nextOffset: nextOffset, logStartOffset: logStartOffset,
            highWatermark: highWatermark, uncommittedEnd: uncommittedEnd, aborted: aborted)
    }

    /// Other batches in place of these, under the same claim on memory.
    func replacing(with bytes: [UInt8], slices: [Range<Int>]) -> FetchedBatches {
        precondition(bytes.count <= byteCount, "\(bytes.count) bytes replace \(byteCount)")
        var copy = BatchMemory.heap(bytes.count)
        unsafe copy.bytes.copyBytes(from: bytes)
        copy.claim = emptied.memory.claim
        return FetchedBatches(
            memory: copy, slices: slices, nextOffset: nextOffset, logStartOffset: logStartOffset,
            highWatermark: highWatermark, uncommittedEnd: uncommittedEnd, aborted: aborted)
    }

    /// The batches from an offset on as the result of a read from another snapshot, in the same memory.
    ///
    /// - Parameter aborted: The aborted transactions of that read.
    func part(from offset: Offset, bytesMax: Int, of snapshot: LogSnapshot, aborted: AbortedRanges)
        -> FetchedBatches
    {
        let start = slices.partitionPoint { header($0).endOffset <= offset }
        let end = slices.partitionPoint { header($0).endOffset <= snapshot.highWatermark }
        var kept: [Range<Int>] = []
        var size = 0
        for slice in slices[start..<max(start, end)] {
            size += slice.count
            guard kept.isEmpty || size <= bytesMax else { break }
            kept.append(slice)
        }
        return FetchedBatches(
            memory: sharedMemory, slices: kept,
            nextOffset: kept.last.map { header($0).endOffset } ?? (isEmpty ? nextOffset : offset),
            logStartOffset: snapshot.logStartOffset, highWatermark: snapshot.highWatermark,
            uncommittedEnd: snapshot.uncommittedEnd, aborted: aborted)
    }

    /// Archived batches as the result of a read from a snapshot of their log, in the same memory.
    package func limited(from offset: Offset, bytesMax: Int, to snapshot: LogSnapshot)
        -> FetchedBatches
    {
        // Only the object knows the aborted transactions of evicted records.
        part(from: offset, bytesMax: bytesMax, of: snapshot, aborted: aborted)
    }

    /// Like ``limited(from:bytesMax:to:)``, in the caller's memory.
    ///
    /// - Returns: No batches if the source has no memory.
    package func copied(
        from offset: Offset, bytesMax: Int, of snapshot: LogSnapshot,
        into source: BatchMemory.Source
    ) -> FetchedBatches {
        let kept = limited(from: offset, bytesMax: bytesMax, to: snapshot)
        guard !kept.isEmpty else { return snapshot.nothing(at: kept.nextOffset) }
        let copy = source(kept.byteCount)
        guard unsafe copy.bytes.count >= kept.byteCount else {
            return FetchedBatches(memory: copy, slices: [], nextOffset: offset, of: snapshot)
        }
        var end = 0
        let positions = kept.slices.map { slice in
            let index = end..<(end + slice.count)
            unsafe UnsafeMutableRawBufferPointer(rebasing: copy.bytes[index])
                .copyMemory(from: UnsafeRawBufferPointer(rebasing: memory.bytes[slice]))
            end = index.upperBound
            return index
        }
        return FetchedBatches(
            memory: copy, slices: positions, nextOffset: kept.nextOffset,
            logStartOffset: snapshot.logStartOffset, highWatermark: snapshot.highWatermark,
            uncommittedEnd: snapshot.uncommittedEnd, aborted: aborted)
    }

    /// The memory with its owner and its claim, for another object that keeps it alive.
    private var sharedMemory: BatchMemory {
        memory.owner == nil ? unsafe BatchMemory(memory.bytes, keptBy: self) : memory
    }

    /// The size of the memory in bytes, which also holds frame headers and unused bytes.
    package var memorySize: Int { unsafe memory.bytes.count }

    /// The header of the batch in one of the ``slices``.
    package func header(_ slice: Range<Int>) -> BatchHeader {
        unsafe BatchHeader(reading: UnsafeRawBufferPointer(rebasing: memory.bytes[slice]))
    }

    /// The owner of the memory, if the caller supplied it.
    public var owner: AnyObject? { memory.owner }

    /// Whether the read returned no batches: it started at the high watermark, or got no memory.
    public var isEmpty: Bool { slices.isEmpty }

    /// The total size of all batches in bytes.
    public var byteCount: Int { slices.reduce(0) { $0 + $1.count } }

    /// Calls `body` with the bytes of each batch in turn, valid only during the call.
    public func forEachBatch<Failure: Error>(
        _ body: (UnsafeRawBufferPointer) throws(Failure) -> Void
    ) throws(Failure) {
        for slice in slices {
            try unsafe body(UnsafeRawBufferPointer(rebasing: memory.bytes[slice]))
        }
    }
}
