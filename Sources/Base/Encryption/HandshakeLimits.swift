// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import Sockets
internal import Synchronization

/// Limits the TLS handshakes that begin on a port in a second, which cost a signature each.
///
/// The limit of an address comes first, so that a single one cannot use up that of the port. Any
/// event loop may call.
final class HandshakeLimits: Sendable {
    private struct State {
        /// When another handshake could begin if all had come one by one, at an even pace.
        var port = NIODeadline.uptimeNanoseconds(0)
        var addresses: [AddressBlock: NIODeadline] = [:]
        /// The number of addresses at which those without recent handshakes are forgotten.
        var addressesMax = 1024
    }

    static let perAddressMax: Int64 = 50
    static let perPortMax: Int64 = 1000

    private let state = Mutex(State())

    /// Counts a handshake, unless it has to wait.
    func begin(from address: AddressBlock, at now: NIODeadline) -> Bool {
        state.withLock { state in
            let last = state.addresses[address] ?? now
            guard let own = Self.next(after: last, perSecond: Self.perAddressMax, at: now),
                let port = Self.next(after: state.port, perSecond: Self.perPortMax, at: now)
            else { return false }
            state.port = port
            state.addresses[address] = own
            if state.addresses.count > state.addressesMax {
                state.addresses = state.addresses.filter { $0.value > now }
                state.addressesMax = max(1024, 2 * state.addresses.count)
            }
            return true
        }
    }

    /// The limit allows one second's handshakes at once, and then as many as the pace does.
    private static func next(
        after last: NIODeadline, perSecond: Int64, at now: NIODeadline
    ) -> NIODeadline? {
        let next = max(last, now) + .nanoseconds(1_000_000_000 / perSecond)
        return next <= now + .seconds(1) ? next : nil
    }
}

/// Keeps a client's first bytes from the TLS handler until the handshake may begin, and goes away.
///
/// A client over the limit waits instead of being refused: after a restart thousands connect at once,
/// and would all try again. The handlers behind limit the time until the end of the handshake.
///
/// Owned by the connection's event loop.
final class HandshakeGate: ChannelDuplexHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private let limits: HandshakeLimits
    /// The bytes of a client that waits.
    private var held: ByteBuffer?
    private var isReadHeld = false
    private var nextTry: Scheduled<Void>?
    /// Whether the client has sent anything.
    private(set) var hasReceived = false

    init(_ limits: HandshakeLimits) { self.limits = limits }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        var bytes = unwrapInboundIn(data)
        hasReceived = true
        if held == nil {
            held = bytes
            tryToBegin(context)
        } else {
            held?.writeBuffer(&bytes)
        }
    }

    func read(context: ChannelHandlerContext) {
        if held == nil { context.read() } else { isReadHeld = true }
    }

    func channelInactive(context: ChannelHandlerContext) {
        nextTry?.cancel()
        context.fireChannelInactive()
    }

    private func tryToBegin(_ context: ChannelHandlerContext) {
        guard let bytes = held else { return }
        let address = AddressBlock(context.remoteAddress)
        guard limits.begin(from: address, at: context.eventLoop.now) else {
            // Turns are not reserved: clients that give up would take them from others.
            let bound = NIOLoopBound((self, context), eventLoop: context.eventLoop)
            let pause = TimeAmount.milliseconds(.random(in: 50...150))
            nextTry = context.eventLoop.scheduleTask(in: pause) {
                let (gate, context) = bound.value
                gate.tryToBegin(context)
            }
            return
        }
        held = nil
        if isReadHeld { context.read() }
        context.fireChannelRead(wrapInboundOut(bytes))
        // The end of the read that brought the bytes may have passed already.
        if nextTry != nil { context.fireChannelReadComplete() }
        // Fails only if the handler is removed already, by the end of the connection.
        context.pipeline.syncOperations.removeHandler(self).whenFailure { _ in }
    }
}
