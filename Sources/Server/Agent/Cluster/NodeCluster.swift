// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Peers
internal import Synchronization

/// A node's place in its cluster, and its connections to the other servers.
///
///     enter: found a cluster, or be admitted ──▶ open the broker ──▶ listen ──▶ record the start
///     end:   close the broker ──▶ close the connections
///
/// Any task may call.
final class NodeCluster: Sendable {
    /// The store's membership at this start.
    let membership: StoreMembership
    /// The broker's connections to the other servers.
    let links: PeerLinks
    private let gate: PeerGate
    private let network: PeerNetwork
    private let loops: MultiThreadedEventLoopGroup
    private let logger: Logger
    /// Tasks that end with the node.
    private let tasks = Mutex<[Task<Void, Never>]>([])

    /// One event loop for small messages, which must not wait, and one for entries.
    private static let loopCount = 2

    /// Gives a store its place in a cluster; a store without one founds a cluster or waits until it
    /// is admitted.
    ///
    /// - Parameters:
    ///   - gossip: Finds the cluster that is to admit the store.
    ///   - members: The members that gossip shows.
    static func enter(
        _ entrance: ClusterEntrance, gossip: NodeGossip?, members: ServerRegistry, logger: Logger
    ) async throws(Fault) -> NodeCluster {
        let (store, settings) = (entrance.store, entrance.settings)
        if let gossip {
            try await LoneCluster(entrance: entrance, gossip: gossip, logger: logger)
                .giveUpIfUnused()
        }
        let gate = PeerGate(PeerIdentity(store, settings))
        var peers = PeerSettings()
        peers.host = entrance.address.host
        peers.port = entrance.address.port
        peers.queueMax = min(peers.queueMax, settings.memory.replicationBytes / 2)
        peers.serverQueueMax = min(peers.serverQueueMax, settings.memory.replicationBytes / 4)
        let loops = MultiThreadedEventLoopGroup(numberOfThreads: loopCount)
        let network = PeerNetwork(
            peers, keys: entrance.keys, tls: entrance.tls, on: loops, logger: logger, delegate: gate
        )
        let links = PeerLinks(network, gate: gate)
        do throws(Fault) {
            if store.membership == nil {
                let newcomer = Newcomer(
                    entrance: entrance, gate: gate, network: network, gossip: gossip,
                    members: members, logger: logger)
                let cluster = try await newcomer.enter()
                if let cluster {
                    links.setPeers(cluster.peers(of: store.id), lastServer: cluster.lastServer)
                }
                try await BlockingWork.run { () throws(Fault) in
                    if let cluster { try store.join(cluster) } else { try store.found() }
                }
            }
            try await BlockingWork.run { () throws(Fault) in try store.beginStart() }
            guard let membership = store.membership else {
                preconditionFailure("a store that starts is a member")
            }
            gate.setIdentity(PeerIdentity(store, settings))
            return NodeCluster(
                membership, links: links, gate: gate, network: network, loops: loops,
                logger: logger)
        } catch {
            await network.close()
            // Nothing runs on the loops, so this cannot fail.
            try? await loops.shutdownGracefully()
            throw error
        }
    }

    private init(
        _ membership: StoreMembership, links: PeerLinks, gate: PeerGate, network: PeerNetwork,
        loops: MultiThreadedEventLoopGroup, logger: Logger
    ) {
        self.membership = membership
        self.links = links
        self.gate = gate
        self.network = network
        self.loops = loops
        self.logger = logger
    }

    // MARK: Serving

    /// The time in which another server that can be reached refuses an old copy of a data directory.
    private static let refusalMax = Duration.milliseconds(500)

    /// Accepts connections of the other servers for an open broker, and connects to them.
    ///
    /// The broker's replicas work once all other servers have accepted this one, or after half a
    /// second. Otherwise an old copy could lead with a server that does not know its later starts,
    /// before it reaches one that does. Returns once the clocks are compared, so that no record of
    /// Kafka's clients is dated before.
    ///
    /// - Parameter address: Returns the address that the others reach a bound port at, if any.
    /// - Returns: The bound port.
    /// - Throws: ``Faults/ErrorCode/dataDirectoryUnusable`` if the server knows of its own removal.
    func listen(
        for broker: Broker, members: ServerRegistry, address: (Int) -> String?
    ) async throws(Fault) -> Int {
        guard !broker.clusterState.hasRemoved(membership.server) else { throw removal }
        gate.setBroker(broker)
        broker.setLinkInspector { [links] in links.faults }
        let port = try await network.start()
        var identity = gate.identity
        identity.address = address(port) ?? ""
        gate.setIdentity(identity)
        links.open()
        add(
            Task {
                // Some servers may be down. The sleep fails when the node ends.
                try? await Task.sleep(for: Self.refusalMax)
                broker.release()
            })
        let (directory, updates) = members.updates()
        links.setMembers(directory.members)
        add(
            Task { [links] in
                for await update in updates { links.setMembers(update.directory.members) }
            })
        await broker.awaitClocks()
        return port
    }

