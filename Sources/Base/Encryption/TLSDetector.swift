// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import NIOSSL

/// Tells TLS from plaintext by the first byte of a connection, adds TLS if needed, and goes away.
///
///     0x16 ──────────────▶ TLS: the type of a handshake record (RFC 8446 5.1)
///     any other byte ────▶ plaintext: HTTP/2 begins with `P`, the length of a Kafka request with
///                          at most 0x40
///
/// HTTP/2 writes its settings as soon as the connection is open. They are kept back until the byte
/// is there, or a client of TLS would get them in plaintext. The handlers behind limit the time
/// until then.
///
/// Owned by the connection's event loop.
final class TLSDetector: ChannelDuplexHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer
    typealias InboundOut = ByteBuffer
    typealias OutboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    private static let handshake: UInt8 = 0x16

    private let limits: HandshakeLimits
    private let keys: KeyTable
    private let makeTLS: () -> NIOSSLServerHandler
    private var held: [(bytes: ByteBuffer, promise: EventLoopPromise<Void>?)] = []
    private var hasHeldFlush = false
    private var isDecided = false

    init(
        limits: HandshakeLimits, keys: KeyTable, makeTLS: @escaping () -> NIOSSLServerHandler
    ) {
        self.limits = limits
        self.keys = keys
        self.makeTLS = makeTLS
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        let bytes = unwrapInboundIn(data)
        let first = bytes.getInteger(at: bytes.readerIndex, as: UInt8.self)
        let held = held
        self.held = []
        // From here on, answers to these bytes go out at once.
        isDecided = true
        do {
            if first == Self.handshake {
                let tls = makeTLS()
                let pipeline = context.pipeline.syncOperations
                try pipeline.addHandlers(
                    [HandshakeGate(limits), tls, KeyCheck(keys)], position: .after(self))
                // The writes came from the handlers behind TLS, so TLS has to see them.
                let tlsContext = try pipeline.context(handler: tls)
                for (bytes, promise) in held {
                    tls.write(context: tlsContext, data: wrapOutboundOut(bytes), promise: promise)
                }
                if hasHeldFlush { tls.flush(context: tlsContext) }
            } else {
                for (bytes, promise) in held {
                    context.write(wrapOutboundOut(bytes), promise: promise)
                }
                if hasHeldFlush { context.flush() }
            }
        } catch {
            // The connection is closed already.
            for (_, promise) in held { promise?.fail(error) }
            return context.close(promise: nil)
        }
        context.fireChannelRead(data)
        // Fails only if the handler is removed already, by the end of the connection.
        context.pipeline.syncOperations.removeHandler(self).whenFailure { _ in }
    }

    func write(context: ChannelHandlerContext, data: NIOAny, promise: EventLoopPromise<Void>?) {
        if isDecided {
            context.write(data, promise: promise)
        } else {
            held.append((unwrapOutboundIn(data), promise))
        }
    }

    func flush(context: ChannelHandlerContext) {
        if isDecided { context.flush() } else { hasHeldFlush = true }
    }

    func channelInactive(context: ChannelHandlerContext) {
        for (_, promise) in held { promise?.fail(ChannelError.ioOnClosedChannel) }
        held = []
        context.fireChannelInactive()
    }
}
