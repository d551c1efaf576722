// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import NIOHTTP2

/// Handles the frames of honest clients for which the HTTP/2 handler would close their connection.
///
/// That handler closes a connection after 200 pings or 200 cancelled calls in 30 s, and reports
/// that it has processed no call, so that clients send all of them again. The transport has no
/// setting for this, and honest clients reach these limits within seconds: grpc-go sends a ping
/// after almost every response to measure the connection, and one stalled disk lets hundreds of
/// calls time out. It also closes a connection at the first message of a call that crossed the
/// server's GOAWAY, which RFC 9113 6.8 says to ignore, and at a WINDOW_UPDATE or SETTINGS that
/// follows the last call, whose response may still be unsent.
///
///     PING after a response ──▶ answered here
///     RST_STREAM ─────────────▶ closes the call's channel
///     such late frames ───────▶ discarded
///     all other frames ───────▶ the HTTP/2 handler
///
/// Other pings go to the transport, which checks them against `limits.keepalive.client_min`.
///
/// Owned by the connection's event loop.
final class ControlFrameGuard: ChannelDuplexHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// The largest payload of a frame, in bytes.
    static let payloadSizeMax = 64 << 10

    /// Bytes that were not passed on yet: less than a frame, except while ``isHeld``.
    private var input = ByteBuffer()
    /// Bytes to pass on without parsing: the HTTP/2 preface, then the rest of a frame.
    private var passing = 24
    private let cancellations = CallCancellations()
    private var lateCalls = LateCalls()
    /// Whether HEADERS or DATA went out since the last ping.
    private var hasAnswered = false
    private var hasUnflushedPing = false
    /// Whether a cancellation waits for the client to read, or for the next second.
    private var isHeld = false
    private var hasHeldRead = false

    /// Notes that the HTTP/2 handler refuses new calls.
    func noteGoAway() { lateCalls.hasSentGoAway = true }

    /// Registers a call, whose channel is closed when the client cancels it.
    func add(_ call: any Channel) throws {
        guard let id = try call.syncOptions?.getOption(HTTP2StreamChannelOptions.streamID) else {
            return
        }
        cancellations.add(call, id: id)
        lateCalls.noteAccepted(id)
    }

    // MARK: - From the client

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        if input.readableBytes == 0 {
            input = bytes
        } else {
            input.discardReadBytes()
            input.writeBuffer(&bytes)
        }
        relay(context)
    }

    func channelReadComplete(context: ChannelHandlerContext) {
        if hasUnflushedPing {
            hasUnflushedPing = false
            context.flush()
        }
        restoreWindow(context)
        context.fireChannelReadComplete()
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        context.fireChannelWritabilityChanged()
        guard context.channel.isWritable else { return }
        resume(context)
        // The event can come between two writes of one frame.
        if lateCalls.owesWindow {
            context.eventLoop.assumeIsolated().execute { self.restoreWindow(context) }
        }
    }

    func channelInactive(context: ChannelHandlerContext) {
        isHeld = false
        input = ByteBuffer()
        context.fireChannelInactive()
    }

    private func relay(_ context: ChannelHandlerContext) {
        while !isHeld {
            let (count, frame) = scan()
            if let goAway = lateCalls.takeGoAway() {
                context.pipeline.syncOperations.writeAndFlush(NIOAny(goAway), promise: nil)
            }
            if count > 0, let passed = take(count) {
                context.fireChannelRead(wrapInboundOut(passed))
                if lateCalls.hasSentGoAway { continue }
            }
            switch frame {
            case .ping: answerPing(context)
            case .reset(let id): cancel(id, context)
            case .late(let header):
                if take(header.frameSize) != nil { lateCalls.noteDiscarded(header) }
            case nil: return
            }
        }
    }

    /// The number of bytes to pass on, and the control frame that follows them, if any.
    private func scan() -> (passed: Int, frame: ControlFrame?) {
        var position = input.readerIndex
        while true {
            let count = min(passing, input.writerIndex - position)
            position += count
            passing -= count
            guard passing == 0, let header = FrameHeader(input, at: position) else { break }
            // After GOAWAY frames pass one at a time, since each may end the last call.
            if lateCalls.hasSentGoAway, position > input.readerIndex { break }
            let isLate = lateCalls.discards(header, hasOpenCall: cancellations.hasOpenCall)
            let frame = isLate ? .late(header) : ControlFrame(header)
            if let frame, frame != .ping || hasAnswered {
                guard input.writerIndex - position >= header.frameSize else { break }
                return (position - input.readerIndex, frame)
            }
            lateCalls.notePassed(header)
            passing = header.frameSize
        }
        return (position - input.readerIndex, nil)
    }

    private func restoreWindow(_ context: ChannelHandlerContext) {
        guard context.channel.isWritable, let update = lateCalls.takeWindowUpdate() else { return }
        context.writeAndFlush(wrapOutboundOut(update), promise: nil)
    }

    private func take(_ count: Int) -> ByteBuffer? {
        guard count == input.readableBytes else { return input.readSlice(length: count) }
        defer { input = ByteBuffer() }
        return input
    }

    private func answerPing(_ context: ChannelHandlerContext) {
        guard var ping = take(ControlFrame.pingSize) else { return }
        ping.setInteger(ControlFrame.acknowledged, at: ping.readerIndex + FrameHeader.flagsPosition)
        hasAnswered = false
        hasUnflushedPing = true
        context.write(wrapOutboundOut(ping), promise: nil)
    }

    private func cancel(_ id: HTTP2StreamID, _ context: ChannelHandlerContext) {
        // Wait for room to write the call's end: until then the HTTP/2 handler counts it as open.
        guard context.channel.isWritable else {
            isHeld = true
            return
        }
        if let deadline = cancellations.admit(at: .now()) {
            isHeld = true
            let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
            context.eventLoop.scheduleTask(deadline: deadline) {
                let (guardian, context) = bound.value
                guardian.resume(context)
            }
            return
        }
        if take(ControlFrame.resetSize) != nil { cancellations.cancel(id) }
    }

    private func resume(_ context: ChannelHandlerContext) {
        guard isHeld else { return }
        isHeld = false
        relay(context)
        channelReadComplete(context: context)
        guard !isHeld, hasHeldRead else { return }
        hasHeldRead = false
        context.read()
    }

    // MARK: - To the client

    func read(context: ChannelHandlerContext) {
        if isHeld { hasHeldRead = true } else { context.read() }
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        // Each frame starts a new buffer; the content of a DATA frame follows in a buffer of its
        // own.
        if let header = FrameHeader(unwrapOutboundIn(data)) {
            if header.carriesAnswer { hasAnswered = true }
            if cancellations.isEcho(header) {
                promise?.succeed(())
                return
            }
        }
        context.write(data, promise: promise)
    }
}
