// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import NIOCore

/// Sends the queue of a lane over its present connection, and receives the answers to calls.
///
/// Owned by the connection's event loop.
final class OutgoingHandler: ChannelInboundHandler {
    typealias InboundIn = Frame
    typealias OutboundOut = ByteBuffer

    /// The progress of a connection.
    enum Phase {
        case handshake
        /// A probe is under way, and nothing else is sent before its answer.
        case probing
        case open
        case closed
    }

    /// The number of frames to send before others on the event loop have their turn.
    private static let framesPerTurn = 64
    /// The shortest time between two probes; with a pong each second, they are 3 s apart.
    private static let probePause = TimeAmount.milliseconds(2500)

    private let lane: OutgoingLane
    private let beginsWithProbe: Bool
    private var calls: [UInt64: OutgoingCall] = [:]
    private var lastCall: UInt64 = 0
    private var phase = Phase.handshake
    private var hasTimedOut = false
    private var lastProbe = NIODeadline.uptimeNanoseconds(0)
    private var reason = "connection closed by peer"
    private var context: ChannelHandlerContext?

    init(lane: OutgoingLane, beginsWithProbe: Bool) {
        self.lane = lane
        self.beginsWithProbe = beginsWithProbe
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard event is FrameHandler.Opened else {
            return context.fireUserInboundEventTriggered(event)
        }
        guard beginsWithProbe else { return beginSending() }
        phase = .probing
        probe()
    }

    private func beginSending() {
        phase = .open
        lane.opened()
    }

    private func probe() {
        context?.writeAndFlush(wrapOutboundOut(.probe), promise: nil)
    }

    // MARK: Sending

    /// Sends waiting frames as long as the connection takes them.
    func send() {
        guard phase == .open, let context else { return }
        var count = 0
        while count < Self.framesPerTurn, context.channel.isWritable, let item = lane.next() {
            context.write(wrapOutboundOut(frame(of: item)), promise: nil)
            count += 1
        }
        guard count > 0 else { return }
        context.flush()
        if count == Self.framesPerTurn { lane.announce() }
    }

    private func frame(of item: SendQueue.Item) -> ByteBuffer {
        switch item {
        case .messages(let message): return .frame(message)
        case .note(let note): return .frame(.note, note.head, note.payload)
        case .call(let call):
            lastCall += 1
            calls[lastCall] = call
            let request = Call(id: lastCall, kind: call.kind, payload: call.payload)
            return .frame(.call, request.head, request.payload)
        }
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        // In a later turn, because the change may come from a flush in `send()`.
        if context.channel.isWritable { lane.announce() }
        context.fireChannelWritabilityChanged()
    }

    // MARK: Receiving

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let frame = unwrapInboundIn(data)
        do throws(FrameFlaw) {
            switch frame.kind {
            case .pong: take(Pong(decoding: frame.payload))
            case .answer:
                let answer = try Answer(decoding: frame.payload)
                calls.removeValue(forKey: answer.id)?.finish(answer.result)
            default: throw .unexpected(frame.kind)
            }
        } catch {
            reason = error.description
            context.close(promise: nil)
        }
    }

    /// Takes a sign of life, which arrives about once a second.
    private func take(_ pong: Pong?) {
        // The probe was the first ping, and TCP delivers nothing past a lost packet.
        if phase == .probing { beginSending() }
        forgetFinishedCalls()
        guard lane.watchesLink else { return }
        if let pong { lane.noteOtherDirection(isBlocked: pong.cannotConnect) }
        // A server that has paused reading still sends pongs, and probes must not pile up.
        guard let context, context.channel.isWritable,
            context.eventLoop.now - lastProbe >= Self.probePause
        else { return }
        lastProbe = context.eventLoop.now
        probe()
    }

    /// Removes calls that ended without an answer, such as those that timed out.
    private func forgetFinishedCalls() {
        if !calls.isEmpty { calls = calls.filter { !$0.value.isFinished } }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        reason = "\(error)"
        // The handler that fires a flaw closes the connection, perhaps after a last frame.
        guard let flaw = error as? ConnectionFlaw else { return context.close(promise: nil) }
        hasTimedOut = hasTimedOut || flaw.isTimeout
    }

    func channelInactive(context: ChannelHandlerContext) {
        let timeout = hasTimedOut ? phase : nil
        phase = .closed
        for call in calls.values {
            call.fail(.unreachable, "the connection closed before the response arrived: \(reason)")
        }
        calls = [:]
        lane.closed(because: reason, timedOutIn: timeout)
    }
}
