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

    /// The most bytes that are decompressed to trim one response.
    private static let inflatedSizeMax = 64 << 20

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
        let isQueued = thread.submit { [self] host in
            host.node.receive(request) { self.trim($0, then: respond) }
        }
        if !isQueued { respond(ShareResponse(error: .sessionNotFound)) }
    }

    /// Trims the batches of a response: small ones at once, and large ones in their turn.
    private func trim(
        _ response: ShareResponse, then respond: @escaping @Sendable (ShareResponse) -> Void
    ) {
        var response = response
        if response.trimBatches(inflatedSizeMax: DecompressionQueue.inlineSizeMax) {
            return respond(response)
        }
        let untrimmed = response
        disk.decompression.submit {
            var response = untrimmed
            response.trimBatches(inflatedSizeMax: Self.inflatedSizeMax)
            return response
        } if: {
            true
        } then: {
            // The member has the locks, so it gets whole batches if the queue refuses the job.
            respond($0.value ?? untrimmed)
        }
    }

    /// Responds to the requests that wait, and ends the thread.
    func stop() async { await thread.stop(waitingOn: disk.readers) }
}
