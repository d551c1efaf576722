// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Tells a reader of many partitions which of them have changed, so that it need not visit the others.
///
/// The reader gives each partition a slot with ``Partition/subscribe(_:slot:after:)``. A slot is queued at
/// most once until it is taken. It is taken before the partition is read, so a change during the read
/// queues it again.
///
/// Any thread may call.
package final class ChangeQueue: Sendable {
    typealias Callback = @Sendable () -> Void

    private struct State {
        var slots: [Int] = []
        /// Indexed by slot.
        var isQueued: [Bool] = []
        /// Whether a queued change is one that ends a wait.
        var isUrgent = false
        var callback: Callback?
    }

    private let state = Mutex(State())
    private let closed = Atomic(false)

    package init() {}

    /// Removes and returns the slots whose partitions have changed, and ends a wait.
    package func take() -> [Int] {
        state.withLock { state in
            for slot in state.slots { state.isQueued[slot] = false }
            defer { (state.slots, state.isUrgent, state.callback) = ([], false, nil) }
            return state.slots
        }
    }

    /// Calls back once, on any thread, when a partition has new records or another leader, or has ended.
    ///
    /// Other changes are queued without a callback.
    package func wait(then callback: @escaping @Sendable () -> Void) {
        let isDue = state.withLock { state in
            if !state.isUrgent { state.callback = callback }
            return state.isUrgent
        }
        if isDue { callback() }
    }

    /// Ends all subscriptions; the partitions drop them when they next change or get many others.
    package func close() {
        closed.store(true, ordering: .relaxed)
        state.withLock { $0 = State() }
    }

    var isClosed: Bool { closed.load(ordering: .relaxed) }

    /// Queues a slot, and returns the callback that is due.
    func add(_ slot: Int, isUrgent: Bool) -> Callback? {
        state.withLock { state in
            if slot >= state.isQueued.count {
                state.isQueued += repeatElement(false, count: slot + 1 - state.isQueued.count)
            }
            if !state.isQueued[slot] { state.slots.append(slot) }
            state.isQueued[slot] = true
            guard isUrgent else { return nil }
            state.isUrgent = true
            return state.callback.take()
        }
    }
}

/// The queues that are told of one partition's changes.
struct Subscribers {
    private(set) var entries: [(queue: ChangeQueue, slot: Int)] = []
    /// The count at which closed queues are dropped.
    private var countMax = 8
    /// The number of changes so far.
    private(set) var version: UInt64 = 0

    mutating func add(_ queue: ChangeQueue, slot: Int) {
        if entries.count >= countMax {
            entries.removeAll { $0.queue.isClosed }
            countMax = max(8, 2 * entries.count)
        }
        entries.append((queue, slot))
    }

    mutating func remove(_ queue: ChangeQueue, slot: Int) {
        entries.removeAll { $0.queue === queue && $0.slot == slot }
    }

    /// Queues a change, and returns the callbacks to run once the partition's lock is released.
    @discardableResult
    mutating func noteChange(isUrgent: Bool) -> [ChangeQueue.Callback] {
        version += 1
        guard !entries.isEmpty else { return [] }
        entries.removeAll { $0.queue.isClosed }
        return entries.compactMap { $0.queue.add($0.slot, isUrgent: isUrgent) }
    }
}
