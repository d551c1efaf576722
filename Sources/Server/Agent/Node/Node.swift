// SPDX-License-Identifier: Apache-2.0

public import BrokerRuntime
public import Disk
internal import Encryption
public import Faults
internal import GRPCCore
internal import GRPCNIOTransportHTTP2Posix
internal import Issuers
internal import LogService
public import Logging
internal import NIOCore
internal import NIOPosix
public import ServiceLifecycle
internal import Synchronization
public import Telemetry

/// One node: its broker, the gRPC server and the Kafka listener in front of it, and its gossip.
///
///     start: answer probes ──▶ open the broker ──▶ create the book's topic ──▶ listen ──▶ gossip
///     stop:  streams end ──▶ no new calls ──▶ calls finish, or are cut ──▶ the broker closes
///            leave the others ────────────────────────────────────┘
///
/// Any thread may call.
public final class Node: Service, Sendable {
    typealias Transport = HTTP2ServerTransport.Custom<GRPCListener>
    typealias Server = GRPCServer<Transport>

    /// The server's name, from `node.id`.
    public let name: String
    /// The address that gRPC listens on, with the bound port.
    public let grpcAddress: ListenAddress
    /// The address for Kafka clients, with the bound port; `nil` if they are not served.
    public let kafkaAddress: ListenAddress?
    /// The address of the admin port, with the bound port; `nil` if there is none.
    public var adminAddress: ListenAddress? { admin?.address }
    /// The same for the API of the schema registry.
    package var schemasAddress: ListenAddress? { admin?.schemasAddress }
    /// The address of gossip, with the bound port; `nil` if gossip is off.
    public let gossipAddress: ListenAddress?
    /// The address for the other servers of the cluster, with the bound port; `nil` for a server
    /// that works alone.
    public let peersAddress: ListenAddress?
    /// The node's topics and their partitions.
    public let broker: Broker
    private let traces: NodeTraces
    /// The members of the cluster.
    public let servers: ServerRegistry

    /// `nil` once the server has ended: it must be released before its event loops.
    private let server: Mutex<Server?>
    private let serving: Task<Void, any Error>
    /// The server on the socket in the data directory; `nil` without one, and once it has ended.
    private let local: Mutex<LocalServer?>
    let kafka: KafkaListeners?
    private let admin: NodeAdmin?
    private let readiness: NodeReadiness
    let gossip: NodeGossip?
    let cluster: NodeCluster?
    /// The id of the cluster, as Kafka's clients see it.
    private let clusterID: String
    private let drain: ServiceDrain
    private let loops: MultiThreadedEventLoopGroup
    private let connections: ConnectionLimits
    /// `nil` for ports without TLS.
    private let tls: TLSContexts?
    /// `nil` where the cluster's access rules decide.
    private let casbin: CasbinFiles?
    private let issuers: TrustedIssuers?
    private let graceSetting: Mutex<Duration>
    /// `shutdown.wait`.
    let stopWait: Duration
    let logger: Logger
    private let isStopping = Mutex(false)
    /// Gives the node's partitions to other servers, and then ends the listeners.
    private let departure = Mutex<Task<Void, Never>?>(nil)
    /// The error for which the node has stopped by itself.
    private let failure = Mutex<Fault?>(nil)

    /// Opens the data directory, creates the book's topic if it is missing, and listens.
    ///
    /// Records can be produced and consumed once this returns; the node must then be ``run()``. A
    /// new server of a cluster waits until it is admitted. One that comes back to a cluster of
    /// several may have to wait for the others afterwards.
    ///
    /// - Parameters:
    ///   - settings: The settings, from ``SettingsLoader`` or made by a test.
    ///   - fileSystem: The file system of the data directory.
    ///   - logger: Receives the node's log.
    ///   - output: The output of that log, so that its level can be changed; `nil` to leave it alone.
    /// - Throws: ``Faults/ErrorCode/addressInUse``, ``Faults/ErrorCode/plaintextRefused``,
    ///   ``Faults/ErrorCode/invalidValue`` for other errors of addresses or keys, and the errors of
    ///   ``BrokerRuntime/Broker/open(dataDirectory:fileSystem:settings:logger:clock:)``.
    public static func start(
        settings: Settings, fileSystem: any FileSystem, logger: Logger, output: LogOutput? = nil
    ) async throws(Fault) -> Node {
        try await start(
            settings: settings, fileSystem: fileSystem, logger: logger, output: output,
            beforeListening: {})
    }

