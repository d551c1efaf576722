// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Coordinators
internal import Faults
internal import GroupCore
internal import PartitionRuntime
internal import ShareCore
internal import Synchronization
internal import Threading

/// The way to a server's ``ShareThread``, which starts with the first command.
///
/// Any thread may call.
final class ShareService: Sendable {
    enum Command: Sendable {
        case request(ShareRequest, @Sendable (ShareResponse) -> Void)
        case run(@Sendable (ShareThread) -> Void)
        case stop
    }

    /// The state of the node after its last turn.
    struct Figures {
        var footprint = 0
        var admittedFootprint = 0
        var failures: [DeadLetterFailure] = []
    }

    let router: ShareRouter
    let queue = BlockingQueue<Command>()
    let figures = Mutex(Figures())
    private let thread = Mutex<DedicatedThread?>(nil)

    init(_ router: ShareRouter) {
        self.router = router
        router.registerCalls()
        router.queries.peers.register(ResumeShareCall.self) { [self] call in
            run { $0.node.resume(call.key) }
            return NoContent()
        }
    }

    /// Handles a client's request, and responds once, on any thread.
    func perform(_ request: ShareRequest, then respond: @escaping @Sendable (ShareResponse) -> Void)
    {
        if !push(.request(request, respond)) { respond(ShareResponse(error: .sessionNotFound)) }
    }

    /// Runs a step on the thread, unless the server is stopping.
    func run(_ step: @escaping @Sendable (ShareThread) -> Void) { _ = push(.run(step)) }

    private func push(_ command: Command) -> Bool {
        thread.withLock { thread in
            guard queue.push(command) else { return false }
            if thread == nil { thread = DedicatedThread { ShareThread(self).run() } }
            return true
        }
    }

    /// Responds to the requests that wait, and ends the thread.
    func stop() async {
        let running = thread.withLock { thread in
            queue.push(.stop)
            queue.close()
            return thread
        }
        // The pool refuses no job before the replicas are closed.
        try? await router.queries.replicas.disk.readers.run { running?.join() }
    }
}
