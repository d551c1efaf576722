// SPDX-License-Identifier: Apache-2.0

internal import Glibc
internal import NIOCore
internal import NIOPosix

/// The UDP socket of a node.
///
/// NIO reads it, many packets at a time, and owns its descriptor. Packets are sent with plain
/// `sendto`, because NIO closes a socket on a brief network failure or an unreachable address, and
/// queues packets that cannot be sent; both are wrong for gossip.
///
/// Owner: the node's event loop.
final class PacketSocket {
    private let descriptor: CInt
    let family: NIOBSDSocket.ProtocolFamily
    private let channel: any Channel

    /// The maximum size of a UDP packet.
    private static let packetSizeMax = 65_536
    /// The number of packets to read with one system call.
    private static let packetsPerRead = 16
    /// The number of system calls before timers and streams get their turn.
    private static let readsPerTurn = 4
    /// The requested size of the system's receive buffer; the system may grant less.
    private static let receiveBufferSize: CInt = 2 << 20

    /// The result of sending a packet.
    enum Sent {
        case sent
        case full
        case refused
    }

    private init(
        descriptor: CInt, family: NIOBSDSocket.ProtocolFamily, channel: any Channel
    ) {
        self.descriptor = descriptor
        self.family = family
        self.channel = channel
    }

    /// Binds a socket that is not read yet; packets wait in the system's buffer.
    static func bind(to address: SocketAddress) throws(MembershipError) -> CInt {
        let family = address.protocol == .inet6 ? AF_INET6 : AF_INET
        let kind = CInt(SOCK_DGRAM.rawValue) | CInt(SOCK_CLOEXEC.rawValue)
        let descriptor = socket(family, kind, 0)
        guard descriptor >= 0 else { throw failure("cannot create a UDP socket") }
        var size = receiveBufferSize
        // If this fails, the system's default size is sufficient.
        _ = setsockopt(
            descriptor, SOL_SOCKET, SO_RCVBUF, &size, socklen_t(MemoryLayout<CInt>.size))
        let status = address.withSockAddr { Glibc.bind(descriptor, $0, socklen_t($1)) }
        guard status == 0 else {
            let error = failure("\(address) cannot be bound for UDP")
            Glibc.close(descriptor)
            throw error
        }
        return descriptor
    }

    /// Starts to read a bound socket; must be called on its event loop.
    ///
    /// - Parameter handler: Receives each packet.
    static func open(
        _ descriptor: CInt, bound: SocketAddress, on loop: any EventLoop,
        handler: PacketHandler
    ) -> EventLoopFuture<PacketSocket> {
        let handler = NIOLoopBound(handler, eventLoop: loop)
        let allocator = FixedSizeRecvByteBufferAllocator(capacity: packetSizeMax * packetsPerRead)
        return DatagramBootstrap(group: loop)
            .channelOption(.recvAllocator, value: allocator)
            .channelOption(.datagramVectorReadMessageCount, value: packetsPerRead)
            .channelOption(.maxMessagesPerRead, value: UInt(readsPerTurn))
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try channel.pipeline.syncOperations.addHandler(handler.value)
                }
            }
            .withBoundSocket(descriptor)
            .assumeIsolated()
            .map { channel in
                PacketSocket(descriptor: descriptor, family: bound.protocol, channel: channel)
            }
            .nonisolated()
    }

    /// Sends a packet at once, or not at all.
    func send(_ packet: [UInt8], to address: SocketAddress) -> Sent {
        // After the channel has closed, the system may have reused the descriptor for another file.
        guard channel.isActive else { return .refused }
        let count = address.withSockAddr { address, size in
            Glibc.sendto(
                descriptor, packet, packet.count, CInt(MSG_DONTWAIT), address,
                socklen_t(size))
        }
        if count == packet.count { return .sent }
        return errno == EAGAIN || errno == ENOBUFS || errno == ENOMEM ? .full : .refused
    }

    func close() -> EventLoopFuture<Void> {
        // Closing fails only if the channel is already closed.
        channel.close().flatMapErrorThrowing { _ in }
    }

    private static func failure(_ what: String) -> MembershipError {
        let reason = String(cString: strerror(errno))
        return MembershipError(.bindFailed, "\(what): \(reason)")
    }
}

/// Passes received packets to the node.
final class PacketHandler: ChannelInboundHandler {
    typealias InboundIn = AddressedEnvelope<ByteBuffer>

    private weak var loop: NodeLoop?

    init(loop: NodeLoop) { self.loop = loop }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let envelope = unwrapInboundIn(data)
        loop?.received(packet: envelope.data, from: envelope.remoteAddress)
    }

    func channelInactive(context: ChannelHandlerContext) {
        loop?.packetSocketClosed()
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        loop?.packetSocketFailed(error)
    }
}
