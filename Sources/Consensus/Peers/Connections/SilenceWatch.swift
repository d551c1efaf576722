// SPDX-License-Identifier: Apache-2.0

internal import NIOCore

/// Closes a connection on which nothing arrives anymore.
///
/// The server that opened the connection asks for signs of life. It also takes progress of a long
/// write as one, since the answer follows behind it. The other server only waits, three times as
/// long. While it does not read, it gives signs of life unasked.
///
/// Owned by the connection's event loop.
final class SilenceWatch: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// Begins or ends a pause in which this server does not read the connection; sent outbound.
    struct Pause: Sendable {
        var isOn: Bool
    }

    private let asks: Bool
    private let limit: TimeAmount
    private let pause: TimeAmount
    private var timer: Scheduled<Void>?
    private var lastSign = NIODeadline.uptimeNanoseconds(0)
    /// Bytes written by this server.
    private var written = 0
    /// Bytes that the socket had taken, and whether others waited, at the last check.
    private var taken = 0
    private var wasBlocked = false
    private var isPaused = false

    /// - Parameter asks: Whether this server opened the connection.
    init(silenceMax: Duration, asks: Bool) {
        self.asks = asks
        limit = TimeAmount(silenceMax) * (asks ? 1 : 3)
        pause = .nanoseconds(TimeAmount(silenceMax).nanoseconds / 5)
    }

    func handlerAdded(context: ChannelHandlerContext) {
        lastSign = context.eventLoop.now
        scheduleCheck(context)
    }

    func handlerRemoved(context: ChannelHandlerContext) { timer?.cancel() }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        lastSign = context.eventLoop.now
        context.fireChannelRead(data)
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        written += unwrapOutboundIn(data).readableBytes
        context.write(data, promise: promise)
    }

    func triggerUserOutboundEvent(
        context: ChannelHandlerContext, event: Any, promise: EventLoopPromise<Void>?
    ) {
        guard let pause = event as? Pause else {
            return context.triggerUserOutboundEvent(event, promise: promise)
        }
        isPaused = pause.isOn
        promise?.succeed()
    }

    /// Schedules the next check for the multiple of the pause that is nearest to a pause from now.
    ///
    /// So the checks of all connections wake their event loop once.
    private func scheduleCheck(_ context: ChannelHandlerContext) {
        let step = UInt64(max(1, pause.nanoseconds))
        let time = (context.eventLoop.now.uptimeNanoseconds + step + step / 2) / step * step
        timer = context.eventLoop.assumeIsolated().scheduleTask(deadline: .uptimeNanoseconds(time))
        {
            // A check that closes the connection cancels the next one.
            self.scheduleCheck(context)
            self.check(context)
        }
    }

    private func check(_ context: ChannelHandlerContext) {
        if isPaused {
            // The other server's signs of life wait unread.
            lastSign = context.eventLoop.now
            return context.writeAndFlush(wrapOutboundOut(.frame(.pong)), promise: nil)
        }
        // Fails only for a closed channel.
        let waiting =
            (try? context.channel.syncOptions?.getOption(.bufferedWritableBytes)) ?? 0
        // A socket that was full takes more only after the other server has received something.
        if asks, wasBlocked, written - waiting > taken { lastSign = context.eventLoop.now }
        taken = written - waiting
        wasBlocked = waiting > 0
        if context.eventLoop.now - lastSign > limit {
            context.fireErrorCaught(ConnectionFlaw("keepalive timed out", isTimeout: true))
            context.close(promise: nil)
        } else if asks, !wasBlocked {
            let ping = ByteBuffer.frame(.ping)
            written += ping.readableBytes
            context.writeAndFlush(wrapOutboundOut(ping), promise: nil)
        }
    }
}

/// Why a connection was closed.
struct ConnectionFlaw: Error, CustomStringConvertible {
    var description: String
    /// Whether the other server was silent for too long.
    var isTimeout: Bool

    init(_ description: String, isTimeout: Bool = false) {
        self.description = description
        self.isTimeout = isTimeout
    }
}