    /// Starts a node, and calls back before the first client can connect.
    static func start(
        settings: Settings, fileSystem: any FileSystem, logger: Logger, output: LogOutput?,
        beforeListening: () -> Void
    ) async throws(Fault) -> Node {
        let preparation = try await BlockingWork.run { () throws(Fault) in
            try NodePreparation(settings, on: fileSystem, logger: logger)
        }
        let network = await NodeNetwork(preparation, settings, logger: logger)
        var parts: NodeParts
        do throws(Fault) {
            try await AdvertisedName.waitUntilResolved(settings.gossip, logger: logger)
            parts = try await open(preparation, settings, logger: logger)
        } catch {
            await network.close()
            throw error
        }
        parts.output = output
        parts.issuers = trustIssuers(of: settings, at: parts.broker, logger: logger)
        let node: Node
        do throws(Fault) {
            if !settings.casbin.policy.isEmpty {
                let broker = parts.broker
                parts.casbin = try await BlockingWork.run { () throws(Fault) in
                    try CasbinFiles(
                        settings.casbin, topic: settings.bookTopic, for: broker, logger: logger)
                }
            }
            if parts.cluster == nil {
                try await parts.broker.prepareAccess()
                try await createBookTopic(settings.bookTopic, in: parts.broker)
            }
            beforeListening()
            node = try await listen(parts, on: network)
        } catch {
            await network.close()
            await parts.close()
            throw error
        }
        try await node.joinCluster(parts)
        return node
    }

    /// Serves until the task's graceful shutdown or cancellation, then closes everything.
    ///
    /// A node that is shut down leaves its cluster. A cancelled node ends without notice, and the
    /// others see it as failed.
    ///
    /// - Throws: A ``Faults/Fault`` if the server ended by itself.
    public func run() async throws {
        let result = await withTaskCancellationHandler {
            await withGracefulShutdownHandler {
                await serving.result
            } onGracefulShutdown: {
                self.stopWhenDispensable()
            }
        } onCancel: {
            stop(leaves: false)
            cancelCalls()
            // Unstructured: this cannot wait, and the other servers must notice at once.
            Task { await cluster?.cut() }
        }
        // From here on `stop` does nothing, and so does not use the event loops.
        let wasAsked = isStopping.withLock { isStopping in
            defer { isStopping = true }
            return isStopping
        }
        await departure.withLock { $0 }?.value
        drain.begin()
        if !wasAsked { cancelCalls() }
        await local.withLock { $0 }?.finish()
        await issuers?.close()
        await kafka?.close()
        await admin?.finish(within: grace / 5)
        if !wasAsked { gossip?.beginLeaving(within: leavingTime) }
        if Task.isCancelled { await gossip?.cut() } else { await gossip?.finish() }
        cluster?.cancelTasks()
        await broker.close()
        await cluster?.close()
        server.withLock { $0 = nil }
        local.withLock { $0 = nil }
        await traces.finish()
        // Fails only if the loops are shut down already.
        try? await loops.shutdownGracefully()
        logger.info("stopped")
        if let fault = failure.withLock({ $0 }) { throw fault }
        if !wasAsked {
            throw Listener.fault(result.failure, listeningOn: grpcAddress)
        }
    }

    /// Stops gracefully, without `shutdown.wait`; ``run()`` returns when all is closed.
    ///
    /// Streams end at once. Other calls may finish; after four fifths of `shutdown.grace` the rest
    /// are cancelled, and the remaining time is for the broker. Meanwhile the node leaves its
    /// cluster.
    public func stop() { stop(leaves: true) }

    /// Stops because of an error, which ``run()`` throws.
    func fail(_ fault: Fault) {
        guard !isAskedToStop else { return }
        logger.critical("the server is shutting down", metadata: ["error": "\(fault)"])
        failure.withLock { $0 = fault }
        if fault.message == PeerValidator.removalRefusal(of: broker.serverNumber).reason {
            readiness.noteRemoval()
        }
        stop()
    }

    private func cancelCalls() {
        serving.cancel()
        local.withLock { $0?.serving.cancel() }
    }

