// SPDX-License-Identifier: Apache-2.0

extension SettingsTable {
    /// TLS of the ports for clients.
    static let tls: [SettingDefinition] = [
        .path(
            "tls.cert", \.tls.certificate, isOptional: true,
            about: """
                Server certificate in PEM format, followed by any intermediate CA certificates. \
                Together with tls.key it enables TLS 1.2 and 1.3 for gRPC and Kafka clients. TLS \
                files are reloaded every 10 seconds and on SIGHUP; changes apply to new \
                connections, and existing ones stay open. An expired or otherwise unusable \
                certificate does not replace a valid one.
                """),
        .path(
            "tls.key", \.tls.key, isOptional: true,
            about: "Unencrypted private key of the certificate, in PEM format."),
        .path(
            "tls.ca", \.tls.authorities, isOptional: true,
            about: """
                CA certificates in PEM format, used to verify clients and other servers. The file \
                may contain several, for example during a CA rotation.
                """),
        .choice(
            "tls.client_auth", \.tls.clientAuthentication,
            about: """
                Whether clients must present a certificate signed by tls.ca; auto requires one if \
                tls.ca is set. With optional, clients may omit the certificate, but an invalid one \
                is rejected.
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
            "tls.servers", \.tls.servers, range: "a comma-separated list of names, or empty",
            about: """
                Certificate identities of the cluster's servers, each a spiffe:// URI or a common \
                name. A trailing * matches the server's node.id. If empty, the identity is derived \
                from this server's certificate: spiffe://DOMAIN/server/*, or the same common name.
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
                TLS mode of the client and peer ports; auto requires TLS if tls.cert is set. With \
                optional, the same ports also accept plaintext, so clients and servers can migrate \
                one at a time.
                """),
        .choice(
            "tls.grpc.mode", \.tls.grpc.mode,
            about: """
                Overrides tls.mode for the gRPC port; auto inherits it. Other servers also connect \
                to this port, so a cluster needs TLS on both the gRPC and peer ports, or on \
                neither.
                """),
        .choice(
            "tls.grpc.client_auth", \.tls.grpc.clientAuthentication,
            about: "Overrides tls.client_auth for the gRPC port; auto inherits it."),
        .choice(
            "tls.kafka.mode", \.tls.kafka.mode,
            about: "Overrides tls.mode for the Kafka port; auto inherits it."),
        .choice(
            "tls.kafka.client_auth", \.tls.kafka.clientAuthentication,
            about: "Overrides tls.client_auth for the Kafka port; auto inherits it."),
    ]
}