    /// Sets what stops the node when the cluster has given it up.
    func setStop(_ stop: @escaping @Sendable (Fault) -> Void) { gate.setStop(stop) }

    /// Uses the keys of a keyring as operators change them: otherwise servers that restart after a
    /// change would have no key in common with the others.
    func followKeys(_ settings: GossipSettings) {
        guard !settings.keyring.isEmpty else { return }
        add(
            Task { [network, logger] in
                // Gossip and operators change the keyring's file, which reports nothing. The sleep
                // fails when the node ends.
                while (try? await Task.sleep(for: .seconds(10))) != nil {
                    do throws(Fault) {
                        network.setKeys(
                            try await BlockingWork.run { () throws(Fault) in
                                try GossipKeys.ofPeers(settings)
                            })
                    } catch {
                        logger.warning(
                            "cannot update the keys of peer connections; keeping the previous keys",
                            metadata: ["error": "\(error)"])
                    }
                }
            })
    }

    /// Calls the last addresses of lost servers again and again.
    ///
    /// A first server that comes back with an empty disk would found another cluster otherwise: it
    /// has no seeds.
    func inviteLostServers(to cluster: String, _ gossip: NodeGossip) {
        add(
            Task { [network, links] in
                // A lost server does not say that it is back. The sleep fails when the node ends.
                while (try? await Task.sleep(for: Newcomer.invitationPause)) != nil {
                    guard gossip.status.state == .running else { continue }
                    let invitation = Broker.Invitation(
                        cluster: cluster, gossipAddress: gossip.status.address)
                    await withDiscardingTaskGroup { group in
                        for server in links.lost {
                            group.addTask {
                                // Most of them are down.
                                _ = try? await network.call(
                                    .address(host: server.host, port: server.port),
                                    kind: Broker.Invitation.kind, payload: invitation.payload,
                                    timeout: Newcomer.invitationPause)
                            }
                        }
                    }
                }
            })
    }

    /// Runs a task that is cancelled when the node ends.
    func add(_ task: Task<Void, Never>) { tasks.withLock { $0.append(task) } }

    /// Has the cluster record this server's start, as soon as it has a controller.
    func record(_ start: ServerStart, by broker: Broker) async throws(Fault) {
        do throws(Fault) {
            // A member on a full disk serves reads until it can record its start.
            try await insist(waitsForRoom: start.incarnation > 1) { () throws(Fault) in
                try await broker.join(start)
            }
        } catch  where error.code == .memberNotFound {
            // The others accept a removed server for a few seconds, and earlier releases for ever.
            throw removal
        }
    }

    private var removal: Fault {
        PeerGate.dismissal(because: PeerValidator.removalRefusal(of: membership.server).reason)
    }

    /// Repeats a change of the cluster until it has a controller that commits it.
    ///
    /// - Parameter waitsForRoom: Whether to repeat it while this server's disk is full, too.
    func insist(
        waitsForRoom: Bool = false, _ change: () async throws(Fault) -> Void
    ) async throws(Fault) {
        var isLogged = false
        while true {
            do throws(Fault) {
                return try await change()
            } catch  where error.isPassing || waitsForRoom && error.code == .diskFull {
                if !isLogged {
                    let message: Logger.Message =
                        error.code == .diskFull
                        ? "a full disk keeps the cluster from recording this start; retrying"
                        : "the cluster has no controller; waiting for more of its servers"
                    logger.warning(message, metadata: ["reason": "\(error.message)"])
                }
                isLogged = true
            }
            do {
                // The change itself has waited for a controller.
                try await Task.sleep(for: .milliseconds(200))
            } catch {
                throw Fault(.cancelled, "the server is stopping")
            }
        }
    }

    // MARK: Ending

    /// Cancels the node's tasks, before the broker closes.
    func cancelTasks() { for task in tasks.withLock({ $0 }) { task.cancel() } }

    /// Closes the connections at once, as the end of the process would.
    func cut() async {
        cancelTasks()
        await network.close()
    }

    /// Closes everything once the broker is closed.
    func close() async {
        await cut()
        gate.setBroker(nil)
        // Fails only if the loops are shut down already.
        try? await loops.shutdownGracefully()
    }
}

extension PeerIdentity {
    /// The identity of a store's server, which has no number before it is admitted.
    fileprivate init(_ store: ServerStore, _ settings: Settings) {
        let membership = store.membership
        self.init(
            cluster: membership?.cluster.rawValue, server: membership?.server ?? 0,
            store: store.id.rawValue, start: Start(membership?.start ?? .admission),
            lineage: membership?.lineage.starts.map { Start($0) } ?? [], name: settings.nodeID,
            release: Release.number)
        clusterName = settings.clusterName
    }
}

extension PeerIdentity.Start {
    fileprivate init(_ start: StartID) {
        self.init(incarnation: start.incarnation, mark: start.mark)
    }
}

extension Fault {
    /// Whether a change of the cluster may succeed later.
    fileprivate var isPassing: Bool {
        switch code {
        case .notLeader, .unreachable, .deadlineExceeded, .overloaded: true
        default: false
        }
    }
}
