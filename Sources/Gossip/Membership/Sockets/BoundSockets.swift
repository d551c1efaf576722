// SPDX-License-Identifier: Apache-2.0

internal import Glibc
internal import Logging
internal import NIOCore
internal import NIOPosix
internal import SerfWire
internal import Sockets

/// A node's UDP and TCP sockets on one port, bound but not read yet.
struct BoundSockets {
    /// The TCP listener; accepts no streams until `autoRead` is set.
    var listener: any Channel
    /// The UDP socket's descriptor.
    var packets: CInt
    var address: SocketAddress
    var endpoint: Endpoint
    /// The network interface of a link-local address, through which its neighbours are reached.
    var zone: UInt32 { address.zone }

    /// The maximum number of free TCP ports to try until one is also free for UDP.
    private static let attemptsMax = 32
    private static let backlog: CInt = 128

    /// Binds both sockets.
    ///
    /// - Parameters:
    ///   - host: An address, not a name.
    ///   - port: The port; 0 for any free one.
    ///   - initializer: Called on the event loop with each accepted stream.
    static func bind(
        host: String, port: UInt16, on loop: any EventLoop, logger: Logger,
        initializer: @escaping @Sendable (any Channel) -> EventLoopFuture<Void>
    ) async throws(MembershipError) -> BoundSockets {
        guard let wanted = try? SocketAddress(ipAddress: host, port: Int(port)),
            let ip = Endpoint(wanted)?.address
        else {
            throw MembershipError(
                .invalidSettings,
                "invalid bind address '\(host)': expected an IP address, not a host name"
            )
        }
        var attempt = 1
        while true {
            let listener = try await listen(
                Endpoint.socketAddress(ip, port: port).inZone(wanted.zone), on: loop,
                logger: logger,
                initializer: initializer)
            do throws(MembershipError) {
                guard let address = listener.localAddress, let endpoint = Endpoint(address) else {
                    throw MembershipError(
                        .bindFailed, "cannot determine the bound address of \(host)")
                }
                // Pass the original address: an unspecified IPv6 address must stay one.
                let packets = try PacketSocket.bind(
                    to: Endpoint.socketAddress(ip, port: endpoint.port).inZone(wanted.zone))
                return BoundSockets(
                    listener: listener, packets: packets, address: address,
                    endpoint: Endpoint(address: ip, port: endpoint.port))
            } catch {
                // Closing fails only if the listener is already closed.
                try? await listener.close().get()
                guard port == 0, attempt < attemptsMax else { throw error }
                attempt += 1
            }
        }
    }

    /// Closes both sockets before they are read.
    func close() async {
        // Closing fails only if the listener is already closed.
        try? await listener.close().get()
        Glibc.close(packets)
    }

    private static func listen(
        _ address: SocketAddress, on loop: any EventLoop, logger: Logger,
        initializer: @escaping @Sendable (any Channel) -> EventLoopFuture<Void>
    ) async throws(MembershipError) -> any Channel {
        do {
            return try await ServerBootstrap(group: loop)
                .serverChannelOption(.backlog, value: backlog)
                .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
                .serverChannelOption(.autoRead, value: false)
                .serverChannelInitializer { AcceptPause.add(to: $0, logger: logger) }
                .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
                .childChannelOption(.allowRemoteHalfClosure, value: true)
                .childChannelInitializer(initializer)
                .bind(to: address).get()
        } catch {
            throw MembershipError(
                .bindFailed, "\(address) cannot be bound for TCP: \(error)", cause: error)
        }
    }
}
