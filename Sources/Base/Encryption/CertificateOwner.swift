// SPDX-License-Identifier: Apache-2.0

public import NIOCore
internal import NIOSSL

/// The owner of the certificate that the other side of a connection has shown.
public struct CertificateOwner: Sendable, Equatable {
    /// The name of the principal, as ``TLSOptions/principal`` selects it.
    public var name: String
    /// The end of the certificate, in seconds since 1970.
    public var validUntil: Int
    /// Whether the handshake verified the certificate as that of a server of the cluster.
    var isServer: Bool

    /// Reads the certificate of a connection whose TLS handshake has ended, on its event loop.
    ///
    /// `nil` without TLS, without a certificate, and for one that has no name or several. The handshake
    /// has checked everything else. A resumed session has the certificate of the first one, and is never
    /// that of a server: servers do not resume sessions.
    public init?(of connection: ChannelPipeline.SynchronousOperations) {
        // The port takes plaintext as well, and this connection is one without TLS.
        guard let tls = try? connection.handler(type: NIOSSLHandler.self),
            let shown = tls.peerCertificate
        else { return nil }
        // A certificate that cannot be decoded has no name.
        guard let certificate = try? DecodedCertificate(shown) else { return nil }
        // Connections on the port between servers have no such handler.
        let client = try? connection.handler(type: ClientCertificateHandler.self)
        let subject = client?.principal == .distinguishedName ? certificate.subject.text : ""
        guard let name = subject.isEmpty ? certificate.name : subject else { return nil }
        self.name = name
        validUntil = certificate.notAfter
        isServer = client?.certificate.isServer ?? false
    }
}
