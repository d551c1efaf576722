// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import KafkaService
internal import Logging
internal import NIOCore
internal import Sockets

extension Node {
    /// The store's id in the form of a Kafka cluster id: 128 bits as base64 without padding, in the
    /// alphabet for URLs.
    static func clusterID(of storeID: String) -> String {
        Base64.encode(Hexadecimal.bytes(storeID) ?? []).filter { $0 != "=" }
            .replacing("+", with: "-").replacing("/", with: "_")
    }
}

extension Settings {
    /// The settings of a named Kafka listener, or of the default one.
    func kafkaService(clusterID: String, named port: NamedKafkaPort? = nil) -> KafkaSettings {
        var service = KafkaSettings()
        service.clusterID = clusterID
        service.rack = rack
        service.autoCreateTopics = kafka.autoCreateTopics
        service.saslMechanisms = port?.saslMechanisms ?? kafka.saslMechanisms
        service.listenerName = port?.name
        service.saslSessionMax = kafka.saslSessionMax
        service.requiresAuthentication = requiresAuthentication
        service.advertised = ListenAddress(port?.advertise ?? listen.kafkaAdvertise).map {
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
                "Kafka connection rejected",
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
