// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records

/// An index entry: a frame with a known position.
///
/// The same in-memory table serves both files, `.index` (offset → position) and `.timeindex`
/// (timestamp → offset). Values are relative to the segment's base, so that 32 bits are enough.
struct IndexEntry: Sendable, Equatable, BitwiseCopyable {
    /// The frame's base offset minus the segment's.
    var offsetDelta: UInt32
    /// The frame's index minus the segment's.
    var indexDelta: UInt32
    /// The position of the frame in the store.
    var position: UInt32
    /// The checksum of the frame header; its place leaves no padding in the 24 bytes of an entry.
    var frameChecksum: UInt32
    /// The highest timestamp in the segment before this frame; `Int64.min` without frames.
    var maxTimestampBefore: Int64
}

/// The entries of an active segment, written by the log's owner and read by any thread.
///
/// `@unchecked Sendable`: the owner writes only beyond every count that it has shared, and readers
/// read only below the count they received through a lock. A full buffer is replaced and never
/// moved, so older views keep theirs.
@safe
final class IndexBuffer: @unchecked Sendable {
    private let slots: UnsafeMutablePointer<IndexEntry>
    let capacity: Int

    /// The buffer of all indexes without entries; it has no slot to write.
    static let empty = IndexBuffer(capacity: 0)

    private init(capacity: Int) {
        self.capacity = capacity
        unsafe slots = .allocate(capacity: capacity)
    }

    /// Copies slots to a buffer whose capacity is the next higher power of two.
    convenience init(copying range: Range<Int>, of other: IndexBuffer) {
        self.init(capacity: 1 << (Int.bitWidth - range.count.leadingZeroBitCount))
        unsafe slots.initialize(from: other.slots + range.lowerBound, count: range.count)
    }

    deinit {
        unsafe slots.deallocate()
    }

    subscript(position: Int) -> IndexEntry {
        get {
            precondition(position >= 0 && position < capacity, "slot \(position) of \(capacity)")
            return unsafe slots[position]
        }
        set {
            precondition(position >= 0 && position < capacity, "slot \(position) of \(capacity)")
            unsafe (slots + position).initialize(to: newValue)
        }
    }
}

/// The entries of a segment's index that are in memory, in log order.
///
/// ```
/// ordinal  0                      omittedCount              count
///          ├── only in the files ──────┤──── in memory ───────┤
/// ```
struct SparseIndex: Sendable {
    private var buffer = IndexBuffer.empty
    /// The number of leading entries that are only in the files.
    private(set) var omittedCount = 0
    /// The number of entries in memory; at least one if any are omitted.
    private(set) var heldCount = 0

    init() {}

    /// An index with only its last entry in memory.
    init(last: IndexEntry, ordinal: Int) {
        omittedCount = ordinal
        append(last)
    }

    /// The number of all entries.
    var count: Int { omittedCount + heldCount }
    var last: IndexEntry? { heldCount > 0 ? buffer[heldCount - 1] : nil }
    /// The number of entries for which memory is allocated.
    var capacity: Int { buffer.capacity }

    /// A view of the current entries for readers; costs nothing.
    var view: SparseIndexView {
        SparseIndexView(buffer: buffer, heldCount: heldCount, omittedCount: omittedCount)
    }

    /// The entry with an ordinal, which is in memory.
    subscript(ordinal: Int) -> IndexEntry {
        precondition(ordinal < count, "entry \(ordinal) of \(count)")
        return buffer[ordinal - omittedCount]
    }

    /// The ordinal after the leading run of entries that satisfy a predicate; omitted entries count as
    /// part of the run.
    func end(ofRun isInRun: (IndexEntry) -> Bool) -> Int {
        omittedCount + (0..<heldCount).partitionPoint { isInRun(buffer[$0]) }
    }

    mutating func append(_ entry: IndexEntry) {
        if let last {
            precondition(
                last.position < entry.position && last.offsetDelta <= entry.offsetDelta,
                "index entries ascend: \(last) then \(entry)")
        }
        if heldCount == buffer.capacity { buffer = IndexBuffer(copying: 0..<heldCount, of: buffer) }
        buffer[heldCount] = entry
        heldCount += 1
    }

    /// Removes the entries from an ordinal on.
    ///
    /// Copies the rest to new memory, because readers may still use the removed entries.
    mutating func removeAll(from ordinal: Int) {
        guard ordinal < count else { return }
        precondition(ordinal > omittedCount || omittedCount == 0, "no entry stays in memory")
        heldCount = ordinal - omittedCount
        buffer = IndexBuffer(copying: 0..<heldCount, of: buffer)
    }

    /// Releases the memory of the entries before an ordinal, which the files have.
    mutating func omit(before ordinal: Int) {
        precondition(ordinal < count, "no entry stays in memory")
        buffer = IndexBuffer(copying: (ordinal - omittedCount)..<heldCount, of: buffer)
        heldCount = count - ordinal
        omittedCount = ordinal
    }
}

/// The entries that a sparse index has in memory at one moment.
struct SparseIndexView: Sendable {
    fileprivate let buffer: IndexBuffer
    fileprivate let heldCount: Int
    /// The number of earlier entries, which are only in the files.
    let omittedCount: Int

    /// The last indexed frame at or before an offset.
    func entry(atOrBefore offsetDelta: Int64) -> IndexEntry? {
        last { Int64($0.offsetDelta) <= offsetDelta }
    }

    /// The last indexed frame at or before an entry.
    func entry(atOrBeforeIndex indexDelta: Int64) -> IndexEntry? {
        last { Int64($0.indexDelta) <= indexDelta }
    }

    /// The last indexed frame that only older records precede.
    func entry(beforeAll timestamp: Timestamp) -> IndexEntry? {
        last { $0.maxTimestampBefore < timestamp.rawValue }
    }

    /// The last entry of the leading run that satisfies a predicate.
    private func last(where isInRun: (IndexEntry) -> Bool) -> IndexEntry? {
        let end = (0..<heldCount).partitionPoint { isInRun(buffer[$0]) }
        return end > 0 ? buffer[end - 1] : nil
    }
}
