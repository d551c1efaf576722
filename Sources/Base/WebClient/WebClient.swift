// SPDX-License-Identifier: Apache-2.0

// The configuration of all HTTP clients: for buckets, token issuers, trace collectors and other
// schema registries.

package import AsyncHTTPClient
internal import Encryption
package import NIOCore
package import NIOSSL

extension HTTPClient.Configuration {
    /// The configuration of a client that connects only to one host, whose certificate must name it.
    ///
    /// The client follows no redirects, which could take credentials elsewhere, and makes no spans.
    ///
    /// - Parameters:
    ///   - roots: The trusted CAs; `nil` for those of the system.
    ///   - legacyCiphers: Whether TLS 1.2 may do without forward secrecy.
    ///   - prepare: Called with each verified connection.
    package init(
        host: String, trusting roots: NIOSSLTrustRoots?, legacyCiphers: Bool = true,
        prepare: (@Sendable (any Channel) -> EventLoopFuture<Void>)? = nil
    ) {
        var tls = TLSConfiguration.base(legacyCiphers: legacyCiphers)
        tls.trustRoots = roots ?? .default
        self.init(tlsConfiguration: tls, redirectConfiguration: .disallow)
        tracing.tracer = nil
        connectionPool.retryConnectionEstablishment = false
        // The check below sees no connection of HTTP/2.
        httpVersion = .http1Only
        // Runs after the handshake, and before the first request.
        http1_1ConnectionDebugInitializer = { connection in
            guard HostNameCheck.accepts(connection, to: host) else {
                // The library would leave it open, and traps if it closes during a backoff.
                connection.close(promise: nil)
                return connection.closeFuture.flatMapThrowing {
                    throw NIOSSLError.unableToValidateCertificate
                }
            }
            return prepare?(connection) ?? connection.eventLoop.makeSucceededVoidFuture()
        }
    }
}
