// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import NIOCore
internal import Synchronization

/// A request that waits for its answer; the first result counts.
final class OutgoingCall: Sendable {
    let kind: UInt16
    let payload: [UInt8]
    private let state = Mutex(State.begun)

    private typealias Outcome = Result<[UInt8], Fault>

    private enum State {
        case begun
        case awaited(UnsafeContinuation<Outcome, Never>)
        case finished(Outcome)
    }

    init(kind: UInt16, payload: [UInt8]) {
        self.kind = kind
        self.payload = payload
    }

    /// Whether nobody waits for an answer anymore.
    var isFinished: Bool {
        state.withLock { if case .finished = $0 { true } else { false } }
    }

    /// Ends the call; later results are ignored.
    func finish(_ outcome: Result<[UInt8], Fault>) {
        let continuation = state.withLock { state -> UnsafeContinuation<Outcome, Never>? in
            switch state {
            case .begun:
                state = .finished(outcome)
                return nil
            case .awaited(let continuation):
                state = .finished(outcome)
                return continuation
            case .finished: return nil
            }
        }
        continuation?.resume(returning: outcome)
    }

    /// Ends the call with a fault.
    func fail(_ code: ErrorCode, _ message: String) { finish(.failure(Fault(code, message))) }

    /// Waits for the answer; once only.
    ///
    /// - Parameter limit: The time after which the call fails, counted by `loop`.
    func answer(within limit: Duration, on loop: any EventLoop) async throws(Fault) -> [UInt8] {
        let timer = loop.scheduleTask(in: TimeAmount(limit)) {
            self.fail(.deadlineExceeded, "the peer request timed out after \(limit)")
        }
        defer { timer.cancel() }
        let outcome = await withTaskCancellationHandler {
            await withUnsafeContinuation { resume($0) }
        } onCancel: {
            fail(.cancelled, "the peer request was cancelled")
        }
        return try outcome.get()
    }

    /// Resumes the waiting task with the outcome, now or later.
    private func resume(_ continuation: UnsafeContinuation<Outcome, Never>) {
        let finished = state.withLock { state -> Outcome? in
            switch state {
            case .begun:
                state = .awaited(continuation)
                return nil
            case .awaited: preconditionFailure("an answer is awaited once")
            case .finished(let outcome): return outcome
            }
        }
        if let finished { continuation.resume(returning: finished) }
    }
}
