// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The idempotent producers of a log.
///
/// ```
/// slotIndices: id ──▶ slot      linked slots:  oldest ⇄ … ⇄ newest      journal: previous slots
/// ```
///
/// Owned by the log. When the table is overfull, the producer that has been idle the longest is
/// evicted; like a new producer, it may then continue with any sequence number.
///
/// Batches are recorded before they are written, so that the batches of one write are checked
/// against each other; ``undo()`` reverts them if the write fails.
struct ProducerTable: Sendable {
    /// The limits of the table.
    struct Limits: Sendable, Equatable {
        var producersMax = LogSettings.producersLimit
        var batchesMax = ProducerWindow.batchesMax
        /// The maximum idle time in milliseconds.
        var expiry: Int64 = 7 * 86_400_000
    }

    /// A producer, linked to its neighbours in the order of their last append.
    private struct Slot: Sendable {
        var id: Int64
        var window: ProducerWindow
        var older: Int32
        var newer: Int32
    }

    /// The state of a slot before a batch was recorded.
    private struct Entry: Sendable {
        var slotIndex: Int32
        /// `nil` if the producer was new.
        var window: ProducerWindow?
    }

    /// The value for "no slot".
    private static let none: Int32 = -1
    /// The journal's capacity is released after a write with more batches.
    private static let journalKeptMax = 64

    /// The limits, applied from the next batch on.
    var limits: Limits
    private var slots: [Slot] = []
    private var free: [Int32] = []
    /// Used for look-ups only and never iterated, since its order is not deterministic.
    private var slotIndices: [Int64: Int32] = [:]
    private var oldest = none
    private var newest = none
    private var journal: [Entry] = []

    init(limits: Limits = Limits()) {
        precondition(limits.producersMax > 0, "a table holds at least one producer")
        self.limits = limits
    }

    var count: Int { slotIndices.count }
    var isEmpty: Bool { slotIndices.isEmpty }

    /// When a producer was last used; `nil` without producers.
    var latestUse: Timestamp? {
        newest == Self.none ? nil : slots[Int(newest)].window.lastUse
    }

    /// The state of a producer; `nil` if it is not known.
    func window(of id: Int64) -> ProducerWindow? {
        slotIndices[id].map { slots[Int($0)].window }
    }

    /// Whether a producer has a batch at or after an offset.
    func hasBatch(from offset: Offset) -> Bool {
        var isFound = false
        visit { isFound = isFound || $1.newest.baseOffset >= offset }
        return isFound
    }

    /// The table without the batches from an offset on.
    ///
    /// - Parameters:
    ///   - replayed: The table by the frames before that offset, whose batch headers are not verified.
    ///   - offset: The first offset that is removed.
    ///   - isDamaged: Whether the batch at an offset is damaged.
    func truncated(
        at offset: Offset, refilledFrom replayed: ProducerTable, isDamaged: (Offset) -> Bool
    ) -> ProducerTable {
        var table = ProducerTable(limits: limits)
        visit { id, window in
            var window = window
            var refill = replayed.window(of: id)
            // The last batch decides on the next one, and a damaged one may be another producer's. The
            // producer repeats none of these batches, so it is safe to forget.
            if window.batch(0).baseOffset >= offset, let last = refill?.newest,
                isDamaged(last.baseOffset)
            {
                refill = nil
            }
            window.truncate(at: offset, refillingFrom: refill)
            if window.count > 0 { table.linkNewest(table.insert(id, window)) }
        }
        return table
    }

    /// Checks a batch; an unknown producer may start with any sequence number.
    func judge(_ header: BatchHeader) -> ProducerVerdict {
        guard let slotIndex = slotIndices[header.producerID] else { return .new }
        return slots[Int(slotIndex)].window.judge(header)
    }

    /// Records a batch that is about to be written; the table may then exceed its limit.
    mutating func note(_ header: BatchHeader, at baseOffset: Offset, now: Timestamp) {
        let slotIndex: Int32
        if let known = slotIndices[header.producerID] {
            slotIndex = known
            journal.append(Entry(slotIndex: slotIndex, window: slots[Int(slotIndex)].window))
            unlink(slotIndex)
        } else {
            slotIndex = insert(
                header.producerID, ProducerWindow(epoch: header.producerEpoch, lastUse: now))
            journal.append(Entry(slotIndex: slotIndex, window: nil))
        }
        slots[Int(slotIndex)].window.note(
            header, at: baseOffset, now: now, batchesMax: limits.batchesMax)
        linkNewest(slotIndex)
    }

    /// Confirms the recorded batches after they were written.
    mutating func commit() {
        journal.removeAll(keepingCapacity: journal.count <= Self.journalKeptMax)
    }

    /// Reverts the batches recorded since the last ``commit()``, because the write failed.
    mutating func undo() {
        while let entry = journal.popLast() {
            if var window = entry.window {
                // The producer is active, so its last use and its position in the list stay.
                window.lastUse = slots[Int(entry.slotIndex)].window.lastUse
                slots[Int(entry.slotIndex)].window = window
            } else {
                remove(entry.slotIndex)
            }
        }
    }

