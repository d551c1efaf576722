// SPDX-License-Identifier: Apache-2.0

public import NIOCore
internal import NIOSSL

/// Mutual TLS between the servers of a cluster.
public struct ServerTLS: Sendable {
    private let contexts: TLSContexts
    private let names: ServerNames
    /// Whether some servers may not have TLS yet.
    public let isOptional: Bool
    private let limits = HandshakeLimits()

    /// TLS with the contexts of a server.
    ///
    /// - Parameter names: The names of the servers; without any, those like the own certificate's.
    public init(_ contexts: TLSContexts, names: ServerNames, isOptional: Bool) {
        self.contexts = contexts
        self.names = names
        self.isOptional = isOptional
    }

    /// Adds TLS to an accepted connection, in front of its other handlers.
    ///
    /// - Returns: The certificate of the other server, once the handshake has ended.
    public func accept(_ connection: any Channel) throws -> PeerCertificate {
        let certificate = PeerCertificate()
        let makeHandler = {
            certificate.expect()
            return NIOSSLServerHandler(
                context: contexts.context(for: .servers),
                customVerificationCallbackWithMetadata: check.callback(noting: certificate))
        }
        let pipeline = connection.pipeline.syncOperations
        if isOptional {
            try pipeline.addHandler(
                TLSDetector(limits: limits, keys: contexts.keys, makeTLS: makeHandler),
                position: .first)
        } else {
            let gate = HandshakeGate(limits)
            try pipeline.addHandlers(
                [gate, makeHandler(), HealthCheckFilter(behind: gate), KeyCheck(contexts.keys)],
                position: .first)
        }
        return certificate
    }

    /// Adds TLS to a connection to another server, in front of its other handlers.
    ///
    /// - Returns: The certificate of the other server, once the handshake has ended.
    public func dial(_ connection: any Channel) throws -> PeerCertificate {
        let certificate = PeerCertificate()
        let tls = try NIOSSLClientHandler(
            context: contexts.context(for: .servers), serverHostname: nil,
            customVerificationCallbackWithMetadata: check.callback(noting: certificate))
        try connection.pipeline.syncOperations.addHandlers(
            [tls, KeyCheck(contexts.keys)], position: .first)
        return certificate
    }

    /// A function that adds TLS to a new connection to another server's gRPC port.
    public var connector: @Sendable (any Channel) -> EventLoopFuture<Void> {
        { connection in
            connection.eventLoop.makeCompletedFuture { _ = try dial(connection) }
        }
    }

    private var check: CertificateCheck { contexts.check(for: .server, names) }
}
