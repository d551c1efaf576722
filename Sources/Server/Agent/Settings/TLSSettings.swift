// SPDX-License-Identifier: Apache-2.0

internal import Encryption

/// TLS of the ports for clients.
public struct TLSSettings: Sendable, Equatable {
    /// Whether the ports take TLS.
    public enum Mode: String, Sendable, Equatable, CaseIterable {
        /// `required` with a certificate, `off` without one.
        case auto
        case off
        /// TLS and plaintext on the same port.
        case optional
        case required
    }

    /// Whether clients must show a certificate.
    public enum ClientAuthentication: String, Sendable, Equatable, CaseIterable {
        /// `required` with authorities, `none` without them.
        case auto
        case required
        case optional
        case none
    }

    /// The part of a client's certificate that is the name of its principal.
    public enum PrincipalName: String, Sendable, Equatable, CaseIterable {
        /// The `spiffe://` URI, else the common name.
        case name
        /// The subject in RFC 2253 form.
        case dn
    }

    /// The cipher suites that the client ports offer with TLS 1.2.
    public enum Ciphers: String, Sendable, Equatable, CaseIterable {
        case forwardSecret = "forward_secret"
        /// Also those with RSA key exchange.
        case legacy
    }

    /// The path of the server's certificate; empty for none.
    public var certificate = ""
    /// The path of its private key.
    public var key = ""
    /// The path of the authorities that sign the certificates of clients; empty for none.
    public var authorities = ""
    /// The names in the certificates of the cluster's servers; empty for names like the own one.
    public var servers: [String] = []
    /// Whether clients must show a certificate.
    public var clientAuthentication = ClientAuthentication.auto
    /// Whether the ports take TLS.
    public var mode = Mode.auto
    /// The part of a client's certificate that is the name of its principal.
    public var principal = PrincipalName.name
    /// The cipher suites that the client ports offer with TLS 1.2.
    public var ciphers = Ciphers.forwardSecret
    /// The exceptions for the gRPC port.
    public var grpc = Port()
    /// The exceptions for the Kafka port.
    public var kafka = Port()

    /// The exceptions for one port; `auto` stands for the same as on all.
    public struct Port: Sendable, Equatable {
        public var clientAuthentication = ClientAuthentication.auto
        public var mode = Mode.auto
    }

    /// The defaults.
    public init() {}

    /// Whether any port takes TLS, apart from named Kafka listeners.
    var isOn: Bool { TLSProtocol.allCases.contains { mode(of: $0) != .off } }

    /// Whether a port takes TLS; never `auto`.
    func mode(of port: TLSProtocol) -> Mode {
        let own = exceptions(of: port).mode
        let chosen = own == .auto ? mode : own
        return chosen == .auto ? (certificate.isEmpty ? .off : .required) : chosen
    }

    /// The certificates that a port asks its clients for.
    func clients(of port: TLSProtocol) -> ClientCertificates {
        let own = exceptions(of: port).clientAuthentication
        switch own == .auto ? clientAuthentication : own {
        case .auto: return authorities.isEmpty ? .none : .required
        case .required: return .required
        case .optional: return .optional
        case .none: return .none
        }
    }

    private func exceptions(of port: TLSProtocol) -> Port {
        switch port {
        case .grpc: grpc
        case .kafka: kafka
        case .admin, .servers: Port()
        }
    }

    var files: TLSFiles {
        TLSFiles(certificate: certificate, key: key, authorities: authorities)
    }

    /// TLS with the other servers of the cluster; `nil` without TLS.
    func servers(_ contexts: TLSContexts) -> ServerTLS? {
        let mode = mode(of: .servers)
        guard mode != .off else { return nil }
        return ServerTLS(contexts, names: ServerNames(servers), isOptional: mode == .optional)
    }
}

extension Settings {
    /// Whether clients on other machines may connect to a port without TLS, or cannot.
    func allowsPlaintext(on port: TLSProtocol) -> Bool {
        listen.insecureAllowPlaintext || tls.mode(of: port) == .required
    }

    /// The options of TLS that apply to all ports.
    var tlsOptions: TLSOptions {
        var options = TLSOptions()
        options.principal = tls.principal == .dn ? .distinguishedName : .name
        options.offersLegacyCiphers = tls.ciphers == .legacy
        if listen.peersAddress != nil, tls.mode(of: .servers) != .off {
            options.servers = ServerNames(tls.servers)
            options.node = nodeID
        }
        let advertised = [
            (TLSProtocol.grpc, listen.grpcAdvertise), (.kafka, listen.kafkaAdvertise),
        ].filter { tls.mode(of: $0.0) != .off }.map { $0.1 }
        let named = namedKafkaPorts.filter { $0.tlsMode != .off }
        options.namedKafkaClients = Set(named.map(\.clients))
        for address in advertised + named.map(\.advertise) {
            guard let host = ListenAddress(address)?.host, !options.advertisedHosts.contains(host)
            else { continue }
            options.advertisedHosts.append(host)
        }
        return options
    }

    /// TLS of a port for clients; `nil` without TLS.
    func tlsPort(_ contexts: TLSContexts, for name: TLSProtocol) -> TLSPort? {
        let mode = tls.mode(of: name)
        guard mode != .off else { return nil }
        // The other servers forward requests to the gRPC port, and connect to no other client port.
        let acceptsServers = name == .grpc && listen.peersAddress != nil
        return TLSPort(
            contexts, for: name, takesPlaintext: mode == .optional,
            servers: acceptsServers ? ServerNames(tls.servers) : nil)
    }
}
