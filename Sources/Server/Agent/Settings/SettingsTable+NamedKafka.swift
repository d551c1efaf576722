// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Sasl

/// The keys of named Kafka listeners, which exist for each name that a source of settings uses.
extension SettingsTable {
    static let namedKafkaSection = NamedSection(
        title: "Named Kafka listeners", subject: "A listener", prefix: NamedListener.keyPrefix,
        definitions: namedKafka)

    /// The longest advertised address: a DNS name, a colon and a port.
    private static let advertisedBytesMax = 253 + 6

    /// The keys of one listener.
    static func namedKafka(_ name: String) -> [SettingDefinition] {
        let prefix = NamedListener.keyPrefix + name
        return [
            .listener(
                "\(prefix).address", \.listen[named: name].address,
                about: """
                    Listen address of an additional Kafka listener. Its clients receive each \
                    server's address for the listener of the same name. NAME is \
                    \(NamedSection.nameRange); environment variables use _ for -. A server can have at \
                    most \(NamedListener.countMax). Non-loopback addresses require TLS or \
                    insecure_allow_plaintext.
                    """),
            .text(
                "\(prefix).advertise", \.listen[named: name].advertise,
                range: "host:port, or empty",
                about: """
                    Address advertised to clients of this listener. If empty, the listen address \
                    is used.
                    """,
                isValid: {
                    $0.isEmpty || $0.utf8.count <= advertisedBytesMax && ListenAddress($0) != nil
                }),
            .choice(
                "\(prefix).tls.mode", \.listen[named: name].tls.mode,
                about: """
                    tls.mode for this listener; auto inherits the value of the default Kafka port. \
                    All listeners use tls.cert, tls.key and tls.ca.
                    """),
            .choice(
                "\(prefix).tls.client_auth", \.listen[named: name].tls.clientAuthentication,
                about: """
                    tls.client_auth for this listener; auto inherits the value of the default \
                    Kafka port.
                    """),
            SettingDefinition(
                "\(prefix).sasl.mechanisms", \.listen[named: name].saslMechanisms,
                range: "any of \(text(of: SaslMechanism.allCases)), or none, or auto",
                about: """
                    SASL mechanisms for this listener; auto inherits kafka.sasl.mechanisms, and \
                    none or an empty list disables SASL. Changes apply to new connections.
                    """,
                takesList: true,
                render: { (list: [SaslMechanism]?) -> String in
                    list.map { $0.isEmpty ? "none" : text(of: $0) } ?? "auto"
                },
                parse: { (value: String) -> [SaslMechanism]?? in
                    switch value.lowercased() {
                    case "auto": return .some(nil)
                    case "none": return .some([])
                    default: return mechanisms(in: value).map(Optional.some)
                    }
                }
            ).shared.reloaded,
        ]
    }
}
