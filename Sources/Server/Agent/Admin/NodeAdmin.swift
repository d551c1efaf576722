// SPDX-License-Identifier: Apache-2.0

internal import Admin
internal import BrokerRuntime
internal import ClusterCore
internal import Encryption
internal import Faults
internal import LogService
internal import Logging
internal import Meters

/// The admin port of a node.
struct NodeAdmin: Sendable {
    let address: ListenAddress
    private let server: AdminServer
    private let services: InnerServices

    /// Serves all paths of the port, unless the settings turn it off.
    ///
    /// - Returns: `nil` also if the address cannot be had: records are more important.
    static func start(
        on address: ListenAddress?, _ parts: NodeParts, _ services: LogServices,
        _ login: PasswordLogin, network: NodeNetwork
    ) async -> NodeAdmin? {
        guard let address else { return nil }
        do {
            guard let server = try await network.adminServer() else { return nil }
            let inner = InnerServices(services)
            network.adminConnections.follow(parts.broker)
            server.serve(adminParts(parts, inner.calls, login))
            return NodeAdmin(
                address: ListenAddress(host: address.host, port: server.port), server: server,
                services: inner)
        } catch {
            let fault = Listener.fault(error, listeningOn: address, flag: "--admin")
            parts.logger.error(
                "admin port disabled: cannot listen",
                metadata: [
                    "error": "\(fault.message)", "err_code": "\(fault.code.text)",
                    "hint": "\(fault.hint ?? fault.code.remedy)",
                ])
            return nil
        }
    }

    private static func adminParts(
        _ parts: NodeParts, _ calls: ServiceCalls, _ login: PasswordLogin
    ) -> AdminParts {
        let (broker, tls) = (parts.broker, parts.tls)
        let guarded = GuardedBroker(broker)
        return AdminParts(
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
