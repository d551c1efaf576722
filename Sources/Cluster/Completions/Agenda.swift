// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import DequeModule

/// A scheduler that runs only the entries that were woken or whose timer is due; idle entries cost
/// nothing.
package final class Agenda {
    private struct Entry {
        var run: () -> Void
        /// The time of the earliest timer that has not fired; `nil` without a timer.
        var dueTime: Int64?
        var isQueued = false
    }

    private struct Timer: Comparable {
        var time: Int64
        var id: UInt64

        static func < (left: Timer, right: Timer) -> Bool {
            (left.time, left.id) < (right.time, right.id)
        }
    }

    // Never iterated, since its order differs in each process.
    private var entries: [UInt64: Entry] = [:]
    private var queue: Deque<UInt64> = []
    /// A timer is obsolete unless its entry has the same time.
    private var timers = BinaryHeap<Timer>()
    private var lastID: UInt64 = 0

    package init() {}

    /// The time of the earliest timer, which may be obsolete; `nil` without timers.
    package var nextDeadline: Int64? { timers.first?.time }

    /// Adds an entry, and returns an id that is never used again.
    package func add(_ run: @escaping () -> Void) -> UInt64 {
        lastID += 1
        entries[lastID] = Entry(run: run)
        return lastID
    }

    package func remove(_ id: UInt64) { entries[id] = nil }

    /// Queues an entry for the current or the next call of ``run(at:)``.
    package func wake(_ id: UInt64) {
        guard entries[id]?.isQueued == false else { return }
        entries[id]?.isQueued = true
        queue.append(id)
    }

    /// Sets an entry's timer, unless it has an earlier timer.
    ///
    /// An entry keeps only its earliest timer, so each run must set the timer that it still needs.
    package func wake(_ id: UInt64, at time: Int64) {
        guard let entry = entries[id], time < entry.dueTime ?? .max else { return }
        entries[id]?.dueTime = time
        timers.insert(Timer(time: time, id: id))
        // Drop obsolete timers once they outnumber the entries.
        guard timers.count > 2 * entries.count + 64 else { return }
        timers.removeAll { entries[$0.id]?.dueTime != $0.time }
    }

    /// Wakes the entries whose timers are due, then runs entries until the queue is empty.
    package func run(at now: Int64) {
        while let timer = timers.first, timer.time <= now {
            _ = timers.popFirst()
            guard entries[timer.id]?.dueTime == timer.time else { continue }
            entries[timer.id]?.dueTime = nil
            wake(timer.id)
        }
        while let id = queue.popFirst() {
            entries[id]?.isQueued = false
            let run = entries[id]?.run
            run?()
        }
    }
}
