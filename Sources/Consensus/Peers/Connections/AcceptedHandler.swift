// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Faults
internal import Logging
internal import NIOCore
internal import Replication

/// Passes the messages and calls of another server to the delegate.
///
/// Owned by the connection's event loop.
final class AcceptedHandler: ChannelInboundHandler {
    typealias InboundIn = Frame
    typealias OutboundOut = ByteBuffer

    /// The pings of a new connection during which this server may still be connecting back.
    private static let pingsBeforeComplaint = 2

    private let network: NetworkContext
    private let address: String
    /// Returns this server's own connections to a server; `nil` if that server is not wanted.
    private let link: @Sendable (UInt32) -> PeerLink?
    private var pingCount = 0
    private var peer: PeerIdentity?
    private let window = ReceiveWindow()
    /// The number and the size of the calls that are being answered.
    private var callCount = 0
    private var callSize = 0
    private var context: ChannelHandlerContext?

    init(
        address: String, network: NetworkContext, link: @escaping @Sendable (UInt32) -> PeerLink?
    ) {
        self.address = address
        self.network = network
        self.link = link
    }

    func handlerAdded(context: ChannelHandlerContext) { self.context = context }

    func handlerRemoved(context: ChannelHandlerContext) { self.context = nil }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard let opened = event as? FrameHandler.Opened else {
            return context.fireUserInboundEventTriggered(event)
        }
        peer = opened.peer
        network.channels.prove(context.channel)
        // A server that was away connects as soon as it is back, and is connected to at once.
        link(opened.peer.server)?.hurry()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard let peer else { return }
        do throws(FrameFlaw) {
            try take(unwrapInboundIn(data), from: peer)
        } catch {
            close(error.description)
        }
    }

    private func take(_ frame: Frame, from peer: PeerIdentity) throws(FrameFlaw) {
        switch frame.kind {
        case .ping: answerPing(ofSize: frame.payload.count, from: peer)
        case .call: answer(try Call(decoding: frame.payload), from: peer)
        // A server without a number has no replicas, and no state to tell.
        case .messages where peer.server != 0:
            deliver(try message(frame.payload, from: peer), size: frame.payload.count)
        case .note where peer.server != 0:
            let note = try Note(decoding: frame.payload)
            network.delegate.told(from: peer.server, kind: note.kind, payload: note.payload)
        default: throw .unexpected(frame.kind)
        }
    }

    private func answerPing(ofSize size: Int, from peer: PeerIdentity) {
        // Probes come on top of the ping of each second.
        if size == 0 { pingCount += 1 }
        let cannotConnect =
            pingCount > Self.pingsBeforeComplaint
            && link(peer.server)?.status.noteInboundPing() == true
        send(.frame(.pong, Pong(cannotConnect: cannotConnect, paddingSize: size).encoded))
    }

    private func message(
        _ payload: EntryBytes, from peer: PeerIdentity
    ) throws(FrameFlaw) -> NodeMessage {
        let message: NodeMessage
        do throws(PeerMessageError) {
            message = try NodeMessage(decoding: payload)
        } catch {
            throw .malformed("a message: \(error)")
        }
        guard message.from == UInt64(peer.server) else {
            throw .malformed("a message that claims to be from server \(message.from)")
        }
        return message
    }

    private func deliver(_ message: NodeMessage, size: Int) {
        guard let context else { return }
        if window.add(size, limit: network.receivedMax) { updateReading() }
        let me = NIOLoopBound(self, eventLoop: context.eventLoop)
        let (loop, window, network) = (context.eventLoop, window, network)
        network.delegate.received(message) {
            guard window.remove(size, limit: network.receivedMax) else { return }
            loop.execute { me.value.updateReading() }
        }
    }

    private func answer(_ call: Call, from peer: PeerIdentity) {
        guard let context else { return }
        let size = call.payload.count
        guard callCount < network.settings.callsMax,
            callSize + size <= PeerNetwork.payloadSizeMax
        else {
            let fault = Fault(
                .overloaded, "too many concurrent requests from this server: \(callCount)")
            return send(Answer(id: call.id, result: .failure(fault)))
        }
        callCount += 1
        callSize += size
        let me = NIOLoopBound(self, eventLoop: context.eventLoop)
        let (loop, delegate) = (context.eventLoop, network.delegate)
        // The event loop cannot wait for the answer. The task ends with it, and its result is
        // dropped if the connection has closed.
        Task {
            let request = IncomingCall(from: peer, kind: call.kind, payload: call.payload)
            let answer = Answer(id: call.id, result: await delegate.answer(request))
            loop.execute {
                me.value.callCount -= 1
                me.value.callSize -= size
                me.value.send(answer)
            }
        }
    }

    private func send(_ answer: Answer) {
        var answer = answer
        if answer.payload.count > PeerNetwork.payloadSizeMax {
            let fault = Fault(
                .internalError, "the response is too large: \(answer.payload.count) bytes")
            answer.result = .failure(fault)
        }
        send(.frame(.answer, answer.head, answer.payload))
    }

    private func send(_ frame: ByteBuffer) {
        context?.writeAndFlush(wrapOutboundOut(frame), promise: nil)
    }

    func channelWritabilityChanged(context: ChannelHandlerContext) {
        updateReading()
        context.fireChannelWritabilityChanged()
    }

    /// Reads nothing while too many messages are not processed, or the other server does not take
    /// the answers to its calls.
    private func updateReading() {
        guard let context else { return }
        let isFull = window.isFull
        context.triggerUserOutboundEvent(SilenceWatch.Pause(isOn: isFull), promise: nil)
        // Fails only for a closed channel.
        try? context.channel.syncOptions?.setOption(
            .autoRead, value: context.channel.isWritable && !isFull)
    }

    private func close(_ reason: String) {
        guard let context, let peer else { return }
        self.peer = nil
        network.refusals.note(
            "closed an inbound peer connection", server: "\(peer.title) at \(address)",
            reason: reason)
        context.close(promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // The handler that fires a flaw closes the connection, perhaps after a last frame.
        if !(error is ConnectionFlaw) { context.close(promise: nil) }
    }
}
