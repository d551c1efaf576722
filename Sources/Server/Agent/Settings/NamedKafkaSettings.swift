// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Encryption
public import Sasl

/// The settings of a named Kafka listener; those left out are as on the default Kafka port.
public struct NamedKafkaSettings: Sendable, Equatable {
    /// Address and port; port 0 for any free port, `nil` for a listener that is turned off.
    public var address: ListenAddress?
    /// The address that clients are told to connect to; empty for the address that is listened on.
    public var advertise = ""
    /// The exceptions from TLS of the default Kafka port.
    public var tls = TLSSettings.Port()
    /// The ways in which clients can log in; `nil` for those of the default Kafka port.
    public var saslMechanisms: [SaslMechanism]?

    /// The defaults.
    public init() {}
}

/// A named Kafka listener that is turned on, with the values in effect.
struct NamedKafkaPort: Sendable {
    var name: String
    var address: ListenAddress
    var advertise: String
    /// Never `auto`.
    var tlsMode: TLSSettings.Mode
    var clients: ClientCertificates
    var saslMechanisms: [SaslMechanism]

    /// Whether every client needs a password or a certificate.
    var requiresAuthentication: Bool {
        !saslMechanisms.isEmpty || tlsMode == .required && clients == .required
    }

    /// The full key of one of the listener's settings, such as `tls.mode`.
    func key(_ setting: String) -> String { "\(NamedListener.keyPrefix)\(name).\(setting)" }
}

extension Settings {
    /// The named Kafka listeners that are turned on, sorted by name.
    var namedKafkaPorts: [NamedKafkaPort] {
        listen.namedKafka.keys.sorted().compactMap { name in
            let own = listen[named: name]
            guard let address = own.address else { return nil }
            var merged = tls
            if own.tls.mode != .auto { merged.kafka.mode = own.tls.mode }
            if own.tls.clientAuthentication != .auto {
                merged.kafka.clientAuthentication = own.tls.clientAuthentication
            }
            return NamedKafkaPort(
                name: name, address: address, advertise: own.advertise,
                tlsMode: merged.mode(of: .kafka), clients: merged.clients(of: .kafka),
                saslMechanisms: own.saslMechanisms ?? kafka.saslMechanisms)
        }
    }

    /// Whether a named listener may have an address that other machines can reach.
    func allowsRemoteClients(on port: NamedKafkaPort) -> Bool {
        listen.insecureAllowPlaintext || port.tlsMode == .required
    }
}

extension ListenSettings {
    /// The settings of a named Kafka listener; the defaults for an unknown name.
    subscript(named name: String) -> NamedKafkaSettings {
        get { namedKafka[name] ?? NamedKafkaSettings() }
        set { namedKafka[name] = newValue }
    }
}
