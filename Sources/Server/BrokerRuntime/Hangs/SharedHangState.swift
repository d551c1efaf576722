// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import Synchronization

/// The ``ClusterCore/HangState`` of this server, which the ``HangWatch`` sets.
///
/// Any thread may call.
package final class SharedHangState: Sendable {
    private struct State {
        var value = HangState.working
        var handlers: [UInt64: @Sendable () -> Void] = [:]
        var lastID: UInt64 = 0
    }

    private let state = Mutex(State())

    package init() {}

    package var value: HangState { state.withLock { $0.value } }

    /// Registers a handler, which is called whenever the server begins to stand aside.
    ///
    /// - Returns: The id for ``removeHandler(_:)``.
    package func addHandler(_ handler: @escaping @Sendable () -> Void) -> UInt64 {
        state.withLock { state in
            state.lastID += 1
            state.handlers[state.lastID] = handler
            return state.lastID
        }
    }

    package func removeHandler(_ id: UInt64) { state.withLock { $0.handlers[id] = nil } }

    /// Sets the state, and returns the previous one.
    func exchange(_ new: HangState) -> HangState {
        let (old, handlers) = state.withLock { state in
            defer { state.value = new }
            return (state.value, state.handlers)
        }
        if new.isStandingAside, !old.isStandingAside {
            for handler in handlers.values { handler() }
        }
        return old
    }
}
