// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import DequeModule

/// Runs the sessions and leaders of a node that have work or a due timer; the others cost nothing.
package final class Agenda {
    private struct Entry {
        var run: () -> Void
        var time = Int64.max
        var isQueued = false
    }

    private struct Timer: Comparable {
        var time: Int64
        var id: UInt64

        static func < (left: Timer, right: Timer) -> Bool {
            (left.time, left.id) < (right.time, right.id)
        }
    }

    // Only for lookups: its order differs in each process.
    private var entries: [UInt64: Entry] = [:]
    private var queue: Deque<UInt64> = []
    /// A timer is obsolete unless its entry has the same time.
    private var timers = BinaryHeap<Timer>()
    private var lastID: UInt64 = 0

    package init() {}

    package var nextDeadline: Int64? { timers.first?.time }

    /// Adds an entry, and returns an id that is never used again.
    package func add(_ run: @escaping () -> Void) -> UInt64 {
        lastID += 1
        entries[lastID] = Entry(run: run)
        return lastID
    }

    package func remove(_ id: UInt64) { entries[id] = nil }

    /// Runs an entry in this turn.
    package func wake(_ id: UInt64) {
        guard entries[id]?.isQueued == false else { return }
        entries[id]?.isQueued = true
        queue.append(id)
    }

    /// Runs an entry at a time or earlier; each run must ask again for the times that it still needs.
    package func wake(_ id: UInt64, at time: Int64) {
        guard time < entries[id]?.time ?? .min else { return }
        entries[id]?.time = time
        timers.insert(Timer(time: time, id: id))
        guard timers.count > 2 * entries.count + 64 else { return }
        timers.removeAll { entries[$0.id]?.time != $0.time }
    }

    package func run(at now: Int64) {
        while let timer = timers.first, timer.time <= now {
            _ = timers.popFirst()
            guard entries[timer.id]?.time == timer.time else { continue }
            entries[timer.id]?.time = .max
            wake(timer.id)
        }
        while let id = queue.popFirst() {
            entries[id]?.isQueued = false
            let run = entries[id]?.run
            run?()
        }
    }
}
