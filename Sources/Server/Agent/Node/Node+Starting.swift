// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Disk
internal import Encryption
internal import Faults
internal import GRPCCore
internal import GRPCNIOTransportHTTP2Posix
internal import KafkaClient
internal import LogService
internal import Logging
internal import Meters
internal import MirrorCore
internal import MirrorRuntime
internal import NIOCore
internal import NIOPosix
internal import PosixDisk
internal import Telemetry

extension Node {
    /// Opens the broker; a member whose own state is damaged joins its cluster anew first.
    static func open(
        _ preparation: NodePreparation, _ settings: Settings, logger: Logger
    ) async throws(Fault) -> NodeParts {
        do throws(Fault) {
            return try await enterAndOpen(preparation, settings, logger: logger)
        } catch {
            let successor = try await BlockingWork.run {
                [store = preparation.store] () throws(Fault) in
                store.successor(after: error)
            }
            guard let successor else { throw error }
            var next = preparation
            (next.store, next.damage) = (successor, error)
            return try await enterAndOpen(next, settings, logger: logger)
        }
    }

    /// Enters the cluster, if the settings say so, and opens the broker.
    private static func enterAndOpen(
        _ preparation: NodePreparation, _ settings: Settings, logger: Logger
    ) async throws(Fault) -> NodeParts {
        let (addresses, host, store) = (preparation.addresses, preparation.host, preparation.store)
        let servers = ServerRegistry()
        let meters = ServerMeters()
        let gossip = preparation.gossip.map {
            NodeGossip(
                $0, registry: servers, clock: .system, metrics: meters.registry, logger: logger)
        }
        var cluster: NodeCluster?
        var traces: NodeTraces?
        var remote: RemoteStorage.Access?
        let sources = preparation.sources.mapValues { KafkaClient($0) }
        do throws(Fault) {
            if let address = addresses.peers {
                let entrance = ClusterEntrance(
                    store: store, address: address, grpc: addresses.grpc, host: host,
                    keys: preparation.keys, tls: preparation.serverTLS(settings),
                    grpcTLS: preparation.tls.flatMap { settings.tlsPort($0, for: .grpc) },
                    settings: settings, damage: preparation.damage)
                cluster = try await NodeCluster.enter(
                    entrance, gossip: gossip, members: servers, logger: logger)
            }
            let links = cluster?.links
            let id = cluster?.membership.cluster.text ?? store.id.text
            let spans = try NodeTraces(
                settings, headers: preparation.collectorHeaders,
                key: preparation.keys.first ?? Array(id.utf8), logger: logger)
            traces = spans
            var brokerSettings = settings.broker
            brokerSettings.plaintext = addresses.plaintext(settings.tls)
            remote = try RemoteStorage.Access(settings, logger: logger)
            var mirrorSettings = settings.mirrors
            mirrorSettings.ownClusterID = Node.clusterID(of: id)
            let mirrors = MirrorService(mirrorSettings, links: sources, logger: logger)
            let broker = try await BlockingWork.run { [brokerSettings, remote] () throws(Fault) in
                try Broker.open(
                    store, settings: brokerSettings, logger: logger, link: links, gossip: gossip,
                    members: servers, meters: meters, traces: spans.recorder, remote: remote,
                    mirrors: mirrors)
            }
            preparation.tls?.refuseKeys(of: broker)
            return NodeParts(
                settings: settings, addresses: addresses, host: host, tls: preparation.tls,
                broker: broker, traces: spans, servers: servers, gossip: gossip, cluster: cluster,
                localSocket: preparation.localSocket, logger: logger)
        } catch {
            remote?.close()
            for source in sources.values { await source.close() }
            await gossip?.cut()
            await cluster?.close()
            await traces?.finish()
            throw error
        }
    }

    static func createBookTopic(_ name: String, in broker: Broker) async throws(Fault) {
        if broker.topics.contains(where: { $0.name == name }) { return }
        _ = try await broker.createTopic(name, partitionCount: nil, settings: [:])
    }

