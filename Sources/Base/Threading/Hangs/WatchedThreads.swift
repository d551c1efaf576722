// SPDX-License-Identifier: Apache-2.0

internal import Synchronization

/// The threads of a server whose progress is watched from outside.
///
/// Any thread may call.
package final class WatchedThreads: Sendable {
    private struct State {
        var pulses: [Pulse] = []
        var lastID = 0
    }

    private let state = Mutex(State())

    package init() {}

    /// Adds the calling thread until it ends; it must be a ``DedicatedThread``.
    package func addCurrent(as role: ThreadReading.Role) {
        state.withLock { state in
            state.pulses.removeAll { $0.reading == nil }
            state.lastID += 1
            state.pulses.append(Pulse(id: state.lastID, role: role))
        }
    }

    /// The states of the threads that have not ended.
    package var readings: [ThreadReading] { state.withLock { $0.pulses }.compactMap(\.reading) }
}
