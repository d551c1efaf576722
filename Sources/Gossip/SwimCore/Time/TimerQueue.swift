// SPDX-License-Identifier: Apache-2.0

/// Timers by deadline; timers with equal deadlines fire in the order in which they were set.
///
/// A binary heap of slots that know their positions, so that setting and cancelling cost O(log n).
/// Cancelled timers are removed at once, so ``nextDeadline`` is exact.
struct TimerQueue<Purpose: Sendable>: Sendable {
    /// Identifies a timer until it fires or is cancelled.
    struct ID: Hashable, Sendable {
        fileprivate var slot: Int
        fileprivate var serial: UInt64
    }

    private struct Slot: Sendable {
        var deadline: Moment
        var serial: UInt64
        /// The position in the heap; negative if the slot is free.
        var index: Int
        var purpose: Purpose?
    }

    private var slots: [Slot] = []
    private var free: [Int] = []
    private var heap: [Int] = []
    private var lastSerial: UInt64 = 0

    var count: Int { heap.count }

    /// The earliest deadline.
    var nextDeadline: Moment? { heap.first.map { slots[$0].deadline } }

    mutating func set(_ purpose: Purpose, at deadline: Moment) -> ID {
        lastSerial += 1
        let timer = Slot(
            deadline: deadline, serial: lastSerial, index: heap.count, purpose: purpose)
        let slot: Int
        if let reused = free.popLast() {
            slot = reused
            slots[slot] = timer
        } else {
            slot = slots.count
            slots.append(timer)
        }
        heap.append(slot)
        rise(from: heap.count - 1)
        return ID(slot: slot, serial: lastSerial)
    }

    /// Cancels a timer; does nothing if it has fired or was cancelled.
    mutating func cancel(_ id: ID) {
        guard isSet(id) else { return }
        _ = remove(at: slots[id.slot].index)
    }

    func isSet(_ id: ID) -> Bool {
        slots[id.slot].serial == id.serial && slots[id.slot].index >= 0
    }

    func deadline(of id: ID) -> Moment? { isSet(id) ? slots[id.slot].deadline : nil }

    /// Removes and returns the first timer that is due.
    mutating func popDue(at now: Moment) -> (purpose: Purpose, deadline: Moment)? {
        guard let deadline = nextDeadline, deadline <= now else { return nil }
        return remove(at: 0).map { ($0, deadline) }
    }

    private mutating func remove(at index: Int) -> Purpose? {
        let slot = heap[index]
        let last = heap.count - 1
        heap.swapAt(index, last)
        slots[heap[index]].index = index
        heap.removeLast()
        let purpose = slots[slot].purpose
        slots[slot].purpose = nil
        slots[slot].index = -1
        free.append(slot)
        if index < heap.count {
            sink(from: index)
            rise(from: index)
        }
        return purpose
    }

    private func isBefore(_ left: Int, _ right: Int) -> Bool {
        let (left, right) = (slots[heap[left]], slots[heap[right]])
        if left.deadline != right.deadline { return left.deadline < right.deadline }
        return left.serial < right.serial
    }

    private mutating func exchange(_ left: Int, _ right: Int) {
        heap.swapAt(left, right)
        slots[heap[left]].index = left
        slots[heap[right]].index = right
    }

    private mutating func rise(from start: Int) {
        var index = start
        while index > 0, isBefore(index, (index - 1) / 2) {
            exchange(index, (index - 1) / 2)
            index = (index - 1) / 2
        }
    }

    private mutating func sink(from start: Int) {
        var index = start
        while true {
            var least = index
            for child in [2 * index + 1, 2 * index + 2]
            where child < heap.count && isBefore(child, least) {
                least = child
            }
            guard least != index else { return }
            exchange(index, least)
            index = least
        }
    }

    /// Traps if an invariant of the queue is violated.
    func checkInvariants() {
        precondition(heap.count + free.count == slots.count, "a slot that is neither used nor free")
        for index in heap.indices {
            precondition(slots[heap[index]].index == index, "a timer that is elsewhere")
            precondition(index == 0 || !isBefore(index, (index - 1) / 2), "timers out of order")
        }
    }
}