    private func stop(leaves: Bool) {
        // The servers must be released before the loops, so these may not have them.
        let tasks = [serving] + (local.withLock { $0.map { [$0.serving] } } ?? [])
        let isFirst = isStopping.withLock { isStopping in
            guard !isStopping else { return false }
            isStopping = true
            // Schedule this first: once the loops have ended, they accept no tasks.
            loops.next().scheduleTask(in: TimeAmount(grace * 4 / 5)) {
                for task in tasks { task.cancel() }
            }
            return true
        }
        guard isFirst else { return }
        broker.noteStopRequest()
        logger.info("stopping", metadata: ["connections": .stringConvertible(connections.count)])
        if leaves { gossip?.beginLeaving(within: leavingTime) }
        guard leaves, broker.servers.count > 1 else { return endServing() }
        // Unstructured: the caller is a signal's handler, which cannot wait. `run` awaits it.
        let departure = Task {
            await broker.handOver(within: min(grace / 5, Self.departureMax))
            // Clients connect to the new leaders meanwhile. Nothing cancels the task.
            try? await Task.sleep(for: min(grace / 10, Self.partingMax))
            endServing()
        }
        self.departure.withLock { $0 = departure }
    }

    /// The time limit for giving partitions to other servers.
    private static let departureMax = Duration.seconds(2)
    /// The time in which clients connect to the new leaders, before their connections here close.
    ///
    /// If a consumer has no other connection at that moment, librdkafka 2.16 may never read on: it
    /// forgets that it was about to check its position.
    private static let partingMax = Duration.seconds(1)

    private func endServing() {
        drain.begin()
        kafka?.drain()
        admin?.beginStopping()
        server.withLock { $0?.beginGracefulShutdown() }
        local.withLock { $0?.server.beginGracefulShutdown() }
    }

    /// Applies the settings that may change while the node runs, and reads the files of TLS and Casbin.
    ///
    /// Blocks.
    func apply(_ settings: Settings) {
        graceSetting.withLock { $0 = settings.shutdownGrace }
        broker.settings.sharedSettings.values = settings.shared
        broker.setCopyRate(settings.copyBytesPerSecond)
        broker.requests.setLogging(settings.log.hasRequests)
        connections.setMaxima(
            perAddress: settings.limits.connectionsPerAddress,
            total: Self.connectionsMax(settings.limits, logger: logger))
        Self.publishClientPorts(of: settings, to: broker, logger: logger)
        kafka?.apply(settings, clusterID: clusterID)
        tls?.refresh()
        casbin?.refresh()
    }

    /// How long a stop may take.
    var grace: Duration { graceSetting.withLock { $0 } }

    /// How long it may take to leave the cluster, which ends before calls are cancelled.
    private var leavingTime: Duration { grace * 3 / 5 }

    /// Whether the node is stopping or has stopped.
    var isAskedToStop: Bool { isStopping.withLock { $0 } }

    /// Whether clients connect with TLS.
    public var hasTLS: Bool { tls != nil }

    /// The number of open connections.
    var connectionCount: Int { connections.count }

    /// The listeners of a node, which serve already.
    struct Listeners {
        var addresses: Addresses
        var server: Server
        var serving: Task<Void, any Error>
        var local: LocalServer?
        var kafka: KafkaListeners?
        var admin: NodeAdmin?
        var drain: ServiceDrain
        var network: NodeNetwork
    }

    init(_ parts: NodeParts, _ listeners: Listeners) {
        grpcAddress = listeners.addresses.grpc
        kafkaAddress = listeners.addresses.kafka
        gossipAddress = listeners.addresses.gossip
        peersAddress = listeners.addresses.peers
        gossip = parts.gossip
        cluster = parts.cluster
        clusterID = parts.clusterID
        servers = parts.servers
        broker = parts.broker
        name = parts.settings.nodeID
        traces = parts.traces
        kafka = listeners.kafka
        admin = listeners.admin
        server = Mutex(listeners.server)
        serving = listeners.serving
        local = Mutex(listeners.local)
        drain = listeners.drain
        loops = listeners.network.loops
        connections = listeners.network.connections
        readiness = listeners.network.readiness
        tls = parts.tls
        casbin = parts.casbin
        issuers = parts.issuers
        stopWait = parts.settings.shutdownWait
        graceSetting = Mutex(parts.settings.shutdownGrace)
        logger = parts.logger
    }
}

extension Result {
    /// The error, if there is one.
    var failure: Failure? {
        if case .failure(let error) = self { error } else { nil }
    }
}
