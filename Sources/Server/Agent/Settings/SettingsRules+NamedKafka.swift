// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Encryption
internal import Faults

extension SettingsRules {
    /// The rules for the named Kafka listeners of some settings.
    static func namedKafka(in loaded: LoadedSettings) -> [Rule] {
        let ports = loaded.settings.namedKafkaPorts
        let count = Rule(
            keys: ports.map { $0.key("address") },
            demand: "at most \(NamedListener.countMax) named Kafka listeners are allowed",
            holds: { _ in ports.count <= NamedListener.countMax })
        // Otherwise the settings under a misspelled name would be ignored.
        let addresses = loaded.entries.filter {
            $0.key.hasPrefix(NamedListener.keyPrefix) && $0.key.hasSuffix(".address")
        }.map { entry in
            Rule(
                keys: [entry.key], demand: "a named Kafka listener requires an address",
                hint: "Set \(entry.key); none disables the listener.",
                holds: { _ in entry.source != .defaults || entry.value != "none" })
        }
        return [count] + addresses + ports.flatMap(portRules)
    }

    /// The same rules as for the default Kafka port.
    private static func portRules(_ port: NamedKafkaPort) -> [Rule] {
        [
            Rule(
                keys: [port.key("address")],
                demand: "without TLS, \(port.key("address")) must be a loopback address",
                code: .plaintextRefused,
                hint: tlsHint,
                holds: { $0.allowsRemoteClients(on: port) || port.address.isLoopback != false }),
            dialable(port.key("advertise"), \ListenSettings.[named: port.name].advertise),
            Rule(
                keys: [port.key("tls.mode"), "tls.cert"], demand: "TLS requires a certificate",
                hint: "Set tls.cert and tls.key.",
                holds: { port.tlsMode == .off || !$0.tls.certificate.isEmpty }),
            Rule(
                keys: [port.key("tls.client_auth"), "tls.ca"],
                demand: "verifying client certificates requires a CA certificate",
                hint: "Set tls.ca.",
                holds: { port.clients == .none || !$0.tls.authorities.isEmpty }),
            Rule(
                keys: [port.key("tls.mode"), port.key("tls.client_auth")],
                demand: "client certificates require TLS",
                hint: "Set \(port.key("tls.mode")) to required.",
                holds: { settings in
                    port.tlsMode != .off
                        || settings.listen[named: port.name].tls.clientAuthentication != .required
                }),
            Rule(
                keys: [port.key("sasl.mechanisms"), "auth.required"],
                demand: "with auth.required, every Kafka listener must require authentication",
                hint:
                    "Set \(port.key("sasl.mechanisms")), or require TLS with client certificates.",
                holds: { !$0.requiresAuthentication || port.requiresAuthentication }),
        ]
    }
}
