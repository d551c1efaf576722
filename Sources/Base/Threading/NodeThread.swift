// SPDX-License-Identifier: Apache-2.0

internal import DequeModule
package import Faults
internal import Synchronization

/// A thread that owns a pure node and its host, and runs queued steps on them in turns.
///
///     wait for a step or the deadline ──▶ beginTurn ──▶ steps, in order ──▶ endTurn
///
/// The thread starts with the first step, so a server pays nothing for a feature that it does not
/// use. Steps must not block: the results of other threads come back through ``returning(_:)``.
///
/// Any thread may call.
package final class NodeThread<Host: NodeHost>: Sendable {
    private enum Command: Sendable {
        case step(@Sendable (Host) -> Void)
        case stop
    }

    private enum Phase {
        /// Steps stay queued until ``start(clock:makeHost:)``.
        case unconfigured(hasSteps: Bool)
        /// The first step starts a thread with this body.
        case idle(body: @Sendable () -> Void)
        case running(DedicatedThread)
        case stopped
    }

    private struct State {
        var phase = Phase.unconfigured(hasSteps: false)
        /// The requests without a reply.
        var waiters: [ObjectIdentifier: Waiter] = [:]
    }

    /// The longest wait between two turns, in milliseconds.
    private static var idleMax: Int64 { 60_000 }

    private let queue = BlockingQueue<Command>()
    private let state = Mutex(State())

    package init() {}

    /// Lets the thread start: now if steps are queued, otherwise with the first step.
    ///
    /// - Parameters:
    ///   - clock: Returns the monotonic time of the host's deadlines, in milliseconds.
    ///   - makeHost: Called once, on the thread.
    package func start(
        clock: @escaping @Sendable () -> Int64, makeHost: @escaping @Sendable () -> Host
    ) {
        let body: @Sendable () -> Void = { [self] in runTurns(of: makeHost(), clock: clock) }
        state.withLock { state in
            guard case .unconfigured(let hasSteps) = state.phase else {
                preconditionFailure("a node's thread starts once, before it stops")
            }
            state.phase = hasSteps ? .running(DedicatedThread(body)) : .idle(body: body)
        }
    }

    /// Runs a step in a later turn; returns `false` if the thread has stopped.
    @discardableResult
    package func submit(_ step: @escaping @Sendable (Host) -> Void) -> Bool {
        state.withLock { state in
            switch state.phase {
            case .unconfigured: state.phase = .unconfigured(hasSteps: true)
            case .idle(let body): state.phase = .running(DedicatedThread(body))
            case .running: break
            case .stopped: return false
            }
            return queue.push(.step(step))
        }
    }

    /// Causes a turn without a step.
    package func wake() { submit { _ in } }

    /// Runs an operation in a later turn, and returns its result; a cancelled caller does not end it.
    ///
    /// - Throws: The operation's fault, or ``Faults/ErrorCode/shuttingDown`` if the thread stops first.
    package func request<Value: Sendable>(
        _ operation: @escaping @Sendable (Host, @escaping (Result<Value, Fault>) -> Void) -> Void
    ) async throws(Fault) -> Value {
        let reply = Reply<Value>()
        state.withLock { $0.waiters[ObjectIdentifier(reply)] = reply.waiter }
        defer { state.withLock { $0.waiters[ObjectIdentifier(reply)] = nil } }
        guard submit({ operation($0, reply.deliver) }) else { throw .stopping }
        return try await reply.value()
    }

    /// A callback for any thread that runs a completion in a later turn, unless the thread has stopped.
    ///
    /// Only the host calls this method.
    package func returning<Value: Sendable>(_ completion: @escaping (Value) -> Void)
        -> @Sendable (Value) -> Void
    {
        let ticket = CompletionTicket(completion)
        return { [queue] value in queue.push(.step { _ in ticket.complete(value) }) }
    }

    /// Runs the queued steps, stops the host, and fails the requests without a reply.
    ///
    /// - Parameter pool: An open pool, on which to block until the thread has ended.
    package func stop(waitingOn pool: JobPool) async {
        let last = state.withLock { state in
            queue.push(.stop)
            queue.close()
            defer { state.phase = .stopped }
            return state
        }
        if case .running(let thread) = last.phase {
            // Only a closed pool refuses the job.
            try? await pool.run { thread.join() }
        }
        for waiter in last.waiters.values { waiter.wake(.failure(.stopping)) }
    }

    private func runTurns(of host: Host, clock: () -> Int64) {
        while true {
            let idle = host.nextDeadline.map { max(0, $0 - clock()) } ?? Self.idleMax
            let commands = queue.takeAll(waiting: Int(min(idle, Self.idleMax)))
            host.beginTurn()
            for command in commands {
                guard case .step(let step) = command else { return host.stop() }
                step(host)
            }
            host.endTurn()
        }
    }
}
