// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import Completions
package import Faults
internal import HostCore

/// Handles an operator's requests to drain or remove servers, to put them in maintenance, and to
/// rebalance partitions.
package final class ServerChanges {
    /// How long a request waits for a stopped server to be drained of its replicas, in
    /// milliseconds.
    private static let drainTimeout: Int64 = 20_000

    private let context: ControlContext
    private let proposals: Proposals

    init(_ context: ControlContext, _ proposals: Proposals) {
        self.context = context
        self.proposals = proposals
    }

    /// Throws unless this server is in a cluster whose feature level supports reassignment.
    package func checkSupportsReassignment() throws(Fault) {
        try context.settings.layout.requireCluster()
        guard context.state.featureLevel >= ClusterState.movingLevel else {
            throw Fault(
                .invalidArgument, "not all servers support partition reassignment yet",
                hint: "Upgrade all servers to the same release.")
        }
    }

    /// Commits the events that `decide` returns, after checking that the cluster supports
    /// reassignment.
    func propose(
        then completion: @escaping Completion<Void>, _ decide: @escaping Proposals.Decision
    ) {
        proposals.propose(then: completion) { state throws(Fault) in
            try self.checkSupportsReassignment()
            return try decide(state)
        }
    }

    /// Sets a server's mode: open, in maintenance, or draining.
    package func setMode(
        _ mode: ServerMode, of number: UInt32, then completion: @escaping Completion<Void>
    ) {
        let finish =
            mode == .draining ? succeedingIfRemoved(server: number, completion) : completion
        propose(then: finish) { [self] state throws(Fault) in
            // Propose even an apparent no-op: this server may not have applied another server's
            // change yet.
            if let server = state.server(number), server.mode != mode {
                switch mode {
                case .open: break
                case .maintenance: try checkMaintenance(of: number, in: state)
                case .draining: try Self.checkDraining(of: number, in: state)
                }
            }
            return [.server(.setMode(number, mode))]
        }
    }

    /// Permanently removes a drained server from the cluster.
    package func remove(_ number: UInt32, then completion: @escaping Completion<Void>) {
        propose(then: succeedingIfRemoved(server: number, completion)) {
            [context] _ throws(Fault) in
            // Removing the only voter would make all further changes impossible.
            guard !context.view.controllers.contains(number) else {
                throw Fault(
                    .invalidArgument, "server \(number) is still a voter in the metadata quorum",
                    hint: "Drain it first. It leaves the quorum within seconds.")
            }
            return [.server(.remove(number))]
        }
    }

    /// Wraps `completion` so that the request succeeds if the server has already been removed.
    ///
    /// The controller removes replaced servers by itself, and may do so before an operator's
    /// request arrives.
    private func succeedingIfRemoved(
        server number: UInt32, _ completion: @escaping Completion<Void>
    ) -> Completion<Void> {
        { [context] result in
            completion(context.state.hasRemoved(number) ? .success(()) : result)
        }
    }

    /// Drains a stopped server, and calls `completion` once the server can be removed.
    ///
    /// Fails with ``Faults/ErrorCode/deadlineExceeded`` while the server's replicas are still being
    /// replaced.
    package func drainStoppedServer(
        _ number: UInt32, then completion: @escaping Completion<Void>
    ) throws(Fault) {
        guard context.settings.layout.hasPeers || number == context.localServer,
            !context.state.hasRemoved(number)
        else {
            throw ClusterState.noServer(number)
        }
        let view = context.view
        guard
            view.state.server(number)?.mode == .draining
                || !view.isConnected(number) && !view.isReachableIndirectly(number)
        else {
            throw Fault(
                .invalidArgument, "server \(number) is running",
                hint: "Stop it first, or drain it with cordwood cluster drain.")
        }
        let timeoutError = Fault(
            .deadlineExceeded,
            "server \(number) is draining, but still has replicas or is a metadata voter",
            hint: "Try again later; cordwood cluster status shows what is left.")
        Steps { [self] next in setMode(.draining, of: number, then: next) }
            .then { [self] _, next in
                context.wait(
                    atMost: Self.drainTimeout, until: { self.isRemovable(number) },
                    orFail: timeoutError, then: next)
            }
            .run(then: completion)
    }

    /// Whether a server has neither replicas nor a vote in the metadata quorum.
    private func isRemovable(_ number: UInt32) -> Bool {
        !context.view.controllers.contains(number) && !context.state.hasReplicas(on: number)
    }

    /// Starts the first partition moves of a rebalancing plan, up to the limit on concurrent
    /// reassignments.
    ///
    /// - Parameter completion: Receives the number of moves that were proposed.
    package func startRebalancing(
        _ moves: [BalancePlan.Move], then completion: @escaping Completion<Int>
    ) {
        Steps { [proposals] next in proposals.awaitController(then: next) }
            .then { [self] _, next in proposeMoves(moves, then: next) }
            .run(then: completion)
    }

    /// Proposes partition moves, up to the limit on concurrent reassignments.
    ///
    /// If one move is refused, the other moves still start.
    private func proposeMoves(
        _ moves: [BalancePlan.Move], then completion: @escaping Completion<Int>
    ) {
        var count = 0
        proposals.submitOnce { state throws(Fault) in
            let room = PlacementPlan.movesMax - state.movingCount
            guard room > 0 else {
                throw Fault(
                    .overloaded, "\(state.movingCount) partitions are already being reassigned",
                    hint: "Try again when the reassignments have completed.")
            }
            // Each move concerns one partition.
            let first = Array(moves.prefix(room))
            count = first.count
            return BalancePlan.changes(for: first, of: state).map { .topic($0) }
        } then: { result in
            completion(result.map { _ in count })
        }
    }

    // MARK: Checks

    /// Throws if a partition or the metadata log would lose its majority while the server is away.
    private func checkMaintenance(of number: UInt32, in state: ClusterState) throws(Fault) {
        let silent = context.view.unreachableServers
        let away = silent.union(
            state.servers.filter { $0.mode == .maintenance }.map(\.number) + [number])
        try state.checkMajorities(without: away, of: number)
        let voters = context.view.controllers
        guard !voters.contains(number) || 2 * voters.count(where: away.contains) < voters.count
        else {
            throw Fault(
                .invalidArgument, "the metadata log would lose its quorum without server \(number)")
        }
        // The checks above are unreliable during a reassignment, because the partition's Raft group
        // may then have fewer members than the cluster state lists.
        let isMoving = state.topics.lazy.flatMap(\.placements).contains { placement in
            !placement.isSettled && placement.replicas.contains { $0.server == number }
        }
        guard !isMoving || silent.contains(number) else {
            throw Fault(
                .invalidArgument, "replicas are moving to or from server \(number)",
                hint: "Try again when the reassignments have completed.")
        }
    }

    /// Throws if a topic's replication factor exceeds the number of servers that would remain.
    private static func checkDraining(of number: UInt32, in state: ClusterState) throws(Fault) {
        let left = state.servers.count { $0.mode != .draining && $0.number != number }
        for topic in state.topics {
            let count = topic.placements.reduce(0) { most, placement in
                guard case .fixed(let count) = topic.replicaCount(of: placement) else {
                    return most
                }
                return max(most, count)
            }
            guard count > left else { continue }
            throw Fault(
                .invalidArgument,
                "\(topic.name) requires \(count) replicas, but only \(left) servers would remain",
                hint: "Add a server, or set replicas of the topic to auto or to a smaller number.")
        }
    }
}
