// SPDX-License-Identifier: Apache-2.0

package import NIOCore
internal import NIOSSL
internal import NIOTLS

/// Closes a connection unless the server's certificate has the host name that was dialled.
///
/// NIOSSL also accepts a certificate for the IP address that the name resolves to, which leaves the
/// decision to DNS. Owned by the connection's event loop.
package final class HostNameCheck: ChannelInboundHandler {
    package typealias InboundIn = ByteBuffer

    private let host: String

    private init(of host: String) { self.host = host }

    /// Adds the check to a connection with TLS, before its handshake.
    package static func add(to connection: any Channel, of host: String) throws {
        let pipeline = connection.pipeline.syncOperations
        let tls = try pipeline.handler(type: NIOSSLHandler.self)
        try pipeline.addHandler(HostNameCheck(of: host), position: .after(tls))
    }

    /// Whether a connection passes the check after its handshake; one without TLS does.
    package static func accepts(_ connection: any Channel, to host: String) -> Bool {
        // Both fail only for what is absent. NIOSSL has checked an IP address.
        guard let tls = try? connection.pipeline.syncOperations.handler(type: NIOSSLHandler.self),
            !host.contains(":"), (try? SocketAddress(ipAddress: host, port: 0)) == nil
        else { return true }
        // A certificate that cannot be read names nobody.
        guard let shown = tls.peerCertificate, let certificate = try? DecodedCertificate(shown)
        else { return false }
        // Without alternative names, NIOSSL has compared the common name.
        guard certificate.alternativeNames?.isEmpty != true else { return true }
        let name = (host.hasSuffix(".") ? host.dropLast() : host[...]).lowercased()
        let wildcard = "*" + name.drop { $0 != "." }
        return certificate.hostNames.contains { $0 == name || $0 == wildcard && $0 != "*" }
    }

    package func userInboundEventTriggered(context: ChannelHandlerContext, event: Any) {
        guard case .handshakeCompleted? = event as? TLSUserEvent,
            !Self.accepts(context.channel, to: host)
        else { return context.fireUserInboundEventTriggered(event) }
        context.fireErrorCaught(NIOSSLError.unableToValidateCertificate)
        context.close(promise: nil)
    }
}
