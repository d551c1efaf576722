// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import Encryption
internal import Faults
internal import KafkaService
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import Sockets

/// The Kafka port of a node.
extension Node {
    /// Listens for Kafka clients, if the settings say so.
    static func listenForKafka(
        on address: ListenAddress?, _ parts: NodeParts, loops: MultiThreadedEventLoopGroup,
        connections: ConnectionLimits
    ) async throws(Fault) -> KafkaListener? {
        guard let address else { return nil }
        let (logger, tls, broker) = (parts.logger, parts.tlsPort(for: .kafka), parts.broker)
        do {
            return try await KafkaListener.start(
                host: address.host, port: address.port, broker: broker,
                settings: parts.settings.kafkaService(clusterID: parts.clusterID),
                logger: logger, on: loops, guardListener: parts.gate.guardListener,
                prepare: { channel in
                    try channel.pipeline.syncOperations.addHandler(
                        ConnectionCount(
                            connections: connections, clients: broker.clients, logger: logger))
                    try tls?.secure(channel)
                })
        } catch {
            throw Listener.fault(error, listeningOn: address, flag: "--kafka")
        }
    }

    /// The store's id in the form of a Kafka cluster id: 128 bits as base64 without padding, in the
    /// alphabet for URLs.
    static func clusterID(of storeID: String) -> String {
        Base64.encode(Hexadecimal.bytes(storeID) ?? []).filter { $0 != "=" }
            .replacing("+", with: "-").replacing("/", with: "_")
    }
}

extension Settings {
    /// The settings of the Kafka listener.
    func kafkaService(clusterID: String) -> KafkaSettings {
        var service = KafkaSettings()
        service.clusterID = clusterID
        service.autoCreateTopics = kafka.autoCreateTopics
        service.saslMechanisms = kafka.saslMechanisms
        service.saslSessionMax = kafka.saslSessionMax
        service.requiresAuthentication = requiresAuthentication
        service.advertised = ListenAddress(listen.kafkaAdvertise).map {
            KafkaSettings.Address(host: $0.host, port: Int32($0.port))
        }
        service.requestBytesMax = kafka.requestBytes
        service.fetchBytesMax = kafka.fetchBytes
        service.connectionBytesMax = kafka.connectionBytes
        service.serverBytesMax = kafka.totalBytes
        service.idleMax = limits.connectionIdle.milliseconds
        service.requestTimeMax = limits.handshake.milliseconds
        service.connectionsPerAddressMax = limits.connectionsPerAddress
        service.connectionsMax = limits.connections
        return service
    }
}

/// Counts a connection, and closes it if that exceeds a limit.
///
/// Owned by the connection's event loop.
final class ConnectionCount: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let connections: ConnectionLimits
    private let clients: ClientTable
    private let logger: Logger
    private var counted: ConnectionLimits.Peer?

    init(connections: ConnectionLimits, clients: ClientTable, logger: Logger) {
        self.connections = connections
        self.clients = clients
        self.logger = logger
    }

    func channelActive(context: ChannelHandlerContext) {
        // Later handlers must see the connection open before they see it close.
        context.fireChannelActive()
        let peer = ConnectionLimits.Peer(context.remoteAddress)
        if let refusal = connections.open(peer) {
            logger.warning(
                "a Kafka connection was refused",
                metadata: [
                    "client": "\(context.remoteAddress?.ipAddress ?? "unknown")",
                    "reason": "\(refusal.rawValue)",
                ])
            clients.noteRefusal(
                at: context.remoteAddress?.hostAndZone ?? "unknown", because: refusal.rawValue)
            context.close(promise: nil)
        } else {
            counted = peer
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        if let counted { connections.close(counted) }
        counted = nil
        context.fireChannelInactive()
    }
}
