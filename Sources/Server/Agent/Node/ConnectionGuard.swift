// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Encryption
internal import Logging
internal import NIOCore
internal import NIOHTTP2
internal import Sockets

/// Closes a connection that exceeds a limit: of connections, handshake time, silence or age.
///
/// The gRPC transport has no timeout before HTTP/2 is spoken, and none for a client's answer when
/// it was asked to leave. This handler comes before the transport and sees all bytes, behind TLS the
/// decrypted ones. So a client that begins with TLS and goes no further has not sent its greeting.
///
///     greeting ──preface──▶ open ──age, or the server stops──▶ leaving ──grace──▶ ending ──▶ closed
///        └─ deadline: closed  └─ silence: closed                  └─ silence: closed
///
/// A client that is asked to leave opens another connection for new calls. Running calls continue,
/// and the connection closes after the last one. When the grace period is over, the remaining calls
/// end with UNAVAILABLE.
///
/// Owned by the connection's event loop.
final class ConnectionGuard: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer

    /// The timeouts of a connection.
    struct Limits: Sendable {
        /// For the client to begin with HTTP/2.
        var handshake: TimeAmount
        /// Without a byte from the client; the transport's keepalive ping comes earlier.
        var silence: TimeAmount
        /// Until the client is asked to leave.
        var age: TimeAmount
        /// For running calls to end after that.
        var grace: TimeAmount
        /// For the client to answer the request to leave, and for cancelled calls to end.
        var leaveAnswer = TimeAmount.seconds(2)
    }

    private enum Phase {
        case greeting(until: NIODeadline)
        case open(until: NIODeadline)
        case leaving(since: NIODeadline)
        case ending(until: NIODeadline)
    }

    /// HTTP/2's connection preface and the header of the SETTINGS frame that must follow it
    /// (RFC 9113 3.4).
    private static let greetingSize = 24 + 9

    private let limits: Limits
    private let connections: ConnectionLimits
    private let clients: ClientTable
    private let peer: ConnectionLimits.Peer
    private let logger: Logger
    private var phase: Phase?
    private var greetingLeft = greetingSize
    private var lastRead = NIODeadline.now()
    private var check: Scheduled<Void>?
    private var isCounted = false

    init(
        peer: SocketAddress?, limits: Limits, connections: ConnectionLimits,
        clients: ClientTable, logger: Logger
    ) {
        self.peer = ConnectionLimits.Peer(peer)
        self.limits = limits
        self.connections = connections
        self.clients = clients
        self.logger = logger
    }

    func channelActive(context: ChannelHandlerContext) {
        // Later handlers must see the connection open before they see it close.
        context.fireChannelActive()
        if let refusal = connections.open(peer, isGRPC: true) {
            logger.warning(
                "connection rejected", metadata: metadata(context, reason: refusal.rawValue))
            clients.noteRefusal(
                at: context.remoteAddress?.hostAndZone ?? "unknown", because: refusal.rawValue)
            context.close(promise: nil)
            return
        }
        isCounted = true
        lastRead = .now()
        phase = .greeting(until: lastRead + limits.handshake)
        examine(context)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        lastRead = .now()
        if greetingLeft > 0 {
            greetingLeft -= unwrapInboundIn(data).readableBytes
            if greetingLeft <= 0, case .greeting = phase {
                phase = .open(until: lastRead + jittered(limits.age))
                examine(context)
            }
        }
        context.fireChannelRead(data)
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if event is ChannelShouldQuiesceEvent {
            leave(context)
        } else {
            context.fireUserInboundEventTriggered(event)
        }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if let reason = error.tlsFailure {
            logger.info("connection closed", metadata: metadata(context, reason: reason))
            clients.noteRefusal(
                at: context.remoteAddress?.hostAndZone ?? "unknown", because: reason)
        }
        context.fireErrorCaught(error)
    }

    func channelInactive(context: ChannelHandlerContext) {
        end()
        context.fireChannelInactive()
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        end()
    }

    /// Asks the client to leave, or closes at once if it has not begun with HTTP/2 yet.
    private func leave(_ context: ChannelHandlerContext) {
        switch phase {
        case .greeting, nil: context.close(promise: nil)
        case .open:
            phase = .leaving(since: .now())
            // Fire the event behind the HTTP/2 handler, which exists as long as the connection:
            // that handler would pass it on to all calls and so end them.
            let http2 = try? context.pipeline.syncOperations.context(
                handlerType: NIOHTTP2Handler.self)
            try? context.pipeline.syncOperations.handler(type: ControlFrameGuard.self).noteGoAway()
            http2?.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
            examine(context)
        case .leaving, .ending: break
        }
    }

    /// Ends the remaining calls, and gives them a short time to send their status.
    private func endCalls(_ context: ChannelHandlerContext) {
        phase = .ending(until: .now() + limits.leaveAnswer)
        context.fireUserInboundEventTriggered(ChannelShouldQuiesceEvent())
        examine(context)
    }

    /// Handles the deadlines that have passed, and schedules the next check.
    private func examine(_ context: ChannelHandlerContext) {
        check?.cancel()
        check = nil
        let now = NIODeadline.now()
        let next: NIODeadline
        switch phase {
        case nil: return
        case .greeting(let until):
            if now >= until { return close(context, reason: "HTTP/2 handshake timed out") }
            next = until
        case .open(let until):
            if now >= until { return leave(context) }
            if now >= lastRead + limits.silence { return close(context, reason: "silence") }
            next = min(until, lastRead + limits.silence)
        case .leaving(let since):
            let hasAnswered = lastRead >= since
            if !hasAnswered, now >= since + limits.leaveAnswer {
                return close(context, reason: "no response to GOAWAY")
            }
            if now >= since + limits.grace { return endCalls(context) }
            next = since + (hasAnswered ? limits.grace : min(limits.leaveAnswer, limits.grace))
        case .ending(let until):
            if now >= until { return close(context, reason: "grace period expired") }
            next = until
        }
        let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        check = context.eventLoop.scheduleTask(deadline: next) {
            let (guardian, context) = bound.value
            guardian.examine(context)
        }
    }

    private func close(_ context: ChannelHandlerContext, reason: String) {
        logger.info("connection closed", metadata: metadata(context, reason: reason))
        phase = nil
        context.close(promise: nil)
    }

    private func end() {
        check?.cancel()
        check = nil
        phase = nil
        if isCounted {
            isCounted = false
            connections.close(peer, isGRPC: true)
        }
    }

    /// Varies the age by up to a tenth, so that connections opened together do not close together.
    private func jittered(_ age: TimeAmount) -> TimeAmount {
        .nanoseconds(Int64(Double(age.nanoseconds) * Double.random(in: 0.9...1.1)))
    }

    private func metadata(
        _ context: ChannelHandlerContext, reason: String
    ) -> Logger.Metadata {
        ["reason": "\(reason)", "remote": "\(context.remoteAddress?.description ?? "unknown")"]
    }
}
