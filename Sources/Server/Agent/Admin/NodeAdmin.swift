// SPDX-License-Identifier: Apache-2.0

internal import Admin
internal import BrokerRuntime
internal import ClusterCore
internal import Conventions
internal import Encryption
internal import Faults
internal import HostCore
internal import LogService
internal import Logging
internal import Meters

/// The HTTP ports of a node: the admin port and that of the schema registry.
struct NodeAdmin: Sendable {
    private typealias Port = (address: ListenAddress, server: AdminServer)

    private let admin: Port?
    private let registry: Port?
    private let services: InnerServices

    var address: ListenAddress? { admin?.address }
    var schemasAddress: ListenAddress? { registry?.address }
    private var servers: [AdminServer] { [admin, registry].compactMap { $0?.server } }

    /// Serves all paths of the ports; `nil` if the settings turn both off.
    static func start(
        on addresses: Addresses, _ parts: NodeParts, _ services: LogServices,
        _ login: PasswordLogin, network: NodeNetwork
    ) async -> NodeAdmin? {
        guard addresses.admin != nil || addresses.schemas != nil else { return nil }
        let inner = InnerServices(services)
        let served = adminParts(parts, inner.calls, login)
        network.adminConnections.follow(parts.broker)
        let admin = await open("admin", on: addresses.admin, parts.logger, network.adminServer)
        admin?.server.serve(served)
        let registry = await open("schemas", on: addresses.schemas, parts.logger) {
            try await network.registryServer(served)
        }
        return NodeAdmin(admin: admin, registry: registry, services: inner)
    }

    /// - Returns: `nil` also if the address cannot be had: records are more important.
    private static func open(
        _ name: String, on address: ListenAddress?, _ logger: Logger,
        _ start: () async throws -> AdminServer?
    ) async -> Port? {
        guard let address else { return nil }
        do {
            return try await start().map { (ListenAddress(host: address.host, port: $0.port), $0) }
        } catch {
            let fault = Listener.fault(error, listeningOn: address, flag: "--\(name)")
            logger.error(
                "\(name) port disabled: cannot listen",
                metadata: fault.logFields.mapValues { .string($0) })
            return nil
        }
    }

    private static func adminParts(
        _ parts: NodeParts, _ calls: ServiceCalls, _ login: PasswordLogin
    ) -> AdminParts {
        let (broker, tls) = (parts.broker, parts.tls)
        let guarded = GuardedBroker(broker)
        var served = AdminParts(
            areMetricsPublic: parts.settings.areMetricsPublic, broker: guarded, services: calls,
            login: login,
            requiresAuthentication: {
                guarded.clientPorts.contains(where: \.requiresAuthentication)
            },
            areMetricsProtected: parts.settings.requiresAuthentication,
            addMetrics: { page in
                page.addProcess(since: broker.meters.startTime)
                if let end = tls?.certificateEnd { page.add(.certificateEnd, Double(end)) }
                await broker.add(to: &page)
            })
        served.consoleLogin = parts.settings.tokens.makeConsoleLogin()
        served.about = (parts.clusterID, Release.number)
        return served
    }

    /// Takes no more requests.
    func beginStopping() { for server in servers { server.beginStopping() } }

    /// Waits until all requests have ended, or cancels them after a limit.
    func finish(within limit: Duration) async {
        await withDiscardingTaskGroup { group in
            for server in servers { group.addTask { await server.finish(within: limit) } }
        }
        await services.finish()
    }
}

extension MetricPage {
    /// Adds what the process uses of its machine.
    fileprivate mutating func addProcess(since start: Double) {
        let process = ProcessStats.now
        add(.residentMemory, Double(process.residentBytes))
        add(.processorTime, process.processorSeconds)
        add(.startTime, start)
        add(.openFiles, Double(process.openFiles))
        add(.openFilesMax, Double(process.openFilesMax))
        add(.buildInfo, 1, [Release.number])
    }
}
