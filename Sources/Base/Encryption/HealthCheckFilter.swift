// SPDX-License-Identifier: Apache-2.0

internal import NIOCore

/// Drops the handshake error of a client that leaves without sending a byte, as TCP health checks do.
///
/// It sits behind the TLS handler, and removes itself at the first decrypted bytes.
///
/// Owned by the connection's event loop.
final class HealthCheckFilter: ChannelInboundHandler, RemovableChannelHandler {
    typealias InboundIn = ByteBuffer

    private let gate: HandshakeGate

    init(behind gate: HandshakeGate) { self.gate = gate }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        if gate.hasReceived || !error.isEndDuringHandshake { context.fireErrorCaught(error) }
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        context.fireChannelRead(data)
        // Fails only if the handler is removed already, by the end of the connection.
        context.pipeline.syncOperations.removeHandler(self).whenFailure { _ in }
    }
}
