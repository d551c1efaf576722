// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import Logging
internal import Peers

/// Gets a cluster for a server whose store belongs to none.
struct Newcomer {
    let entrance: ClusterEntrance
    let gate: PeerGate
    let network: PeerNetwork
    let gossip: NodeGossip?
    /// The members that gossip shows.
    let members: ServerRegistry
    let logger: Logger

    /// The pause between two calls to the address of a lost server.
    static let invitationPause = Duration.milliseconds(500)
    /// How long a server without seeds waits for such a call.
    private static let invitationMax = Duration.seconds(2)

    /// Returns the state of the cluster that has admitted the server; `nil` if the server is to found
    /// one.
    func enter() async throws(Fault) -> ClusterState? {
        if let damage = entrance.damage { return try await rejoin(after: damage) }
        let way = try await BlockingWork.run { [entrance, logger] () throws(Fault) in
            try entrance.way(logger)
        }
        guard way != .found, let gossip else { return nil }
        var seeds = entrance.settings.gossip.seeds.map(\.description)
        var seedsFound = entrance.settings.expectedServers > 0
        if way != .findCluster, let invitation = try await invitation() {
            logger.warning(
                """
                an existing cluster has lost a server with this address; joining it instead of \
                bootstrapping a new cluster
                """, metadata: ["member": "\(invitation.gossipAddress)"])
            seeds = [invitation.gossipAddress]
            seedsFound = false
        } else if way == .foundUnlessInvited {
            return nil
        }
        try await entrance.resetStore(logger)
        return try await findCluster(seeds: seeds, seedsFound: seedsFound, gossip: gossip)
    }

    /// Has a cluster admit the successor of a member's damaged store, or throws with advice.
    private func rejoin(after damage: Fault) async throws(Fault) -> ClusterState {
        let rejoining = Rejoining(entrance.store, after: damage)
        var seeds = entrance.settings.gossip.seeds.map(\.description)
        if seeds.isEmpty, gossip != nil, let invitation = try await invitation() {
            seeds = [invitation.gossipAddress]
        }
        guard let gossip, !seeds.isEmpty else {
            throw rejoining.failure("no other server of its cluster is known or has connected")
        }
        logger.critical(
            """
            the vote journal, identity or metadata log of this server is damaged; requesting to \
            rejoin the cluster
            """,
            metadata: ["error": "\(damage.message)", "err_code": "\(damage.code.text)"])
        guard
            let state = try await findCluster(
                seeds: seeds, seedsFound: false, gossip: gossip, rejoining: rejoining)
        else { preconditionFailure("only seeds found a cluster") }
        try rejoining.checkTakeover(in: state)
        logger.warning(
            "moving this server's files aside and copying all replicas from the other servers",
            metadata: ["aside": "\(rejoining.damagedFilesPath)"])
        return state
    }

    private func findCluster(
        seeds: [String], seedsFound: Bool, gossip: NodeGossip, rejoining: Rejoining? = nil
    ) async throws(Fault) -> ClusterState? {
        let notice = WaitingNotice(
            entrance.settings, on: entrance.grpc, tls: entrance.grpcTLS, logger: logger)
        let server = NewServer(
            entrance: entrance, seeds: seeds, seedsFound: seedsFound, network: network,
            gossip: gossip, members: members, notice: notice, rejoining: rejoining)
        do throws(Fault) {
            let cluster = try await server.findCluster()
            await notice.end()
            return cluster
        } catch {
            await notice.end()
            throw error
        }
    }

    /// Waits for a call of a cluster that misses a server at this address.
    private func invitation() async throws(Fault) -> Broker.Invitation? {
        logger.info("checking for an existing cluster before bootstrapping a new one")
        let (invitations, continuation) = AsyncStream<Broker.Invitation>.makeStream()
        gate.setInvitations(continuation)
        _ = try await network.start()
        let limit = Task {
            // Cancelled by an invitation.
            try? await Task.sleep(for: Self.invitationMax)
            continuation.finish()
        }
        let name = entrance.settings.clusterName
        let invitation = await invitations.first { $0.cluster == name }
        limit.cancel()
        gate.setInvitations(nil)
        // The other servers shall connect once the broker can take their messages.
        await network.stopListening()
        guard !Task.isCancelled else { throw Fault(.cancelled, "startup was cancelled") }
        return invitation
    }
}
