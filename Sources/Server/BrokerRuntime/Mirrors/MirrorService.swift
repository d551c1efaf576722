// SPDX-License-Identifier: Apache-2.0

internal import Completions
internal import ControlCore
internal import Coordinators
internal import Faults
internal import Logging
internal import MirrorCore
internal import PartitionRuntime
internal import Synchronization
internal import Threading

/// The way to a server's ``MirrorThread``, which starts with the first command.
///
/// Any thread may call.
final class MirrorService: Sendable {
    enum Command: Sendable {
        case run(@Sendable (MirrorThread) -> Void)
        case stop
    }

    /// The parts of the server that the thread uses.
    struct Parts: Sendable {
        var settings: MirrorSettings
        var links: [String: any SourceLink]
        var directory: GroupDirectory
        var metadata: Partition
        var hasPeers: Bool
        var logger: Logger
    }

    private struct State {
        /// `nil` before the start and after the end.
        var parts: Parts?
        var thread: DedicatedThread?
        var isWanted = false
        /// The requests without a reply.
        var waiters: [ObjectIdentifier: Waiter] = [:]
    }

    let queue = BlockingQueue<Command>()
    let figures = Mutex(MirrorFigures())
    private let state = Mutex(State())

    /// Answers the calls of other servers, and runs the commands so far.
    func start(_ parts: Parts) {
        for kind in MirrorNode.callKinds {
            parts.directory.queries.peers.register(kind) { [self] payload throws(Fault) in
                try await request { $0.answer(kind: kind.rawValue, payload: payload, then: $1) }
            }
        }
        state.withLock { state in
            state.parts = parts
            startThread(&state)
        }
    }

    /// Has the node look at the cluster's state, which has mirrors.
    func wake() { _ = push { _ in } }

    /// Runs an operation of the node, and returns its result; a cancelled caller does not end it.
    func request<Value: Sendable>(
        _ operation: @escaping @Sendable (MirrorNode, @escaping Completion<Value>) -> Void
    ) async throws(Fault) -> Value {
        let reply = Reply<Value>()
        state.withLock { $0.waiters[ObjectIdentifier(reply)] = reply.waiter }
        defer { state.withLock { $0.waiters[ObjectIdentifier(reply)] = nil } }
        guard push({ operation($0.node, reply.deliver) }) else { throw .stopping }
        return try await reply.value()
    }

    private func push(_ step: @escaping @Sendable (MirrorThread) -> Void) -> Bool {
        state.withLock { state in
            guard queue.push(.run(step)) else { return false }
            state.isWanted = true
            startThread(&state)
            return true
        }
    }

    private func startThread(_ state: inout State) {
        guard state.isWanted, state.thread == nil, let parts = state.parts else { return }
        state.thread = DedicatedThread { MirrorThread(self, parts).run() }
    }

    /// Ends the thread, fails the requests that wait, and closes the connections to the sources.
    func stop() async {
        let last = state.withLock { state in
            queue.push(.stop)
            queue.close()
            defer { state.parts = nil }
            return state
        }
        // The pool refuses no job before the replicas are closed.
        try? await last.parts?.directory.queries.replicas.disk.readers.run { last.thread?.join() }
        for waiter in last.waiters.values { waiter.wake(.failure(.stopping)) }
        for link in last.parts?.links.values.map(\.self) ?? [] { await link.close() }
    }
}
