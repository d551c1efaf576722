// SPDX-License-Identifier: Apache-2.0

internal import NIOCore

/// Keeps the result of verifying a client's certificate with the connection.
///
/// ``CertificateOwner`` reads it from the pipeline. If the certificate is refused, the handlers behind
/// receive the reason in place of the TLS library's error, which has none.
///
/// Owned by the connection's event loop.
final class ClientCertificateHandler: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    let certificate = PeerCertificate()
    let principal: TLSOptions.Principal

    init(principal: TLSOptions.Principal) { self.principal = principal }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        guard error.tlsFailure != nil, let failure = certificate.failure else {
            return context.fireErrorCaught(error)
        }
        context.fireErrorCaught(failure)
    }
}
