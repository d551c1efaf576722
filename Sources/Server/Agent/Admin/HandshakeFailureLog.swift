// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Encryption
internal import Logging
internal import NIOCore
internal import Sockets

/// Records why a TLS handshake on the admin port failed, in the log and for `cordwood clients`.
///
/// Owned by the connection's event loop.
final class HandshakeFailureLog: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let host: String
    private let clients: ClientTable
    private let logger: Logger

    init(remote: SocketAddress?, clients: ClientTable, logger: Logger) {
        host = remote?.hostAndZone ?? "unknown"
        self.clients = clients
        self.logger = logger
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        // TCP health checks connect and leave, which is not a failure.
        if !error.isEndDuringHandshake, let reason = error.tlsFailure {
            logger.info(
                "closed an admin connection",
                metadata: ["client": "\(host)", "reason": "\(reason)"])
            clients.noteRefusal(at: host, because: reason)
        }
        context.fireErrorCaught(error)
    }
}
