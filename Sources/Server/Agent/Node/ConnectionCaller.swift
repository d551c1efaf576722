// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Encryption
internal import LogService
internal import NIOCore
internal import Records
internal import Sockets

/// Finds out who is behind a gRPC connection, once for all of its calls, and lists the client.
///
/// When the client's certificate ends, the connection closes as if it had reached its age: the client
/// opens another one, for which it needs a valid certificate.
///
/// Owned by the connection's event loop.
final class ConnectionCaller: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer

    /// A year, in milliseconds.
    private static let timerMax: Int64 = 365 * 86_400_000

    private let callers: CallerTable
    private let clients: ClientTable
    private let tls: TLSPort?
    /// Whether the connection came over the socket in the data directory.
    private let isLocal: Bool
    private var context: ChannelHandlerContext?
    private var known: UInt64?
    private var client: ConnectedClient?
    private var isSoftwareKnown = false
    private var end: Scheduled<Void>?

    init(_ callers: CallerTable, clients: ClientTable, tls: TLSPort?, isLocal: Bool) {
        self.callers = callers
        self.clients = clients
        self.tls = tls
        self.isLocal = isLocal
    }

    /// The connection's number for the services, which is given after the handshake.
    var number: UInt64 {
        if let known { return known }
        guard let context else { preconditionFailure("a connection with calls has its handlers") }
        var caller = Caller(
            principal: isLocal ? .local : .anonymous, host: host(context),
            key: tls?.key(of: context.channel))
        var isServer = false
        if let tls, let owner = CertificateOwner(of: context.pipeline.syncOperations) {
            let validUntil = Timestamp(milliseconds: Int64(clamping: owner.validUntil) * 1000)
            caller = Caller(
                principal: Principal(name: owner.name, proof: .certificate), host: caller.host,
                validUntil: validUntil, key: caller.key)
            isServer = tls.isServer(owner)
            schedule(validUntil, context)
        }
        client?.note(caller)
        let number = callers.add(
            caller, isServer: isServer,
            isEncrypted: context.pipeline.syncOperations.tlsVersion != nil, client: client)
        known = number
        return number
    }

    /// Returns the client for the first call, whose headers name the client's software.
    func clientOfFirstCall() -> ConnectedClient? {
        guard !isSoftwareKnown else { return nil }
        isSoftwareKnown = true
        return client
    }

    private func host(_ context: ChannelHandlerContext) -> String {
        isLocal ? "local" : context.remoteAddress?.hostAndZone ?? "unknown"
    }

    // MARK: Channel events

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func channelActive(context: ChannelHandlerContext) {
        client = clients.add(
            .grpc, of: Caller(principal: isLocal ? .local : .anonymous, host: host(context)),
            port: context.remoteAddress?.port)
        context.fireChannelActive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if known == nil {
            // The handshake ends before the first bytes come.
            client?.note(tlsVersion: context.pipeline.syncOperations.tlsVersion ?? "")
            _ = number
        }
        client?.received(unwrapInboundIn(data).readableBytes)
        context.fireChannelRead(data)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        client?.sent(unwrapOutboundIn(data).readableBytes)
        context.write(data, promise: promise)
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        end?.cancel()
        if let known { callers.remove(known) }
        if let client { clients.remove(client) }
        client = nil
        self.context = nil
    }

    private func schedule(_ validUntil: Timestamp, _ context: ChannelHandlerContext) {
        let left = validUntil.milliseconds(since: BrokerClock.system.wall())
        // A certificate may be valid for longer than a timer can wait, and no connection is that old.
        guard left < Self.timerMax else { return }
        let pipeline = context.pipeline
        end = context.eventLoop.scheduleTask(in: .milliseconds(max(0, left))) {
            // ConnectionGuard takes it for the end of the server, and asks the client to leave.
            pipeline.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
        }
    }
}
