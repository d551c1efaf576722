// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import NIOHPACK
internal import NIOHTTP2

/// Reads a gRPC stream only as far as its ``MessageIntake`` allows; flow control then stops the sender.
///
/// Owned by the stream's event loop.
final class ReadGate: ChannelDuplexHandler {
    typealias InboundIn = HTTP2Frame.FramePayload
    typealias InboundOut = HTTP2Frame.FramePayload
    typealias OutboundIn = HTTP2Frame.FramePayload
    typealias OutboundOut = HTTP2Frame.FramePayload

    private var intake: MessageIntake?
    private var intakes: Handles<MessageIntake>?
    private var isHeld = false
    /// The bytes that have arrived since the transport last gave up its buffer.
    private var bufferedCount = 0
    /// Whether messages are dealt with before the stream ends; if not, its end must never wait for that.
    var pausesBetweenMessages = true

    /// Creates the gate of a stream that this server has accepted.
    init(_ intake: MessageIntake) { self.intake = intake }

    /// Creates the gate of a stream that this server opens, whose headers may name an intake.
    init(among intakes: Handles<MessageIntake>) { self.intakes = intakes }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        guard let intakes = intakes.take(), case .headers(var frame) = unwrapOutboundIn(data) else {
            return context.write(data, promise: promise)
        }
        intake = frame.headers.first(name: Handles<MessageIntake>.key).flatMap { intakes[$0] }
        frame.headers.remove(name: Handles<MessageIntake>.key)
        context.write(wrapOutboundOut(.headers(frame)), promise: promise)
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let intake, case .data(let frame) = unwrapInboundIn(data),
            case .byteBuffer(let bytes) = frame.data
        else { return context.fireChannelRead(data) }
        intake.add(bytes)
        bufferedCount += bytes.readableBytes
        context.fireChannelRead(data)
        guard bufferedCount > 16 << 10, !frame.endStream, intake.isBetweenMessages,
            context.channel.isActive
        else { return }
        // The transport keeps the buffer of its last message until the next frame replaces it.
        bufferedCount = 0
        context.fireChannelRead(wrapInboundOut(.data(.init(data: .byteBuffer(ByteBuffer())))))
    }

    func read(context: ChannelHandlerContext) {
        isHeld =
            (pausesBetweenMessages || intake?.isWithinMessage == true)
            && intake?.mayRead(orCall: resumption(context)) == false
        if !isHeld { context.read() }
    }

    func handlerRemoved(context: ChannelHandlerContext) { isHeld = false }

    private func resumption(_ context: ChannelHandlerContext) -> @Sendable () -> Void {
        let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
        return {
            bound.eventLoop.execute {
                let (gate, context) = bound.value
                if gate.isHeld { gate.read(context: context) }
            }
        }
    }
}
