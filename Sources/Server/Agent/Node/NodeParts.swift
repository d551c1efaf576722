// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Disk
internal import Encryption
internal import Faults
internal import Issuers
internal import KafkaClient
internal import LogService
internal import Logging
internal import PosixDisk
internal import Telemetry

/// The checked settings of a node and its locked data directory.
struct NodePreparation: Sendable {
    var addresses: Addresses
    /// `nil` where gossip is turned off.
    var gossip: GossipPlan?
    /// The keys of the connections between servers.
    var keys: [[UInt8]] = []
    /// `nil` for ports without TLS.
    var tls: TLSContexts?
    var store: ServerStore
    /// The error of the store that ``store`` is to replace; `nil` for an ordinary start.
    var damage: Fault?
    /// The headers for the collector of spans.
    var collectorHeaders: CollectorHeaders
    /// The sources of mirrors, by name.
    var sources: [String: SourceAccess]
    /// `nil` for a server without it.
    var localSocket: LocalSocket?

    /// Looks names up, reads key files and locks the data directory, which blocks.
    init(_ settings: Settings, on fileSystem: any FileSystem, logger: Logger) throws(Fault) {
        let inputs = NodeInputs(settings, logger: logger)
        if let fault = inputs.faults.first { throw fault }
        addresses = try inputs.addresses.get()
        gossip = try inputs.gossip.get()
        keys = try inputs.keys.get()
        tls = try inputs.tls.get()
        collectorHeaders = try inputs.collectorHeaders.get()
        sources = try inputs.sources.get()
        // Simulated disks are not in the machine's file system, and a probe would shift their faults.
        let isSimulated = !(fileSystem is PosixFileSystem)
        store = try ServerStore(
            settings.dataDirectory, on: isSimulated ? fileSystem : WatchedFileSystem(fileSystem))
        if store.membership != nil { try NodeInputs.checkMember(settings) }
        if !isSimulated {
            let socket = LocalSocket(in: settings.dataDirectory)
            localSocket = socket.prepare(logger: logger) ? socket : nil
        }
    }

    /// TLS with the other servers of the cluster; `nil` without TLS.
    func serverTLS(_ settings: Settings) -> ServerTLS? { tls.flatMap(settings.tls.servers) }

    /// The address that others reach this machine at.
    var host: String { gossip?.host ?? "127.0.0.1" }
}

/// The parts that a node has before it listens.
struct NodeParts: Sendable {
    var settings: Settings
    /// The addresses to listen on.
    var addresses: Addresses
    /// The address that others reach this machine at.
    var host: String
    /// `nil` for ports without TLS.
    var tls: TLSContexts?
    var broker: Broker
    var traces: NodeTraces
    /// `nil` where the cluster's access rules decide.
    var casbin: CasbinFiles?
    /// `nil` where no tokens are accepted.
    var issuers: TrustedIssuers?
    let gate = ClientGate()
    /// The members that gossip shows.
    var servers: ServerRegistry
    var gossip: NodeGossip?
    /// `nil` for a server that works alone.
    var cluster: NodeCluster?
    /// `nil` for a server without it.
    var localSocket: LocalSocket?
    var logger: Logger
    /// The output of the log; `nil` if its level is somebody else's.
    var output: LogOutput?

    /// The id of the cluster, as Kafka's clients see it.
    var clusterID: String {
        Node.clusterID(of: cluster?.membership.cluster.text ?? broker.storeID)
    }

    /// TLS of a port, if it has any.
    func tlsPort(for name: TLSProtocol) -> TLSPort? {
        tls.flatMap { settings.tlsPort($0, for: name) }
    }

    /// TLS of the calls that are passed on to other servers.
    var relaySecurity: RelaySecurity? {
        guard let tls = tls.flatMap({ settings.tls.servers($0) }), let links = cluster?.links else {
            return nil
        }
        return RelaySecurity(tls) { links.isEncrypted($0) }
    }

    /// The settings of the gRPC services.
    func serviceSettings(at address: BoundAddress, _ readiness: NodeReadiness) -> LogServiceSettings
    {
        var service = LogServiceSettings()
        service.bookTopic = settings.bookTopic
        service.requiresAuthentication = settings.requiresAuthentication
        service.advertisedAddress = { address.text }
        service.obstacles = { readiness.obstacles.map(\.rawValue) }
        if let output {
            service.setLogLevel = { name in
                guard let level = Logger.Level(settingText: name) else { return false }
                output.setLevel(level)
                return true
            }
        }
        return service
    }

    /// Closes everything after a failed start.
    func close() async {
        await issuers?.close()
        await gossip?.cut()
        await broker.close()
        await cluster?.close()
        await traces.finish()
    }
}
