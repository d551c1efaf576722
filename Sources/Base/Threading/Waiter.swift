// SPDX-License-Identifier: Apache-2.0

package import Faults
internal import Synchronization

/// A task that waits for one event, or for its own cancellation.
package final class Waiter: Sendable {
    private enum State {
        case idle
        case waiting(UnsafeContinuation<Result<Void, Fault>, Never>)
        case done(Result<Void, Fault>)
    }

    private let state = Mutex(State.idle)

    package init() {}

    /// Wakes the task, now or as soon as it waits.
    ///
    /// Only the first call counts.
    package func wake(_ result: Result<Void, Fault>) {
        let continuation = state.withLock {
            state -> UnsafeContinuation<Result<Void, Fault>, Never>? in
            switch state {
            case .idle:
                state = .done(result)
                return nil
            case .waiting(let continuation):
                state = .done(result)
                return continuation
            case .done:
                return nil
            }
        }
        continuation?.resume(returning: result)
    }

    /// Whether the task was woken or cancelled.
    package var isDone: Bool { outcome != nil }

    /// The result that the task was woken with; `nil` before.
    package var outcome: Result<Void, Fault>? {
        state.withLock { state in
            if case .done(let result) = state { result } else { nil }
        }
    }

    /// Waits until the task is woken or cancelled.
    ///
    /// Called once.
    package func wait() async throws(Fault) {
        let result = await withTaskCancellationHandler {
            await withUnsafeContinuation {
                (continuation: UnsafeContinuation<Result<Void, Fault>, Never>) in
                let result = state.withLock { state -> Result<Void, Fault>? in
                    guard case .done(let result) = state else {
                        state = .waiting(continuation)
                        return nil
                    }
                    return result
                }
                if let result { continuation.resume(returning: result) }
            }
        } onCancel: {
            wake(.failure(Fault(.cancelled, "the call was cancelled")))
        }
        try result.get()
    }

    /// Waits like ``wait()``, but no longer than `limit`.
    package func wait(atMost limit: Duration, orFail fault: Fault) async throws(Fault) {
        // Unstructured: it ends with the wait. The sleep fails only when it is cancelled.
        let timer = Task {
            if (try? await Task.sleep(for: limit)) != nil { wake(.failure(fault)) }
        }
        defer { timer.cancel() }
        try await wait()
    }
}
