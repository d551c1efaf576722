// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Crypto
internal import Encryption
internal import Sasl
internal import Tokens

extension Settings {
    /// The values that the cluster's status compares between servers; equal settings give equal texts.
    var shared: [TopicOverride] {
        let issuers = tokens.issuers.map(\.name)
        let definitions =
            SettingsTable.definitions + issuers.flatMap(SettingsTable.issuerSection.definitions)
        var values = definitions.filter(\.isShared).map { definition in
            TopicOverride(name: definition.key, value: sharedValue(of: definition))
        }
        // Servers of earlier releases report none of these.
        if remote == nil { values.removeAll { $0.name.hasPrefix("remote.") } }
        values.append(TopicOverride(name: "auth.issuers", value: issuers.joined(separator: ", ")))
        values.append(
            TopicOverride(
                name: ServerSettingsReview.recordLimitName,
                value: SettingText.text(bytes: limits.recordBytes)))
        let named = namedKafkaPorts.flatMap(Self.sharedValues)
        values += named
        guard listen.kafkaAddress != nil else {
            if !named.isEmpty { return values.filter { $0.name != "kafka.sasl.mechanisms" } }
            // The status names the missing listener. The server still coordinates groups.
            return values.filter {
                !$0.name.hasPrefix("kafka.") || $0.name.hasPrefix("kafka.groups.")
                    || $0.name.hasPrefix("kafka.transactions.")
            }
        }
        // A Kafka client uses one protocol for all servers; `optional` suits both.
        let mode = tls.mode(of: .kafka)
        return mode == .optional
            ? values : values + [TopicOverride(name: "tls.kafka.mode", value: mode.rawValue)]
    }

    /// The values in effect; the status also learns from them which listeners a server has.
    private static func sharedValues(of port: NamedKafkaPort) -> [TopicOverride] {
        let mechanisms = Set(port.saslMechanisms.map(\.rawValue)).sorted().joined(separator: ", ")
        let sasl = TopicOverride(name: port.key("sasl.mechanisms"), value: mechanisms)
        let mode = TopicOverride(name: port.key("tls.mode"), value: port.tlsMode.rawValue)
        return port.tlsMode == .optional ? [sasl] : [sasl, mode]
    }

    private func sharedValue(of definition: SettingDefinition) -> String {
        let text = definition.read(self)
        guard definition.takesList, !text.isEmpty else { return text }
        let list = Set(text.split(separator: ", ")).sorted().joined(separator: ", ")
        guard definition.key == "auth.admins" else { return list }
        // The right to read the status does not include the names of administrators.
        return "list " + Hexadecimal.text(Array(SHA256.hash(data: Array(list.utf8)))[..<4])
    }
}
