// SPDX-License-Identifier: Apache-2.0

internal import NIOCore
internal import NIOSSL
internal import NIOTLS

/// Closes a connection unless the server's certificate has the host name that was dialled.
///
/// NIOSSL also accepts a certificate for the IP address that the name resolves to, which leaves the
/// decision to DNS. Owned by the connection's event loop.
final class HostNameCheck: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer

    private let host: String

    init(of host: String) {
        self.host = (host.hasSuffix(".") ? host.dropLast() : host[...]).lowercased()
    }

    func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case .handshakeCompleted? = event as? TLSUserEvent, !isNamed(in: context) else {
            return context.fireUserInboundEventTriggered(event)
        }
        context.fireErrorCaught(NIOSSLError.unableToValidateCertificate)
        context.close(promise: nil)
    }

    private func isNamed(in context: ChannelHandlerContext) -> Bool {
        // A certificate that cannot be read names nobody.
        guard let shown = try? context.pipeline.syncOperations.nioSSL_peerCertificate(),
            let certificate = try? DecodedCertificate(shown)
        else { return false }
        // Without alternative names, NIOSSL has compared the common name.
        guard certificate.alternativeNames?.isEmpty != true else { return true }
        let wildcard = "*" + host.drop { $0 != "." }
        return certificate.hostNames.contains { $0 == host || $0 == wildcard && $0 != "*" }
    }
}
