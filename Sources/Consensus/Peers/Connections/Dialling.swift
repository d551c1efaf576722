// SPDX-License-Identifier: Apache-2.0

internal import Encryption
internal import NIOCore
internal import NIOPosix

extension NetworkContext {
    /// The bytes of encoded frames above which a connection takes no more, and below which it does.
    static var waterMark: ChannelOptions.Types.WriteBufferWaterMark {
        .init(low: 256 << 10, high: 1 << 20)
    }

    /// Opens a TCP connection, on which ``shake(_:on:address:then:)`` begins the handshake.
    func connect(host: String, port: Int, on loop: any EventLoop) -> EventLoopFuture<any Channel> {
        ClientBootstrap(group: loop)
            .connectTimeout(TimeAmount(settings.connectMax))
            .channelOption(.tcpOption(.tcp_nodelay), value: 1)
            .channelOption(.writeBufferWaterMark, value: Self.waterMark)
            .channelInitializer { [channels] channel in
                channels.add(channel, isAccepted: false)
                return channel.eventLoop.makeSucceededVoidFuture()
            }
            .connect(host: host, port: port)
    }

    /// Begins the handshake on an open connection, and passes later frames to a handler.
    ///
    /// The handlers are added after connecting, since a name may have several addresses that are
    /// tried at the same time.
    ///
    /// - Parameters:
    ///   - address: The other server in log lines.
    ///   - isPlain: Whether to do without TLS.
    func shake(
        _ handshake: Handshake, on channel: any Channel, address: String, isPlain: Bool,
        then handler: any ChannelInboundHandler
    ) throws {
        // A closed channel would accept the handlers and never tell them.
        guard channel.isActive else {
            throw ConnectionFlaw("the peer closed the connection immediately")
        }
        let certificate = isPlain ? nil : try tls?.dial(channel)
        let frames = FrameHandler(
            handshake, isDialler: true, address: address, certificate: certificate, network: self)
        try channel.pipeline.syncOperations.addHandlers([frames, handler])
    }
}

extension Error {
    /// The cause of a failed attempt to connect, in one line.
    var connectionFailure: String {
        guard let error = self as? NIOConnectionError else { return "\(self)" }
        let cause = error.connectionErrors.last?.error ?? error.dnsAError ?? error.dnsAAAAError
        return cause.map { "\($0)" } ?? "cannot resolve \(error.host)"
    }
}
