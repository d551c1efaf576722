// SPDX-License-Identifier: Apache-2.0

internal import Encryption
internal import Logging
internal import NIOCore

/// Splits a connection's bytes into frames, and performs the handshake before it passes any on.
///
/// Fires ``Opened`` once both servers have accepted each other, and a ``ConnectionFlaw`` before it
/// closes the connection itself.
///
/// Owned by the connection's event loop.
final class FrameHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = Frame
    typealias OutboundOut = ByteBuffer

    /// The event that ends the handshake.
    struct Opened {
        var peer: PeerIdentity
    }

    /// The event after which the delegate judges the other server again.
    struct PeersChanged: Sendable {}

    private let network: NetworkContext
    private let isDialler: Bool
    /// The other server in log lines.
    private let address: String
    /// `nil` for a connection without TLS.
    private let certificate: PeerCertificate?
    private var handshake: Handshake
    private var reader = FrameReader(payloadSizeMax: Frame.handshakeSizeMax)
    private var deadline: Scheduled<Void>?
    private var context: ChannelHandlerContext?
    private var isClosing = false
    /// The other server, while the delegate counts the connection as open.
    private var announced: PeerIdentity?
    /// Received bytes that were not read yet.
    ///
    /// If a write fails while frames are read, SwiftNIO delivers the rest of the socket's bytes
    /// before the write returns.
    private var arrived: [ByteBuffer] = []
    private var isReading = false

    /// - Parameters:
    ///   - isDialler: Whether this server opened the connection.
    ///   - address: The address of the other server.
    ///   - certificate: The certificate of the other server; `nil` for a connection without TLS.
    init(
        _ handshake: Handshake, isDialler: Bool, address: String,
        certificate: PeerCertificate? = nil, network: NetworkContext
    ) {
        self.certificate = certificate
        self.handshake = handshake
        self.isDialler = isDialler
        self.address = address
        self.network = network
    }

    func handlerAdded(context: ChannelHandlerContext) {
        self.context = context
        let limit = TimeAmount(network.settings.handshakeMax)
        deadline = context.eventLoop.assumeIsolated().scheduleTask(in: limit) { [weak self] in
            self?.timedOut()
        }
        if let opening = handshake.opening { send([opening]) }
    }

    func handlerRemoved(context: ChannelHandlerContext) {
        deadline?.cancel()
        self.context = nil
        if let peer = announced.take() { network.delegate.closed(to: peer) }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        arrived.append(unwrapInboundIn(data))
        guard !isReading else { return }
        isReading = true
        defer { isReading = false }
        while !arrived.isEmpty { read(arrived.removeFirst(), context) }
    }

    private func read(_ buffer: ByteBuffer, _ context: ChannelHandlerContext) {
        var bytes = buffer
        do throws(FrameFlaw) {
            while !isClosing, let frame = try next(&bytes) { take(frame, context) }
        } catch {
            fail(error.description)
        }
    }

    private func next(_ bytes: inout ByteBuffer) throws(FrameFlaw) -> Frame? {
        var position = 0
        let frame = try bytes.withUnsafeReadableBytes { bytes throws(FrameFlaw) in
            try reader.read(bytes, at: &position)
        }
        bytes.moveReaderIndex(forwardBy: position)
        return frame
    }

    private func take(_ frame: Frame, _ context: ChannelHandlerContext) {
        guard !handshake.isDone else { return context.fireChannelRead(wrapInboundOut(frame)) }
        do throws(Handshake.Refusal) {
            send(try handshake.receive(frame))
            if handshake.isDone { endHandshake(context) }
        } catch {
            refuse(error)
        }
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard event is PeersChanged else { return context.fireUserInboundEventTriggered(event) }
        guard let peer = handshake.accepted, let reason = network.delegate.judge(peer) else {
            return
        }
        fail(reason)
    }

    private func endHandshake(_ context: ChannelHandlerContext) {
        guard let peer = handshake.other?.identity else { return }
        if certificate?.isMissing == true { return fail("it resumed a TLS session") }
        // Otherwise any server could speak for any other.
        if let node = certificate?.node, !node.utf8.elementsEqual(peer.name.utf8) {
            return fail("its certificate identifies \(node)")
        }
        deadline?.cancel()
        reader.payloadSizeMax = Frame.payloadSizeMax
        // An accepted connection proves nothing about others of the same server: it may call this
        // address, and refuse to replicate to it.
        if isDialler { network.refusals.forget(name) }
        let watch = SilenceWatch(silenceMax: network.settings.silenceMax, asks: isDialler)
        do {
            try context.pipeline.syncOperations.addHandler(watch, position: .before(self))
        } catch {
            // The channel has closed meanwhile.
            return
        }
        context.fireUserInboundEventTriggered(Opened(peer: peer))
        guard self.context != nil else { return }
        // Last, since the delegate may have this connection judged again and closed.
        announced = peer
        network.delegate.opened(to: peer)
    }

    private func send(_ replies: [Handshake.Reply]) {
        guard let context, !replies.isEmpty else { return }
        for reply in replies {
            context.write(wrapOutboundOut(.frame(reply.kind, reply.payload)), promise: nil)
        }
        context.flush()
    }

    // MARK: Closing

    /// The other server in log lines.
    private var name: String {
        if isDialler { return address }
        return handshake.other.map { "\($0.identity.title) at \(address)" } ?? address
    }

    private func refuse(_ refusal: Handshake.Refusal) {
        guard let context, !isClosing else { return }
        isClosing = true
        network.refusals.note(
            refusal.isReceived ? "connection rejected by peer" : "rejected a peer connection",
            server: name, reason: refusal.reason)
        context.fireErrorCaught(ConnectionFlaw("refused: \(refusal.reason)"))
        if refusal.isFinal { network.delegate.dismissed(refusal.reason) }
        guard !refusal.isReceived else { return context.close(promise: nil) }
        let isFinal = handshake.other.map { network.delegate.dismisses($0.identity) } ?? false
        // The deadline also ends a connection whose other side does not read the reason.
        let reason = Array(refusal.reason.utf8.prefix(Frame.handshakeSizeMax))
        context.writeAndFlush(wrapOutboundOut(.frame(isFinal ? .dismissal : .refusal, reason)))
            .assumeIsolated().whenComplete { _ in context.close(promise: nil) }
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        let failure = isDialler ? error.serverTLSFailure : error.tlsFailure
        guard !handshake.isDone, let reason = certificate?.refusal ?? failure else {
            return context.fireErrorCaught(error)
        }
        fail(reason)
    }

    func channelInactive(context: ChannelHandlerContext) {
        // Accepted connections may be health checks, which send nothing.
        if isDialler, !handshake.isDone { fail("closed during the handshake", level: .info) }
        isClosing = true
        context.fireChannelInactive()
    }

    private func timedOut() {
        if isClosing {
            // The refused server has not read the reason.
            context?.close(promise: nil)
        } else {
            fail("no handshake within \(network.settings.handshakeMax)", isTimeout: true)
        }
    }

    /// Closes the connection because of invalid bytes or a silent peer.
    private func fail(_ reason: String, level: Logger.Level = .warning, isTimeout: Bool = false) {
        guard let context, !isClosing else { return }
        isClosing = true
        network.refusals.note(
            "closed a peer connection", server: name, reason: reason, level: level)
        context.fireErrorCaught(ConnectionFlaw(reason, isTimeout: isTimeout))
        context.close(promise: nil)
    }
}