    /// Listens for clients and the other servers, and publishes the addresses by gossip.
    static func listen(_ parts: NodeParts, on network: NodeNetwork) async throws(Fault) -> Node {
        let (settings, loops, connections) = (parts.settings, network.loops, network.connections)
        let bound = BoundAddress(advertised: settings.listen.grpcAdvertise)
        publishClientPorts(of: settings, to: parts.broker, logger: parts.logger)
        parts.broker.limits.watchConnections { connections.usage }
        connections.follow(parts.broker.memory)
        let login = passwordLogin(of: parts.broker)
        let services = LogServices.make(
            broker: parts.broker, settings: parts.serviceSettings(at: bound, network.readiness),
            servers: parts.servers, gossip: parts.gossip ?? absentGossip(settings),
            security: parts.relaySecurity, login: login)
        let tls = parts.tlsPort(for: .grpc)
        let config = TransportSettings.make(
            settings.limits, connections: connections, callers: services.callers,
            clients: parts.broker.clients, hangState: parts.broker.hangState, tls: tls,
            logger: parts.logger)
        let (server, serving, port) = try await serve(
            services, config: config, on: parts.addresses.grpc, tls: tls, loops: loops,
            gate: parts.gate)
        var addresses = parts.addresses
        addresses.grpc.port = port
        bound.set(addresses.grpc)
        var kafka: KafkaListeners?
        do throws(Fault) {
            // Before Kafka's clients come, who ask for leaders: the other servers know them.
            if let cluster = parts.cluster, let peers = addresses.peers {
                addresses.peers?.port = try await cluster.listen(
                    for: parts.broker, members: parts.servers
                ) { port in
                    ServerTags.announced(
                        ListenAddress(host: peers.host, port: port),
                        settings.listen.peersAdvertise, host: parts.host)
                }
                cluster.followKeys(settings.gossip)
                if let gossip = parts.gossip {
                    cluster.inviteLostServers(to: settings.clusterName, gossip)
                }
            }
            kafka = try await KafkaListeners(parts, loops: loops, connections: connections)
            if let port = kafka?.port { addresses.kafka?.port = port }
            addresses.gossip = try await parts.gossip?.publish(
                ServerTags(addresses, parts).tags(host: parts.host))
        } catch {
            await kafka?.close()
            server.beginGracefulShutdown()
            _ = await serving.result
            throw error
        }
        let local = await LocalServer(services, of: parts, on: loops)
        let admin = await NodeAdmin.start(
            on: addresses, parts, services, login, network: network)
        (addresses.admin, addresses.schemas) = (admin?.address, admin?.schemasAddress)
        LoopWatch.start(on: loops, parts.broker.meters)
        parts.broker.requests.setLogging(settings.log.hasRequests)
        network.readiness.follow(parts)
        log(addresses, parts)
        return Node(
            parts,
            Listeners(
                addresses: addresses, server: server, serving: serving, local: local,
                kafka: kafka, admin: admin, drain: services.drain, network: network))
    }

    /// The connections that the settings allow, or fewer if the process has no descriptors for them.
    static func connectionsMax(_ limits: LimitSettings, logger: Logger) -> Int {
        let shares = DescriptorShares.current
        guard shares.connections < limits.connections else { return limits.connections }
        // The default suits machines with a higher limit, so only a chosen value deserves a notice.
        let isChosen = limits.connections != LimitSettings().connections
        logger.log(
            level: isChosen ? .notice : .info,
            "the open file limit allows fewer connections than limits.connection.total",
            metadata: [
                "connections": .stringConvertible(shares.connections),
                "open_files": .stringConvertible(shares.total),
            ])
        return shares.connections
    }

    private static func log(_ addresses: Addresses, _ parts: NodeParts) {
        var metadata: Logger.Metadata = [
            "address": "\(addresses.grpc)",
            "kafka": "\(addresses.kafka?.description ?? "none")",
            "admin": "\(addresses.admin?.description ?? "none")",
            "gossip": "\(addresses.gossip?.description ?? "none")",
            "data_dir": "\(parts.settings.dataDirectory)", "store": "\(parts.broker.storeID)",
            "topics": .stringConvertible(parts.broker.topics.count),
        ]
        let tls = parts.settings.tls
        let (grpc, kafka) = (tls.mode(of: .grpc), tls.mode(of: .kafka))
        metadata["tls"] = grpc == kafka ? "\(grpc)" : "grpc \(grpc), kafka \(kafka)"
        if let schemas = addresses.schemas { metadata["schemas"] = "\(schemas)" }
        if let peers = addresses.peers {
            metadata["peers"] = "\(peers)"
            metadata["server"] = .stringConvertible(parts.broker.serverNumber)
        }
        parts.logger.info("listening", metadata: metadata)
        let open = addresses.open(tls)
        if !open.isEmpty {
            parts.logger.warning(
                "clients on other machines may connect without TLS",
                metadata: ["addresses": .array(open.map { "\($0)" })])
        }
    }

    /// Serves gRPC clients; a port 0 is replaced by a free one.
    static func serve(
        _ services: LogServices, config: Transport.Config, on address: ListenAddress,
        tls: TLSPort?, loops: MultiThreadedEventLoopGroup, gate: ClientGate
    ) async throws(Fault) -> (server: Server, serving: Task<Void, any Error>, port: Int) {
        let listener = GRPCListener(
            location: .address(address), tls: tls, loops: loops, gate: gate)
        let server = Server(
            transport: Transport(listenerFactory: listener, config: config),
            services: services.services, interceptors: services.interceptors)
        // Unstructured: clients are served from here on, before `run` is called.
        let serving = Task { try await server.serve() }
        guard let port = await boundPort(of: server) else {
            throw Listener.fault(await serving.result.failure, listeningOn: address)
        }
        return (server, serving, port)
    }

    /// The bound port; `nil` if the server ended before, and then has the error.
    private static func boundPort(of server: Server) async -> Int? {
        guard let address = await server.transport.listeningAddress else { return nil }
        return address.ipv4?.port ?? address.ipv6?.port
    }
}
