// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Synchronization

/// Collects the facts of a node's ``ClusterCore/Readiness``.
///
/// A probe only reads them, so it waits neither for the disk nor for other servers. Any thread may call.
final class NodeReadiness: Sendable {
    private struct Sources {
        var broker: Broker
        var gate: ClientGate
        /// `nil` for a server that works alone.
        var membership: StoreMembership?
    }

    private static let surveyPauseMin = Duration.milliseconds(100)
    private static let surveyPauseMax = Duration.seconds(2)

    /// `nil` until the node listens.
    private let sources = Mutex<Sources?>(nil)
    /// The facts that the node reports, and that cannot be read from the sources.
    private let reported = Mutex(Readiness())

    /// The reasons why the node is not ready.
    var obstacles: [Readiness.Obstacle] { current.obstacles }

    /// Whether a restart would help the node.
    var needsRestart: Bool { sources.withLock { $0 }?.broker.hangState.value.needsRestart ?? false }

    /// Follows a node that listens on all its ports.
    func follow(_ parts: NodeParts) {
        let found = Sources(
            broker: parts.broker, gate: parts.gate, membership: parts.cluster?.membership)
        sources.withLock { $0 = found }
        // Unstructured: it ends once the replicas have caught up, or with the node.
        parts.cluster?.add(Task { await awaitCatchUp(of: found.broker) })
    }

    /// Notes a removal that only the other servers have applied.
    func noteRemoval() { reported.withLock { $0.isRemoved = true } }

    private var current: Readiness {
        var facts = reported.withLock { $0 }
        guard let sources = sources.withLock({ $0 }) else { return facts }
        let broker = sources.broker
        facts.acceptsClients = sources.gate.isOpen
        facts.reachesCluster = broker.reachesCluster
        facts.isHung = broker.hangState.value.preventsReadiness
        facts.isStopping = broker.isAwaitingStop
        if case .critical = broker.diskState { facts.isDiskFull = true }
        if let membership = sources.membership {
            let state = broker.clusterState
            // Its own connections do not show that the controller reaches it.
            facts.isStartRecorded = state.server(membership.server)?.start?.id == membership.start
            if state.hasRemoved(membership.server) { facts.isRemoved = true }
        } else {
            (facts.isStartRecorded, facts.hasCaughtUp) = (true, true)
        }
        return facts
    }

    private func awaitCatchUp(of broker: Broker) async {
        var catchUp = CatchUp()
        var pause = Self.surveyPauseMin
        while !catchUp.isComplete {
            // Leaders announce neither lag nor learners. The sleep fails when the node ends.
            guard (try? await Task.sleep(for: pause)) != nil else { return }
            let facts = current
            // An isolated server would take all partitions for leaderless.
            guard facts.isStartRecorded, facts.reachesCluster else { continue }
            catchUp.apply(await broker.survey(), at: BrokerClock.system.monotonic())
            pause = min(pause * 5 / 4, Self.surveyPauseMax)
        }
        reported.withLock { $0.hasCaughtUp = true }
    }
}
