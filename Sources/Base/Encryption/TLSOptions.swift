// SPDX-License-Identifier: Apache-2.0

/// The settings of a server's TLS that apply to all of its ports.
public struct TLSOptions: Sendable {
    /// The part of a client's certificate that is the name of its principal.
    public enum Principal: Sendable {
        /// The one `spiffe://` URI, else the one common name.
        case name
        /// The subject in RFC 2253 form; the `spiffe://` URI if the subject is empty.
        case distinguishedName
    }

    public var principal = Principal.name
    /// Whether the client ports also offer TLS 1.2 cipher suites without forward secrecy.
    public var offersLegacyCiphers = false
    /// The names of the cluster's servers; `nil` unless this server connects to others with TLS.
    public var servers: ServerNames?
    /// The `node.id` of this server, which a certificate for a single server must name.
    public var node = ""
    /// The hosts that clients are told to connect to.
    public var advertisedHosts: [String] = []
    /// The certificates that named Kafka listeners ask their clients for.
    public var namedKafkaClients: Set<ClientCertificates> = []

    /// The defaults.
    public init() {}
}
