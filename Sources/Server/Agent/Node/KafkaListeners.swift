// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Encryption
internal import Faults
internal import KafkaService
internal import Logging
internal import NIOCore
internal import NIOPosix

/// The default and the named Kafka listeners of a node, which share its memory and connection limits.
struct KafkaListeners: Sendable {
    /// The bound port of the default listener; `nil` if that is turned off.
    var port: Int? { unnamed?.port }
    /// The addresses of the named listeners, for the cluster to record.
    private(set) var announced: [NamedListener] = []

    private var unnamed: KafkaListener?
    private var named: [String: KafkaListener] = [:]

    private var all: [KafkaListener] { Array(named.values) + (unnamed.map { [$0] } ?? []) }

    /// Opens all listeners, or none.
    init(
        _ parts: NodeParts, loops: MultiThreadedEventLoopGroup, connections: ConnectionLimits
    ) async throws(Fault) {
        do throws(Fault) {
            if let address = parts.addresses.kafka {
                unnamed = try await listen(on: address, named: nil, parts, loops, connections)
            }
            for var port in parts.addresses.namedKafka {
                let listener = try await listen(
                    on: port.address, named: port, parts, loops, connections)
                named[port.name] = listener
                port.address.port = listener.port
                announce(port, parts)
            }
        } catch {
            await close()
            throw error
        }
    }

    /// Applies new settings to future connections.
    func apply(_ settings: Settings, clusterID: String) {
        unnamed?.apply(settings.kafkaService(clusterID: clusterID))
        for port in settings.namedKafkaPorts {
            named[port.name]?.apply(settings.kafkaService(clusterID: clusterID, named: port))
        }
    }

    /// Accepts no more connections or requests; requests under way are answered.
    func drain() { for listener in all { listener.drain() } }

    /// Drains, and closes the remaining connections after a second.
    func close() async {
        await withDiscardingTaskGroup { group in
            for listener in all { group.addTask { await listener.close() } }
        }
    }

    private func listen(
        on address: ListenAddress, named port: NamedKafkaPort?, _ parts: NodeParts,
        _ loops: MultiThreadedEventLoopGroup, _ connections: ConnectionLimits
    ) async throws(Fault) -> KafkaListener {
        let (logger, tls, broker) = (parts.logger, Self.tls(of: port, parts), parts.broker)
        do {
            return try await KafkaListener.start(
                host: address.host, port: address.port, broker: broker,
                settings: parts.settings.kafkaService(clusterID: parts.clusterID, named: port),
                logger: logger, sharingWith: all.first, on: loops,
                guardListener: parts.gate.guardListener,
                prepare: { channel in
                    try channel.pipeline.syncOperations.addHandlers(
                        ConnectionCount(
                            connections: connections, clients: broker.clients, logger: logger),
                        HangGuard(broker.hangState, newConnections: .close))
                    try tls?.secure(channel)
                })
        } catch {
            throw Listener.fault(
                error, listeningOn: address, flag: port?.key("address") ?? "--kafka")
        }
    }

    private static func tls(of port: NamedKafkaPort?, _ parts: NodeParts) -> TLSPort? {
        guard let port else { return parts.tlsPort(for: .kafka) }
        guard port.tlsMode != .off else { return nil }
        guard let contexts = parts.tls else {
            preconditionFailure("the listener \(port.name) has TLS, so its files were read")
        }
        return TLSPort(
            contexts, for: .kafka, takesPlaintext: port.tlsMode == .optional, asking: port.clients)
    }

    private mutating func announce(_ port: NamedKafkaPort, _ parts: NodeParts) {
        let address = ServerTags.announced(port.address, port.advertise, host: parts.host)
        if let address { announced.append(NamedListener(name: port.name, address: address)) }
        parts.logger.info(
            "opened a named Kafka listener",
            metadata: [
                "name": "\(port.name)", "address": "\(port.address)",
                "advertised": "\(address ?? "none")", "tls": "\(port.tlsMode)",
            ])
    }
}
