// SPDX-License-Identifier: Apache-2.0

extension SettingsTable {
    /// TLS of the ports for clients.
    static let tls: [SettingDefinition] = [
        .path(
            "tls.cert", \.tls.certificate, isOptional: true,
            about: """
                The server's certificate in PEM form, followed by the authorities between it and the \
                root, if there are any. With it and tls.key, gRPC and Kafka clients connect with TLS \
                1.2 or 1.3. The files of TLS are read again every 10 seconds and at SIGHUP: new \
                connections use what has changed, open ones stay. An expired or otherwise unusable \
                certificate does not replace a valid one.
                """),
        .path(
            "tls.key", \.tls.key, isOptional: true,
            about: "The private key of the certificate in PEM form, without a password."),
        .path(
            "tls.ca", \.tls.authorities, isOptional: true,
            about: """
                The authorities that sign the certificates of clients and other servers, in PEM form. Several may be \
                in the file, such as an old one and its successor.
                """),
        .choice(
            "tls.client_auth", \.tls.clientAuthentication,
            about: """
                Whether a client must show a certificate that tls.ca has signed: auto requires one \
                where tls.ca is set. With optional a client may have none, but not an invalid one.
                """),
        .choice(
            "tls.principal", \.tls.principal,
            about: """
                The principal of a client with a certificate. With name it is the spiffe:// URI, or else \
                the common name. With dn it is the subject in RFC 2253 form, as in Kafka: \
                CN=orders,O=Example. Use the same value on all servers.
                """
        ).shared,
        .choice(
            "tls.ciphers", \.tls.ciphers,
            about: """
                The TLS 1.2 cipher suites of the client ports. With legacy they include RSA key exchange, \
                for old clients: anyone who later obtains the server's key can decrypt such connections.
                """),
        SettingDefinition(
            "tls.servers", \.tls.servers, range: "names, several with commas between, or nothing",
            about: """
                The names in the certificates of the cluster's servers, each a spiffe:// address or a \
                common name. A * at the end stands for the node.id of each. Nothing stands for names \
                like the own one: spiffe://DOMAIN/server/*, or the same common name.
                """,
            takesList: true, render: { $0.joined(separator: ", ") },
            parse: { text in
                commaSeparated(text, before: ["spiffe://"]).unicodeScalars.split(separator: ",").map
                { part in
                    let name = part.drop { $0 == " " }.reversed().drop { $0 == " " }.reversed()
                    return String(String.UnicodeScalarView(name))
                }
            }),
        .choice(
            "tls.mode", \.tls.mode,
            about: """
                Whether the ports for clients and for the other servers take TLS: auto requires it where \
                tls.cert is set. With optional the same ports take plaintext as well, so that clients \
                and servers can change one by one.
                """),
        .choice(
            "tls.grpc.mode", \.tls.grpc.mode,
            about: """
                tls.mode of the gRPC port, where it differs; auto stands for the same. In a cluster the \
                other servers connect to it too, so either both have TLS or none.
                """),
        .choice(
            "tls.grpc.client_auth", \.tls.grpc.clientAuthentication,
            about: "tls.client_auth of the gRPC port, where it differs; auto stands for the same."),
        .choice(
            "tls.kafka.mode", \.tls.kafka.mode,
            about: "tls.mode of the Kafka port, where it differs; auto stands for the same."),
        .choice(
            "tls.kafka.client_auth", \.tls.kafka.clientAuthentication,
            about: "tls.client_auth of the Kafka port, where it differs; auto stands for the same."),
    ]
}
