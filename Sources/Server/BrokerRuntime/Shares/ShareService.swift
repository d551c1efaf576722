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

/// The way to a server's ``ShareCore/ShareNode`` from other threads.
///
/// Any thread may call.
final class ShareService: Sendable {
    /// The state of the node after its last turn.
    struct Stats {
        var footprint = 0
        var admittedFootprint = 0
        var failures: [DeadLetterFailure] = []
    }

    let router: ShareRouter
    let thread = NodeThread<BrokerShareHost>()
    let stats = Mutex(Stats())

    private var disk: DiskContext { router.queries.replicas.disk }

    init(_ router: ShareRouter) {
        self.router = router
        router.registerCalls()
        router.queries.peers.register(ResumeShareCall.self) { [thread] call in
            thread.submit { $0.node.loadOrVerifyState(of: call.key) }
            return NoContent()
        }
        thread.start(clock: disk.clock.monotonic) { [self] in
            disk.threads.addCurrent(as: .sole("share"))
            return BrokerShareHost(self)
        }
    }

    /// Handles a client's request, and responds once, on any thread.
    func perform(_ request: ShareRequest, then respond: @escaping @Sendable (ShareResponse) -> Void)
    {
        let isQueued = thread.submit { $0.node.receive(request, then: respond) }
        if !isQueued { respond(ShareResponse(error: .sessionNotFound)) }
    }

    /// Responds to the requests that wait, and ends the thread.
    func stop() async { await thread.stop(waitingOn: disk.readers) }
}
