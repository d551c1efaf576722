// SPDX-License-Identifier: Apache-2.0

public import NIOCore
internal import NIOSSL

/// TLS on one port of a server.
public struct TLSPort: Sendable {
    private let contexts: TLSContexts
    private let name: TLSProtocol
    private let takesPlaintext: Bool
    private let servers: ServerNames?
    private let clients: ClientCertificates?
    private let limits = HandshakeLimits()

    /// TLS for a port that speaks a protocol.
    ///
    /// - Parameters:
    ///   - takesPlaintext: Whether clients may also do without TLS.
    ///   - servers: The other servers of the cluster, whose certificates are accepted although they
    ///     are not for clients.
    ///   - clients: For a named Kafka listener, one of ``TLSOptions/namedKafkaClients``.
    public init(
        _ contexts: TLSContexts, for name: TLSProtocol, takesPlaintext: Bool,
        servers: ServerNames? = nil, asking clients: ClientCertificates? = nil
    ) {
        self.clients = clients
        self.servers = servers
        self.contexts = contexts
        self.name = name
        self.takesPlaintext = takesPlaintext
    }

    /// Adds TLS to a new connection, in front of its other handlers.
    ///
    /// Call it on the connection's event loop, before the connection is active.
    public func secure(_ connection: any Channel) throws {
        let pipeline = connection.pipeline.syncOperations
        let client = ClientCertificateHandler(principal: contexts.options.principal)
        let certificate = client.certificate
        try pipeline.addHandler(client, position: .first)
        if takesPlaintext {
            try pipeline.addHandler(
                TLSDetector(limits: limits, keys: contexts.keys) { makeHandler(certificate) },
                position: .first)
        } else {
            let gate = HandshakeGate(limits)
            try pipeline.addHandlers(
                [
                    gate, makeHandler(certificate), HealthCheckFilter(behind: gate),
                    KeyCheck(contexts.keys),
                ],
                position: .first)
        }
    }

    /// The ``KeyFingerprint`` of the certificate that a client has shown; `nil` without one.
    public func key(of connection: any Channel) -> [UInt8]? { contexts.keys.key(of: connection) }

    /// Whether a client of the port is another server of the cluster.
    public func isServer(_ owner: CertificateOwner) -> Bool { owner.isServer }

    private func makeHandler(_ certificate: PeerCertificate) -> NIOSSLServerHandler {
        // The context is taken first. If the files change in between, a session that the old
        // authorities verified must not get a ticket of the new context.
        let context = contexts.context(for: name, asking: clients)
        let check = contexts.check(
            for: servers == nil ? .client : .clientOrServer, servers ?? ServerNames([]))
        return NIOSSLServerHandler(
            context: context,
            customVerificationCallbackWithMetadata: check.callback(noting: certificate))
    }
}
