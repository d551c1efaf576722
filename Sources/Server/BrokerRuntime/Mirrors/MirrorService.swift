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

/// The way to a server's ``MirrorCore/MirrorNode`` from other threads.
///
/// Any thread may call.
final class MirrorService: Sendable {
    /// The parts of the server that the thread uses.
    struct Parts: Sendable {
        var settings: MirrorSettings
        var links: [String: any SourceLink]
        var directory: GroupDirectory
        var metadata: Partition
        var hasPeers: Bool
        var logger: Logger
    }

    let thread = NodeThread<BrokerMirrorHost>()
    let figures = Mutex(MirrorFigures())
    /// `nil` before the start and after the end.
    private let parts = Mutex<Parts?>(nil)

    /// Answers the calls of other servers, and runs the steps so far.
    func start(_ parts: Parts) {
        let queries = parts.directory.queries
        for kind in MirrorNode.callKinds {
            queries.peers.register(kind) { [thread] payload throws(Fault) in
                try await thread.request {
                    $0.node.answer(kind: kind.rawValue, payload: payload, then: $1)
                }
            }
        }
        self.parts.withLock { $0 = parts }
        thread.start(clock: queries.replicas.disk.clock.monotonic) { [self] in
            BrokerMirrorHost(self, parts)
        }
    }

    /// Has the node look at the cluster's state, which has mirrors.
    func wake() { thread.wake() }

    /// Ends the thread, fails the requests that wait, and closes the connections to the sources.
    func stop() async {
        guard let parts = parts.withLock({ $0.take() }) else { return }
        await thread.stop(waitingOn: parts.directory.queries.replicas.disk.readers)
        for link in parts.links.values { await link.close() }
    }
}
