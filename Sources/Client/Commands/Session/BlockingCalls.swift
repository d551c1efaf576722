// SPDX-License-Identifier: Apache-2.0

internal import Dispatch
internal import Synchronization

/// Runs blocking calls in order, on a thread outside the cooperative pool.
package final class BlockingCalls: Sendable {
    private let queue: DispatchQueue

    package init(label: String) { queue = DispatchQueue(label: "cordwood.\(label)") }

    /// Runs a call and returns its result.
    ///
    /// - Throws: Errors of `body`; `CancellationError` as soon as the task is cancelled. The call
    ///   then finishes in the background, and its result is dropped.
    package func run<Value: Sendable>(
        _ body: @escaping @Sendable () throws -> Value
    ) async throws -> Value {
        let answer = Answer<Value>()
        return try await withTaskCancellationHandler {
            try await withCheckedThrowingContinuation { continuation in
                answer.wait(continuation)
                queue.async { answer.resolve(Result { try body() }) }
            }
        } onCancel: {
            answer.resolve(.failure(CancellationError()))
        }
    }

    /// The result of one call; only the first one counts.
    private final class Answer<Value: Sendable>: Sendable {
        private struct State {
            var continuation: CheckedContinuation<Value, any Error>?
            var result: Result<Value, any Error>?
        }
        private let state = Mutex(State())

        func wait(_ continuation: CheckedContinuation<Value, any Error>) {
            let result = state.withLock { state in
                if state.result == nil { state.continuation = continuation }
                return state.result
            }
            if let result { continuation.resume(with: result) }
        }

        func resolve(_ result: Result<Value, any Error>) {
            let continuation = state.withLock { state in
                defer { state.continuation = nil }
                if state.result == nil { state.result = result }
                return state.continuation
            }
            continuation?.resume(with: result)
        }
    }
}
