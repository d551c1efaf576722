// SPDX-License-Identifier: Apache-2.0

package import Budgets
internal import CommitLog
internal import Meters
internal import Records
internal import Replication
internal import Synchronization

/// Keeps the batches of large reads for other readers that are a little behind in the same partition.
///
/// ```
/// offsets ──────────┬──── kept ────┬──── kept ────┬──────▶
///               last reader    another one    first reader
/// ```
///
/// Only the first reader copies the bytes from the page cache and verifies them. A read is kept only
/// while another reader is about to need it, so a single reader keeps nothing. Kept batches retain the
/// claim of their first reader, and so count once in the budget of responses.
///
/// Any thread may call.
package final class SharedReads: Sendable {
    /// One of the readers, which all need the same kind of memory.
    package struct Reader: Sendable {
        let reads: SharedReads
        let id: UInt64
    }

    /// The smallest read that is kept, in bytes; a smaller one costs little more than its request.
    static let sizeMin = 128 << 10
    /// The most readers of one partition whose positions are known; the latest ones count.
    private static let positionsMax = 32
    /// A response keeps at most this many times the memory that it would take by itself.
    private static let oversizeMax = 4

    /// A class, since each read scans all of them, and a weak reference is slow to copy.
    private final class Kept: Sendable {
        let group: RaftGroupID
        let batches: SharedBatches
        let time = Moment.now

        init(_ batches: SharedBatches, in group: RaftGroupID) {
            self.batches = batches
            self.group = group
        }
    }

    /// The offset at which a reader's next read is expected.
    private struct Position {
        var reader: UInt64
        var offset: Offset
        var time: Moment
    }

    private struct State {
        /// The oldest first.
        var kept: [Kept] = []
        var byteCount = 0
        /// The oldest first, for the partitions with recent large reads.
        var positions: [RaftGroupID: [Position]] = [:]

        /// Removes reads, and returns them so that they are freed outside of the lock.
        mutating func remove(where isUseless: (Kept) -> Bool) -> [Kept] {
            var removed: [Kept] = []
            kept.removeAll { read in
                guard isUseless(read) else { return false }
                removed.append(read)
                return true
            }
            byteCount -= removed.reduce(0) { $0 + $1.batches.memorySize }
            return removed
        }

        /// Removes the oldest reads until the others fit into a size, and returns them.
        mutating func shrink(to size: Int) -> [Kept] {
            var excess = byteCount - size
            guard excess > 0 else { return [] }
            return remove { read in
                defer { excess -= read.batches.memorySize }
                return excess > 0
            }
        }
    }

    private let budget: MemoryBudget
    private let bytesMax: Int
    private let state = Mutex(State())

    /// Creates an empty set, which takes at most an eighth of the budget.
    package init(in budget: MemoryBudget) {
        self.budget = budget
        bytesMax = min(128 << 20, budget.limit / 8)
    }

    /// Returns a reader; its id is unique among those of the server.
    package func reader(_ id: UInt64) -> Reader { Reader(reads: self, id: id) }

    /// Returns kept batches as the result of a read from a snapshot; `nil` if there are none.
    func find(from offset: Offset, bytesMax: Int, in group: RaftGroupID, of snapshot: LogSnapshot)
        -> FetchedBatches?
    {
        let shared = state.withLock { state -> SharedBatches? in
            guard state.positions[group] != nil else { return nil }
            return state.kept.last { $0.group == group && $0.batches.offsets.contains(offset) }?
                .batches
        }
        guard let found = shared?.read(from: offset, bytesMax: bytesMax, of: snapshot),
            found.memorySize / Self.oversizeMax <= max(bytesMax, found.byteCount)
        else { return nil }
        return found
    }

    /// Notes the position after a read, and frees the batches that all readers have passed.
    ///
    /// - Parameter new: The batches, if they were read from the store.
    func advance(
        _ reader: UInt64, to offset: Offset, in group: RaftGroupID, keeping new: SharedBatches?
    ) {
        let now = Moment.now
        // The kept reads give way as responses fill the budget.
        let size = min(bytesMax, budget.room)
        _ = state.withLock { state -> [Kept] in
            var positions = state.positions.removeValue(forKey: group) ?? []
            positions.removeAll { $0.reader == reader }
            if positions.count == Self.positionsMax { positions.removeFirst() }
            positions.append(Position(reader: reader, offset: offset, time: now))
            state.positions[group] = positions
            if let new {
                state.kept.append(Kept(new, in: group))
                state.byteCount += new.memorySize
            }
            let passed = state.remove { read in
                read.group == group && !positions.contains { isAhead(read.batches, of: $0.offset) }
            }
            return passed + state.shrink(to: size)
        }
    }

    /// Whether a reader at an offset has yet to read batches, and is near enough to find them kept.
    private func isAhead(_ batches: SharedBatches, of offset: Offset) -> Bool {
        let start = batches.offsets.lowerBound.rawValue
        let end = batches.offsets.upperBound.rawValue
        let readsInBetween = (start - offset.rawValue) / (end - start)
        return offset.rawValue < end && readsInBetween < bytesMax / batches.memorySize
    }

    /// Forgets the reads and the positions that are older than some nanoseconds.
    package func trim(olderThan limit: Int64 = 1_000_000_000) {
        let now = Moment.now
        _ = state.withLock { state -> [Kept] in
            state.positions = state.positions.compactMapValues { positions in
                let recent = positions.filter { now - $0.time < limit }
                return recent.isEmpty ? nil : recent
            }
            return state.remove { now - $0.time >= limit }
        }
    }
}

extension SharedReads.Reader {
    /// Takes batches from a kept read; otherwise reads them from the store, and keeps them for others.
    func read<Failure>(
        from offset: Offset, bytesMax: Int, in group: RaftGroupID, of snapshot: LogSnapshot,
        fromStore: () throws(Failure) -> FetchedBatches?
    ) throws(Failure) -> FetchedBatches? {
        if let found = reads.find(from: offset, bytesMax: bytesMax, in: group, of: snapshot) {
            reads.advance(id, to: found.nextOffset, in: group, keeping: nil)
            return found
        }
        guard let found = try fromStore() else { return nil }
        if found.memorySize >= SharedReads.sizeMin,
            let shared = SharedBatches(found, readFrom: snapshot)
        {
            reads.advance(id, to: found.nextOffset, in: group, keeping: shared)
        }
        return found
    }
}
