// SPDX-License-Identifier: Apache-2.0

internal import Encryption
internal import GRPCNIOTransportHTTP2Posix
internal import NIOCore
internal import NIOPosix

/// Accepts the connections of gRPC clients.
///
///     TLS, if any ──▶ ConnectionGuard ──▶ ControlFrameGuard ──▶ the transport's handlers
///
/// The transport has a listener of its own, but that one keeps its first certificate's authorities,
/// and cannot take certificates that are optional, or plaintext and TLS on one port.
struct GRPCListener: HTTP2ServerTransport.ListenerFactory {
    typealias Configurator = HTTP2ServerTransport.ConnectionConfigurator

    /// Where to listen.
    enum Location: Sendable {
        case address(ListenAddress)
        /// The path of a Unix socket; one that a killed server has left there is replaced.
        case socket(String)
    }

    var location: Location
    /// `nil` for a port without TLS.
    var tls: TLSPort?
    var loops: MultiThreadedEventLoopGroup
    var gate: ClientGate

    var eventLoopGroup: any EventLoopGroup { loops }

    func makeListeningChannel(
        listenerConfigurator: HTTP2ServerTransport.ListenerConfigurator,
        connectionConfigurator: Configurator
    ) async throws -> NIOAsyncChannel<Configurator.ConnectionChannel, Never> {
        let (tls, gate) = (tls, gate)
        let bootstrap = ServerBootstrap(group: loops)
            .serverChannelInitializer { listener in
                gate.guardListener(listener).flatMap {
                    listenerConfigurator.configure(channel: listener)
                }
            }
        let configure = { @Sendable (channel: any Channel) in
            connectionConfigurator.configure(
                channel: channel, tls: tls == nil ? .none : .configured(requireALPN: false)
            ).flatMapThrowing { connection in
                try tls?.secure(channel)
                return connection
            }
        }
        switch location {
        case .address(let address):
            return try await bootstrap.serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .bind(
                    to: .init(ipAddress: address.host, port: address.port),
                    childChannelInitializer: configure)
        case .socket(let path):
            return try await bootstrap.bind(
                unixDomainSocketPath: path, cleanupExistingSocketFile: true,
                childChannelInitializer: configure)
        }
    }
}
