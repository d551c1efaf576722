// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import GRPCCore
internal import Synchronization

/// Ends the waits of a call when the call ends early.
///
/// gRPC signals a cancelled call through a handle, without cancelling the handler's task. The lifetime
/// turns this signal, and the server's drain, into task cancellation, which ends waits in the
/// broker.
struct CallLifetime: Sendable {
    private let drain: ServiceDrain?
    /// The caller's deadline.
    private let deadline: ContinuousClock.Instant?
    private let session: SessionCheck?

    /// The lifetime of a call.
    ///
    /// - Parameter drain: `nil` for a call that may finish while the server stops.
    init(drain: ServiceDrain?, metadata: Metadata, session: SessionCheck? = nil) {
        self.drain = drain
        self.session = session
        deadline = metadata.timeout.map { ContinuousClock.now + $0 }
    }

    /// Runs a part of the call in its own task, which is cancelled when the call ends early.
    ///
    /// - Throws: Errors of the part; ``ErrorCode/shuttingDown`` or ``ErrorCode/deadlineExceeded``
    ///   when the call ended early.
    func run<Value: Sendable>(
        _ part: @escaping @Sendable () async throws -> Value
    ) async throws -> Value {
        let end = CallEnd()
        let registration = drain?.add { end.signal(.draining) }
        defer { drain?.remove(registration) }
        return try await withRPCCancellationHandler {
            try await withThrowingTaskGroup(of: Outcome<Value>.self) { group in
                group.addTask {
                    guard let session else { return .finished(try await part()) }
                    return .finished(try await withPeriodicCheck(session.run, during: part))
                }
                group.addTask { .ended(await end.wait()) }
                defer { group.cancelAll() }
                do {
                    switch try await group.next() {
                    case .finished(let value): return value
                    case .ended(let reason): throw fault(for: reason ?? .cancelled)
                    case nil: throw Fault(.internalError, "the call ended without a result")
                    }
                } catch  where error is CancellationError || (error as? Fault)?.code == .cancelled {
                    throw fault(for: end.reason ?? .cancelled)
                }
            }
        } onCancelRPC: {
            end.signal(.cancelled)
        }
    }

    private func fault(for reason: CallEnd.Reason) -> Fault {
        if reason == .draining || drain?.hasBegun == true { return .draining }
        // gRPC's timer starts slightly before this deadline is computed, hence the tolerance.
        if let deadline, deadline - .now < .milliseconds(5) {
            return Fault(.deadlineExceeded, "deadline exceeded")
        }
        return .connectionClosing
    }

    private enum Outcome<Value: Sendable>: Sendable {
        case finished(Value)
        case ended(CallEnd.Reason?)
    }
}

extension Fault {
    /// The error of calls while the server stops.
    static var draining: Fault { Fault(.shuttingDown, "the server is stopping") }

    /// The error of a cancelled call.
    ///
    /// A client that cancelled the call itself never sees this status. Other clients see it when
    /// the server closes their connection because of its age, and must call again.
    static var connectionClosing: Fault {
        Fault(.shuttingDown, "the server is closing this connection; retry on a new connection")
    }
}

/// The end of a call: signalled once, from any thread, and awaited by one task.
final class CallEnd: Sendable {
    enum Reason: Sendable, Equatable {
        /// The client cancelled, or the server closes the connection.
        case cancelled
        case draining
    }

    private struct State {
        var reason: Reason?
        var isAbandoned = false
        var waiter: CheckedContinuation<Reason?, Never>?
    }

    private let state = Mutex(State())

    /// The reason for the end; `nil` while the call runs.
    var reason: Reason? { state.withLock { $0.reason } }

    /// Signals the end; only the first call counts.
    func signal(_ reason: Reason) {
        let waiter = state.withLock { state in
            guard state.reason == nil else { return CheckedContinuation<Reason?, Never>?.none }
            state.reason = reason
            return state.waiter.take()
        }
        waiter?.resume(returning: reason)
    }

    /// Waits for the signal; `nil` when the task is cancelled first.
    func wait() async -> Reason? {
        await withTaskCancellationHandler {
            await withCheckedContinuation { continuation in
                let immediate: Reason?? = state.withLock { state in
                    if let reason = state.reason { return .some(reason) }
                    if state.isAbandoned { return .some(nil) }
                    state.waiter = continuation
                    return nil
                }
                if let immediate { continuation.resume(returning: immediate) }
            }
        } onCancel: {
            let waiter = state.withLock { state in
                state.isAbandoned = true
                return state.waiter.take()
            }
            waiter?.resume(returning: nil)
        }
    }
}

extension Metadata {
    /// The timeout in the `grpc-timeout` header: up to eight digits and a unit.
    var timeout: Duration? {
        guard let text = self[stringValues: "grpc-timeout"].first(where: { _ in true }),
            text.utf8.count <= 9, let unit = text.last, let count = Int64(text.dropLast()),
            count >= 0
        else { return nil }
        switch unit {
        case "H": return .seconds(count * 3600)
        case "M": return .seconds(count * 60)
        case "S": return .seconds(count)
        case "m": return .milliseconds(count)
        case "u": return .microseconds(count)
        case "n": return .nanoseconds(count)
        default: return nil
        }
    }
}
