// SPDX-License-Identifier: Apache-2.0

internal import Admin
internal import BrokerRuntime
internal import ClusterCore
internal import Encryption
internal import Faults
internal import LogService
internal import Logging
internal import Meters
internal import NIOCore
internal import NIOPosix
internal import Sockets

/// The admin port of a node.
struct NodeAdmin: Sendable {
    let address: ListenAddress
    private let server: AdminServer
    private let services: InnerServices

    /// Listens, unless the settings turn the port off.
    ///
    /// - Returns: `nil` also if the address cannot be had: records are more important.
    static func start(
        on address: ListenAddress?, _ parts: NodeParts, _ services: LogServices,
        _ login: PasswordLogin, loops: MultiThreadedEventLoopGroup, connections: ConnectionLimits
    ) async -> NodeAdmin? {
        guard let address else { return nil }
        let inner = InnerServices(services)
        do {
            let server = try await AdminServer.start(
                adminParts(parts, address, inner.calls, login, connections), on: loops,
                logger: parts.logger)
            return NodeAdmin(
                address: ListenAddress(host: address.host, port: server.port), server: server,
                services: inner)
        } catch {
            await inner.finish()
            let fault = Listener.fault(error, listeningOn: address, flag: "--admin")
            parts.logger.error(
                "there is no admin port",
                metadata: [
                    "error": "\(fault.message)", "err_code": "\(fault.code.text)",
                    "hint": "\(fault.hint ?? fault.code.remedy)",
                ])
            return nil
        }
    }

    private static func adminParts(
        _ parts: NodeParts, _ address: ListenAddress, _ calls: ServiceCalls,
        _ login: PasswordLogin, _ connections: ConnectionLimits
    ) -> AdminParts {
        let (broker, tls, gate, logger) = (parts.broker, parts.tls, parts.gate, parts.logger)
        let advertised = parts.settings.listen.adminAdvertise.lowercased()
        let guarded = GuardedBroker(broker)
        let membership = parts.cluster?.membership
        return AdminParts(
            host: address.host, port: address.port,
            isOwnName: { $0 == advertised || tls?.isForHost($0) == true },
            areMetricsPublic: parts.settings.areMetricsPublic, broker: guarded,
            services: calls, tls: parts.tlsPort(for: .admin),
            prepare: { channel in
                try channel.pipeline.syncOperations.addHandlers(
                    HandshakeFailureLog(
                        remote: channel.remoteAddress, clients: broker.clients, logger: logger),
                    ConnectionCount(
                        connections: connections, clients: broker.clients, logger: logger))
            },
            login: login,
            requiresAuthentication: {
                guarded.clientPorts.contains(where: \.requiresAuthentication)
            },
            areMetricsProtected: parts.settings.requiresAuthentication,
            addMetrics: { page in
                await broker.add(to: &page)
                page.addProcess(since: broker.meters.startTime)
                if let end = tls?.certificateEnd { page.add(.certificateEnd, Double(end)) }
            },
            obstacles: { obstacles(of: broker, gate, membership) })
    }

    private static func obstacles(
        of broker: Broker, _ gate: ClientGate, _ membership: StoreMembership?
    ) -> [AdminParts.Obstacle] {
        var obstacles: [AdminParts.Obstacle] = []
        if !gate.isOpen {
            obstacles.append(.init("starting", "the server waits for the state of its cluster"))
        } else if !broker.reachesCluster {
            obstacles.append(.init("isolated", "the server does not reach most of its cluster"))
        } else if let membership,
            broker.clusterState.server(membership.server)?.start?.id != membership.start
        {
            // Its own connections do not show that the controller reaches it.
            obstacles.append(.init("starting", "the server has not caught up with its cluster"))
        }
        if case .critical(let free) = broker.diskState {
            obstacles.append(
                .init("full", "the disk has \(free) free bytes, and the server takes no records"))
        }
        return obstacles
    }

    /// Takes no more requests.
    func beginStopping() { server.beginStopping() }

    /// Waits until all requests have ended, or cancels them after a limit.
    func finish(within limit: Duration) async {
        await server.finish(within: limit)
        await services.finish()
    }
}

extension MetricPage {
    /// Adds what the process uses of its machine.
    fileprivate mutating func addProcess(since start: Double) {
        let process = ProcessFigures.now
        add(.residentMemory, Double(process.residentBytes))
        add(.processorTime, process.processorSeconds)
        add(.startTime, start)
        add(.openFiles, Double(process.openFiles))
        add(.openFilesMax, Double(process.openFilesMax))
        add(.buildInfo, 1, [Release.number])
    }
}