    /// Removes the producers beyond the limit, except the newest one and those that have to be kept.
    mutating func evict(keeping isKept: (Int64) -> Bool = { _ in false }) {
        assert(journal.isEmpty, "an eviction within a write")
        while count > limits.producersMax, let idle = oldestSlot(unless: isKept), idle != newest {
            remove(idle)
        }
    }

    /// Adds a producer from a snapshot as the newest one; returns false if it exists already.
    mutating func restore(_ id: Int64, _ window: ProducerWindow) -> Bool {
        guard slotIndices[id] == nil else { return false }
        while count >= limits.producersMax { removeOldest() }
        linkNewest(insert(id, window))
        return true
    }

    /// Removes producers that have been idle for longer than the expiry, or than `idleMax` milliseconds.
    mutating func expire(
        now: Timestamp, idleMax: Int64 = .max, keeping isKept: (Int64) -> Bool = { _ in false }
    ) {
        var slotIndex = oldest
        while slotIndex != Self.none {
            let (lastUse, next) = (
                slots[Int(slotIndex)].window.lastUse, slots[Int(slotIndex)].newer
            )
            if lastUse > now { return forgetFuture(now) }
            guard now.milliseconds(since: lastUse) > min(idleMax, limits.expiry) else { return }
            if !isKept(slots[Int(slotIndex)].id) { remove(slotIndex) }
            slotIndex = next
        }
    }

    /// Releases the memory of removed producers, if they are the majority.
    mutating func shrink() {
        guard free.count > count, journal.isEmpty else { return }
        var table = ProducerTable(limits: limits)
        visit { table.linkNewest(table.insert($0, $1)) }
        self = table
    }

    private func oldestSlot(unless isKept: (Int64) -> Bool) -> Int32? {
        var slotIndex = oldest
        while slotIndex != Self.none, isKept(slots[Int(slotIndex)].id) {
            slotIndex = slots[Int(slotIndex)].newer
        }
        return slotIndex == Self.none ? nil : slotIndex
    }

    /// Resets last uses that lie in the future: earlier versions took them from the wall clock.
    private mutating func forgetFuture(_ now: Timestamp) {
        for slotIndex in slots.indices {
            slots[slotIndex].window.lastUse = min(slots[slotIndex].window.lastUse, now)
        }
    }

    /// Calls `body` with each producer, starting with the one that has been idle the longest.
    func visit(_ body: (Int64, ProducerWindow) -> Void) {
        var slotIndex = oldest
        while slotIndex != Self.none {
            body(slots[Int(slotIndex)].id, slots[Int(slotIndex)].window)
            slotIndex = slots[Int(slotIndex)].newer
        }
    }

    /// Checks the invariants that hold between any two calls; fast enough for each simulation step.
    func checkInvariants() {
        var seen = 0
        var previous = Self.none
        var slotIndex = oldest
        while slotIndex != Self.none {
            let slot = slots[Int(slotIndex)]
            precondition(slot.older == previous, "a broken row of producers")
            precondition(slotIndices[slot.id] == slotIndex, "a producer that cannot be found")
            precondition(slot.window.count > 0, "a producer without a batch")
            for number in 1..<slot.window.count {
                let (before, after) = (slot.window.batch(number - 1), slot.window.batch(number))
                precondition(before.baseOffset < after.baseOffset, "batches out of order")
            }
            previous = slotIndex
            slotIndex = slot.newer
            seen += 1
        }
        precondition(previous == newest, "a row without its end")
        precondition(seen == count, "\(seen) producers in the row, \(count) in all")
        precondition(seen + free.count == slots.count, "a slot that is neither used nor free")
        precondition(journal.isEmpty, "batches that are neither in the log nor taken back")
    }

    // MARK: Linked list

    private mutating func insert(_ id: Int64, _ window: ProducerWindow) -> Int32 {
        let slot = Slot(id: id, window: window, older: Self.none, newer: Self.none)
        let slotIndex: Int32
        if let reused = free.popLast() {
            slots[Int(reused)] = slot
            slotIndex = reused
        } else {
            slotIndex = Int32(slots.count)
            slots.append(slot)
        }
        slotIndices[id] = slotIndex
        return slotIndex
    }

    private mutating func unlink(_ slotIndex: Int32) {
        let (older, newer) = (slots[Int(slotIndex)].older, slots[Int(slotIndex)].newer)
        if older == Self.none { oldest = newer } else { slots[Int(older)].newer = newer }
        if newer == Self.none { newest = older } else { slots[Int(newer)].older = older }
    }

    private mutating func linkNewest(_ slotIndex: Int32) {
        slots[Int(slotIndex)].older = newest
        slots[Int(slotIndex)].newer = Self.none
        if newest == Self.none { oldest = slotIndex } else { slots[Int(newest)].newer = slotIndex }
        newest = slotIndex
    }

    private mutating func removeOldest() { remove(oldest) }

    private mutating func remove(_ slotIndex: Int32) {
        unlink(slotIndex)
        slotIndices[slots[Int(slotIndex)].id] = nil
        free.append(slotIndex)
    }
}
