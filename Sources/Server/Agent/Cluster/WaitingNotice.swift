// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Encryption
internal import Faults
internal import GRPCCore
internal import GRPCNIOTransportHTTP2Posix
internal import LogService
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Synchronization

/// Says what a new server waits for: in its log, and to clients that ask for its health or the
/// cluster's status.
actor WaitingNotice {
    private let reason = Mutex("its cluster")
    private let settings: Settings
    /// The address that gRPC listens on once the server has its cluster.
    private let address: ListenAddress
    private let tls: TLSPort?
    private let logger: Logger
    private var services: LogServices?
    private var listener: (server: Node.Server, serving: Task<Void, any Error>, port: Int)?
    private var loops: MultiThreadedEventLoopGroup?
    private let start = ContinuousClock.now

    /// The time after which the notice is served: most servers are admitted before.
    private static let silenceMax = Duration.seconds(2)

    init(
        _ settings: Settings, on address: ListenAddress, tls: TLSPort?, logger: Logger
    ) {
        self.tls = tls
        self.settings = settings
        self.address = address
        self.logger = logger
    }

    func set(_ text: String) {
        let isNew = reason.withLock { reason in
            defer { reason = text }
            return reason != text
        }
        if isNew { logger.notice("this server is waiting", metadata: ["for": "\(text)"]) }
    }

    /// The condition that the server waits for.
    nonisolated var text: String { reason.withLock { $0 } }

    private nonisolated var problem: ClusterProblem {
        ClusterProblem(
            .notAdmitted,
            "server \(settings.nodeID) is waiting for \(text)",
            remedy: "Start the missing servers, or correct the settings; startup then continues.")
    }

    /// Begins to answer clients if the wait takes long.
    ///
    /// - Throws: ``Faults/ErrorCode/addressInUse``, ``Faults/ErrorCode/invalidValue``.
    func listen() async throws(Fault) {
        guard loops == nil, start.duration(to: .now) >= Self.silenceMax else { return }
        let services = LogServices.waiting { [weak self] in
            self?.problem ?? ClusterProblem(.notAdmitted, "the server is starting", remedy: "Wait.")
        }
        let loops = MultiThreadedEventLoopGroup(numberOfThreads: 1)
        let connections = ConnectionLimits(
            perAddressMax: settings.limits.connectionsPerAddress,
            totalMax: Node.connectionsMax(settings.limits, logger: logger))
        self.loops = loops
        self.services = services
        listener = try await Node.serve(
            services,
            config: TransportSettings.make(
                settings.limits, connections: connections, callers: services.callers,
                clients: ClientTable(), tls: tls, logger: logger),
            on: address, tls: tls, loops: loops, gate: ClientGate(isOpen: true))
    }

    /// Frees the address for the server itself.
    func end() async {
        services?.drain.begin()
        if let listener {
            listener.server.beginGracefulShutdown()
            // Without the server, which must be released before its loops are shut down.
            let limit = Task { [serving = listener.serving] in
                // Cancelled once all connections are closed.
                if (try? await Task.sleep(for: .seconds(1))) != nil { serving.cancel() }
            }
            _ = await listener.serving.result
            limit.cancel()
        }
        listener = nil
        services = nil
        // Nothing runs on the loops, so this cannot fail.
        try? await loops?.shutdownGracefully()
        loops = nil
    }
}
