// SPDX-License-Identifier: Apache-2.0

/// The settings of Kafka's clients and of rpk, with their equivalents in `client.yaml`.
enum ForeignClientSettings {
    private static let hints: [(names: [String], hint: String)] = [
        (
            ["bootstrap.servers", "metadata.broker.list", "brokers"],
            "Use server, with the gRPC port, which is 8400 by default."
        ),
        (
            ["security.protocol", "tls.enabled"],
            "Set tls.ca for TLS, or prefix the address in server with https://."
        ),
        (["ssl.ca.location", "ssl.truststore.location", "tls.ca_file"], "Use tls.ca, a PEM file."),
        (
            ["ssl.certificate.location", "ssl.keystore.location", "tls.cert_file"],
            "Use tls.cert and tls.key, which are PEM files."
        ),
        (["ssl.key.location", "tls.key_file"], "Use tls.key, a PEM file."),
        (
            [
                "sasl.username", "sasl.user", "sasl.password", "sasl.jaas.config", "sasl.mechanism",
                "sasl.mechanisms",
            ],
            "Use auth.user and auth.password_file."
        ),
    ]

    /// The hint for a key, which may stand below a context or a section of rpk.
    static func hint(for key: String) -> String? {
        hints.first { $0.names.contains { key == $0 || key.hasSuffix(".\($0)") } }?.hint
    }
}
