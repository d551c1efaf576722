// SPDX-License-Identifier: Apache-2.0

internal import Admin
internal import Encryption
internal import Logging
internal import NIOCore
internal import NIOPosix

/// The event loops and connection limits of a node's ports, and the admin port's listener.
///
/// They exist before the broker: founding, admission and recovery have no time limit, and an
/// orchestrator kills a server that does not answer its probes meanwhile.
struct NodeNetwork: Sendable {
    let loops: MultiThreadedEventLoopGroup
    let connections: ConnectionLimits
    let readiness: NodeReadiness
    let adminConnections: AdminConnections
    /// `nil` if the settings turn the admin port off.
    private let listener: AdminListener?
    private let registryListener: AdminListener?
    private let logger: Logger
    /// `nil` also if the address could not be bound.
    private var admin: AdminServer?

    /// Starts the event loops, and opens the admin port for probes.
    init(_ preparation: NodePreparation, _ settings: Settings, logger: Logger) async {
        let connections = ConnectionLimits(
            perAddressMax: settings.limits.connectionsPerAddress,
            totalMax: Node.connectionsMax(settings.limits, logger: logger))
        let adminConnections = AdminConnections(connections, logger: logger)
        let readiness = NodeReadiness()
        let tls = preparation.tls
        self.connections = connections
        self.adminConnections = adminConnections
        self.readiness = readiness
        self.logger = logger
        loops = MultiThreadedEventLoopGroup(numberOfThreads: ThreadCounts(settings).eventLoops)
        func http(
            _ address: ListenAddress?, named name: String, origin: String = "",
            whileHung: HangGuard.NewConnections
        ) -> AdminListener? {
            address.map { address in
                AdminListener(
                    host: address.host, port: address.port,
                    tls: tls.flatMap { settings.tlsPort($0, for: .admin) },
                    isOwnName: { $0 == name.lowercased() || tls?.isForHost($0) == true },
                    proxyOrigin: origin.isEmpty ? nil : origin.lowercased(),
                    prepare: { try adminConnections.prepare($0, whileHung: whileHung) },
                    obstacles: { readiness.obstacles }, needsRestart: { readiness.needsRestart })
            }
        }
        listener = http(
            preparation.addresses.admin, named: settings.listen.adminAdvertise,
            origin: settings.listen.adminOrigin, whileHung: .accept)
        registryListener = http(
            preparation.addresses.schemas, named: settings.listen.schemasAdvertise,
            whileHung: .close)
        // `NodeAdmin` tries again and reports the error, unless the start fails for a graver one.
        admin = try? await adminServer()
    }

    /// Returns the admin port's server, starting it if needed; `nil` if the port is turned off.
    func adminServer() async throws -> AdminServer? {
        guard admin == nil, let listener else { return admin }
        return try await AdminServer.start(listener, on: loops, logger: logger)
    }

    /// Starts the server of the schema registry's API; `nil` if its port is turned off.
    func registryServer(_ parts: AdminParts) async throws -> AdminServer? {
        guard let registryListener else { return nil }
        return try await AdminServer.startRegistry(
            registryListener, parts, on: loops, logger: logger)
    }

    /// Closes everything after a failed start.
    func close() async {
        await admin?.finish(within: .seconds(1))
        // Nothing runs on the loops, so this cannot fail.
        try? await loops.shutdownGracefully()
    }
}
