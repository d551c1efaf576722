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
/// server's GOAWAY, which RFC 9113 6.8 says to ignore.
///
///     PING after a response ──▶ answered here
///     RST_STREAM ─────────────▶ closes the call's channel
///     frames of a late call ──▶ discarded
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

    /// Calls of one connection that may be cancelled in a second; beyond that, the client is read
    /// more slowly.
    static let cancellationsPerSecond = 5000

    /// The largest payload of a frame, in bytes.
    static let payloadSizeMax = 64 << 10

    /// Late calls that are refused one by one; the HTTP/2 handler closes the connection after 200.
    private static let refusalsMax = 100

    /// Bytes that were not passed on yet: less than a frame, except while ``isHeld``.
    private var input = ByteBuffer()
    /// Bytes to pass on without parsing: the HTTP/2 preface, then the rest of a frame.
    private var passing = 24
    private var calls: [HTTP2StreamID: any Channel] = [:]
    /// Whether HEADERS or DATA went out since the last ping.
    private var hasAnswered = false
    private var hasUnflushedPing = false
    /// The call that is being closed because its client has reset it.
    private var cancelled: HTTP2StreamID?
    private var cancellations = (count: 0, since: NIODeadline.uptimeNanoseconds(0))
    /// Whether a cancellation waits for the client to read, or for the next second.
    private var isHeld = false
    private var hasHeldRead = false
    /// The last call that the HTTP/2 handler has accepted.
    private var lastCall = HTTP2StreamID.rootStream
    private var hasSentGoAway = false
    private var lateCallCount = 0
    private var hasNamedLastCall = false
    /// Discarded bytes that are not yet returned to the client's flow-control window.
    private var discardedBytes = 0

    /// Notes that the HTTP/2 handler refuses new calls.
    func noteGoAway() { hasSentGoAway = true }

    /// Registers a call, whose channel is closed when the client cancels it.
    func add(_ call: any Channel) throws {
        guard let id = try call.syncOptions?.getOption(HTTP2StreamChannelOptions.streamID) else {
            return
        }
        calls[id] = call
        lastCall = max(lastCall, id)
        call.closeFuture.assumeIsolated().whenComplete { _ in self.calls[id] = nil }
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
        if discardedBytes > 0 {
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
            if lateCallCount > Self.refusalsMax, !hasNamedLastCall { nameLastCall(context) }
            if count > 0, let passed = take(count) {
                context.fireChannelRead(wrapInboundOut(passed))
                // The HTTP/2 handler may have accepted the call just now.
                if case .late = frame { continue }
            }
            switch frame {
            case .ping: answerPing(context)
            case .reset(let id): cancel(id, context)
            case .late(let header):
                if take(header.frameSize) != nil, header.isData { discardedBytes += header.length }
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
            if let frame = late(header) ?? ControlFrame(header), frame != .ping || hasAnswered {
                guard input.writerIndex - position >= header.frameSize else { break }
                return (position - input.readerIndex, frame)
            }
            if hasSentGoAway, header.isHeaders { lateCallCount += 1 }
            passing = header.frameSize
        }
        return (position - input.readerIndex, nil)
    }

    /// Recognizes the frames of a refused call.
    ///
    /// Its headers pass, since they change HPACK's state.
    private func late(_ header: FrameHeader) -> ControlFrame? {
        guard hasSentGoAway, Int(header.stream) > Int(lastCall),
            header.isData || header.isWindowUpdate, header.length <= Self.payloadSizeMax
        else { return nil }
        return .late(header)
    }

    /// Sends the final GOAWAY early, after which the HTTP/2 handler ignores new calls.
    private func nameLastCall(_ context: ChannelHandlerContext) {
        hasNamedLastCall = true
        let goAway = HTTP2Frame(
            streamID: .rootStream,
            payload: .goAway(lastStreamID: lastCall, errorCode: .noError, opaqueData: nil))
        context.pipeline.syncOperations.writeAndFlush(NIOAny(goAway), promise: nil)
    }

    /// Sends a WINDOW_UPDATE for the discarded bytes, so that running calls do not stall.
    private func restoreWindow(_ context: ChannelHandlerContext) {
        guard discardedBytes > 0, context.channel.isWritable else { return }
        var update = context.channel.allocator.buffer(bytes: [0, 0, 4, 8, 0, 0, 0, 0, 0])
        update.writeInteger(Int32(clamping: discardedBytes))
        discardedBytes = 0
        context.writeAndFlush(wrapOutboundOut(update), promise: nil)
    }

    private func take(_ count: Int) -> ByteBuffer? {
        guard count == input.readableBytes else { return input.readSlice(length: count) }
        defer { input = ByteBuffer() }
        return input
    }

    private func answerPing(_ context: ChannelHandlerContext) {
        guard var ping = take(ControlFrame.pingSize) else { return }
        ping.setInteger(ControlFrame.acknowledged, at: ping.readerIndex + FrameHeader.flagsPlace)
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
        let now = NIODeadline.now()
        if now - cancellations.since >= .seconds(1) { cancellations = (0, now) }
        guard cancellations.count < Self.cancellationsPerSecond else {
            isHeld = true
            let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
            context.eventLoop.scheduleTask(deadline: cancellations.since + .seconds(1)) {
                let (guardian, context) = bound.value
                guardian.resume(context)
            }
            return
        }
        cancellations.count += 1
        guard take(ControlFrame.resetSize) != nil, let call = calls[id] else { return }
        cancelled = id
        call.close(promise: nil)
        cancelled = nil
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
            // Drop the reset that closing the call sends: a client's reset must not be answered
            // with another (RFC 9113 5.4.2).
            if let id = cancelled.take(), ControlFrame(header) == .reset(id) {
                promise?.succeed(())
                return
            }
        }
        context.write(data, promise: promise)
    }
}

/// The frames that do not reach the HTTP/2 handler.
private enum ControlFrame: Equatable {
    case ping
    case reset(HTTP2StreamID)
    /// DATA or WINDOW_UPDATE of a call that began after GOAWAY.
    case late(FrameHeader)

    static let pingSize = FrameHeader.size + 8
    static let resetSize = FrameHeader.size + 4
    /// The flag of a ping's answer.
    static let acknowledged: UInt8 = 1

    /// The frame with this header; `nil` for all others and for those that are malformed.
    init?(_ header: FrameHeader) {
        switch (header.type, header.length) {
        case (6, 8) where header.flags & Self.acknowledged == 0 && header.stream == 0: self = .ping
        case (3, 4) where header.stream != 0: self = .reset(HTTP2StreamID(Int(header.stream)))
        default: return nil
        }
    }
}
