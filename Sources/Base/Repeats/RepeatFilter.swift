// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// Decides which repeated events get a line in a log, so that clients cannot flood it.
///
/// The same event has one line in each pause, with the number of repeats, and all events together have
/// a limit.
package final class RepeatFilter<Event: Hashable & Sendable>: Sendable {
    private struct Entry {
        var said: ContinuousClock.Instant
        var repeats = 0
    }

    private let pause: Duration
    private let linesMax: Int
    private let entries = Mutex<[Event: Entry]>([:])

    /// A filter that lets at most `linesMax` lines through in a pause.
    package init(pause: Duration, linesMax: Int) {
        self.pause = pause
        self.linesMax = linesMax
    }

    /// Counts an event.
    ///
    /// - Returns: The repeats since its last line; `nil` if it gets none now.
    package func repeats(of event: Event, at now: ContinuousClock.Instant = .now) -> Int? {
        entries.withLock { entries in
            let known = entries[event]
            if let known, now - known.said < pause {
                entries[event]?.repeats += 1
                return nil
            }
            if entries.count >= linesMax {
                entries = entries.filter { now - $0.value.said < pause }
            }
            guard entries.count < linesMax else { return nil }
            entries[event] = Entry(said: now)
            return known?.repeats ?? 0
        }
    }

    /// Forgets events, so that their next repeat gets a line.
    package func forget(where isOver: (Event) -> Bool) {
        entries.withLock { entries in entries = entries.filter { !isOver($0.key) } }
    }
}
