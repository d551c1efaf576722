// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The end offsets of uncommitted entries, which map a commit index to a high watermark without
/// I/O.
///
/// A ring buffer with eight bytes per entry. Entries from before the last start, and up to the last
/// skip, are not included.
struct UncommittedTail: Sendable {
    /// The largest ring that is kept while it is empty.
    private static let idleCountMax = 256

    private var ring: [Offset] = []
    private var start = 0
    private(set) var count = 0
    /// The index of the first entry in the buffer, or of the next one if it is empty.
    private(set) var firstIndex: LogIndex

    init(firstIndex: LogIndex) {
        self.firstIndex = firstIndex
    }

    /// The index of the next entry.
    var nextIndex: LogIndex { firstIndex.advanced(by: count) }

    /// Adds the next entry.
    mutating func append(_ frame: FrameHeader) {
        guard frame.span == 1 else {
            (firstIndex, count) = (frame.nextIndex, 0)
            return
        }
        if count == ring.count { grow() }
        ring[(start + count) & (ring.count - 1)] = frame.endOffset
        count += 1
    }

    /// The offset after an entry; `nil` if the entry is not in the buffer.
    func endOffset(at index: LogIndex) -> Offset? {
        guard index >= firstIndex, index < nextIndex else { return nil }
        return ring[(start + index.distance(from: firstIndex)) & (ring.count - 1)]
    }

    /// Removes the entries up to and including an index, which are committed.
    mutating func removeThrough(_ index: LogIndex) {
        let gone = min(count, index.next.distance(from: firstIndex))
        guard gone > 0 else { return }
        start = (start + gone) & (ring.count - 1)
        count -= gone
        firstIndex = firstIndex.advanced(by: gone)
        guard count == 0, ring.count > Self.idleCountMax else { return }
        ring = []
        start = 0
    }

    /// Removes the entries after an index, which were truncated.
    mutating func truncate(after index: LogIndex) {
        if index.next <= firstIndex {
            firstIndex = index.next
            count = 0
        } else {
            count = min(count, index.next.distance(from: firstIndex))
        }
    }

    private mutating func grow() {
        var larger = [Offset](repeating: .zero, count: max(16, ring.count * 2))
        for step in 0..<count { larger[step] = ring[(start + step) & (ring.count - 1)] }
        ring = larger
        start = 0
    }
}
