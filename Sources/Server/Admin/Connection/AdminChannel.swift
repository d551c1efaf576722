// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Encryption
internal import HummingbirdCore
internal import Logging
internal import NIOCore
internal import NIOHTTPTypes

/// A connection of the admin port: TLS, limits and deadlines around Hummingbird's HTTP/1.1.
struct AdminChannel: ServerChildChannel {
    typealias Value = HTTP1Channel.Value

    private static let idleTimeout = TimeAmount.seconds(15)
    /// Room for the largest token, and 8 KiB.
    private static let headerBytesMax = 24 << 10

    private let http: HTTP1Channel
    private let tls: TLSPort?
    private let prepare: @Sendable (any Channel) throws -> Void

    init(
        responder: @escaping HTTPChannelHandler.Responder, tls: TLSPort?,
        prepare: @escaping @Sendable (any Channel) throws -> Void
    ) {
        self.tls = tls
        self.prepare = prepare
        http = HTTP1Channel(
            responder: responder,
            configuration: HTTP1Channel.Configuration(
                additionalChannelHandlers: [RequestDeadline(), DepartureWatch()],
                idleTimeout: Self.idleTimeout,
                httpDecoderConfiguration: .init(
                    maxHeaderFieldSize: Self.headerBytesMax, maxHeaderListSize: Self.headerBytesMax,
                    maxHeaderFieldCount: 100)))
    }

    func setup(channel: any Channel, logger: Logger) -> EventLoopFuture<Value> {
        let tls = tls
        let prepare = prepare
        return channel.eventLoop.makeCompletedFuture {
            try prepare(channel)
            try channel.pipeline.syncOperations.addHandler(ByteWatch())
            try tls?.secure(channel)
        }.flatMap { http.setup(channel: channel, logger: logger) }
    }

    func handle(value: Value, logger: Logger) async {
        await http.handle(value: value, logger: logger)
    }

    /// Returns when the client of a connection has left, or the task is cancelled.
    static func waitUntilClientLeaves(_ channel: any Channel) async {
        let (departure, continuation) = AsyncStream<Never>.makeStream()
        channel.eventLoop.execute {
            // A closed connection has no handlers.
            guard
                let watch = try? channel.pipeline.syncOperations.handler(type: DepartureWatch.self)
            else { return continuation.finish() }
            watch.notify(continuation)
        }
        for await _ in departure {}
    }
}

/// Notices that the client has left.
///
/// Hummingbird keeps a connection open after the client has closed its side, and a response notices
/// that only when a write fails.
///
/// Owned by the connection's event loop.
private final class DepartureWatch: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPRequestPart

    private var hasLeft = false
    /// The waiter of the current response.
    private var waiter: AsyncStream<Never>.Continuation?

    func notify(_ waiter: AsyncStream<Never>.Continuation) {
        if hasLeft { waiter.finish() } else { self.waiter = waiter }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        if case .inputClosed? = event as? ChannelEvent { leave() }
        context.fireUserInboundEventTriggered(event)
    }

    func handlerRemoved(context: ChannelHandlerContext) { leave() }

    private func leave() {
        hasLeft = true
        waiter?.finish()
    }
}

/// Closes connections whose requests come too slowly.
///
///     bytes ─▶ ByteWatch ─▶ HTTP decoder ─▶ RequestDeadline
///
/// A request's head has to be complete within 5 s of its first byte, and its body 15 s later.
///
/// Owned by the connection's event loop.
private final class RequestDeadline: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = HTTPRequestPart

    private static let bodyTime = TimeAmount.seconds(15)

    private var timer: Scheduled<Void>?

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        switch unwrapInboundIn(data) {
        case .head:
            context.pipeline.syncOperations.byteWatch?.noteHead()
            timer = context.eventLoop.assumeIsolated().scheduleTask(in: Self.bodyTime) {
                context.close(promise: nil)
            }
        case .body: break
        case .end:
            timer?.cancel()
            context.pipeline.syncOperations.byteWatch?.noteEnd()
        }
        context.fireChannelRead(data)
    }

    func channelInactive(context: ChannelHandlerContext) {
        timer?.cancel()
        context.fireChannelInactive()
    }
}

/// Closes connections on which the head of a request is not complete in time.
///
/// Owned by the connection's event loop.
private final class ByteWatch: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private static let headTime = TimeAmount.seconds(5)

    private var awaitsHead = true
    private var timer: Scheduled<Void>?

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        if awaitsHead, timer == nil {
            timer = context.eventLoop.assumeIsolated().scheduleTask(in: Self.headTime) {
                context.close(promise: nil)
            }
        }
        context.fireChannelRead(data)
    }

    func channelInactive(context: ChannelHandlerContext) {
        timer?.cancel()
        context.fireChannelInactive()
    }

    func noteHead() {
        awaitsHead = false
        timer?.cancel()
        timer = nil
    }

    func noteEnd() { awaitsHead = true }
}

extension ChannelPipeline.SynchronousOperations {
    fileprivate var byteWatch: ByteWatch? {
        // There is one on each connection of this port.
        try? handler(type: ByteWatch.self)
    }
}
