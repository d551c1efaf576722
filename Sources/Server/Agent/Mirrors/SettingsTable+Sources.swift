// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Encryption
internal import MirrorCore
internal import Sasl
internal import Tokens

/// The keys of the clusters that mirrors copy from.
extension SettingsTable {
    static let sourceSection = NamedSection(
        title: "Sources of mirrors", subject: "A source", prefix: SourceSettings.keyPrefix,
        definitions: { sourceConnection($0) + sourceLogin($0) + sourceTokens($0) + sourcePace($0) })

    private static let bootstrapMax = 32

    private static func sourceConnection(_ name: String) -> [SettingDefinition] {
        let source = SourceSettings(name: name)
        return [
            SettingDefinition(
                source.key("bootstrap"), \.[source: name].bootstrap,
                range: "a comma-separated list of up to \(bootstrapMax) host:port or [IPv6]:port",
                about: """
                    Kafka addresses of a cluster that mirrors can copy from; required. Define a \
                    source on all servers. NAME is \(NamedSection.nameRange); environment \
                    variables use _ for -.
                    """, takesList: true, render: { $0.map(\.description).joined(separator: ", ") },
                parse: { text in
                    let items = words(in: text)
                    let addresses = items.compactMap { ListenAddress($0) }.filter { $0.port > 0 }
                    guard addresses.count == items.count, items.count <= bootstrapMax else {
                        return nil
                    }
                    return addresses.map { SourceAddress(host: $0.host, port: $0.port) }
                }),
            SettingDefinition(
                source.key("tls.enabled"), \.[source: name].isTLSEnabled,
                range: "true, false or auto",
                about: """
                    Whether connections to the source use TLS. With auto they do if tls.ca or \
                    tls.cert of the source is set. Each broker's certificate must be valid for \
                    the host name or IP address under which it is reached.
                    """, render: { $0.map { "\($0)" } ?? "auto" },
                parse: {
                    $0.lowercased() == "auto" ? .some(nil) : SettingText.flag($0).map(Optional.some)
                }),
            .path(
                source.key("tls.ca"), \.[source: name].tlsFiles.authorities, isOptional: true,
                about: "CA certificates for the source's brokers. If empty, the system's are used."),
            .path(
                source.key("tls.cert"), \.[source: name].tlsFiles.certificate, isOptional: true,
                about: "Client certificate that this server presents to the source."),
            .path(
                source.key("tls.key"), \.[source: name].tlsFiles.key, isOptional: true,
                about: "Private key of that certificate."),
        ]
    }

    private static func sourceLogin(_ name: String) -> [SettingDefinition] {
        let source = SourceSettings(name: name)
        let mechanisms = SaslMechanism.allCases.map(\.rawValue).joined(separator: ", ")
        return [
            SettingDefinition(
                source.key("sasl.mechanism"), \.[source: name].mechanism,
                range: "one of none, \(mechanisms)",
                about: """
                    SASL mechanism for logins at the source. PLAIN and OAUTHBEARER require TLS \
                    or insecure_allow_plaintext.
                    """,
                render: { $0?.rawValue ?? "none" },
                parse: { text in
                    text.lowercased() == "none"
                        ? .some(nil) : SaslMechanism(rawValue: text.uppercased()).map(Optional.some)
                }),
            .text(
                source.key("sasl.user"), \.[source: name].user, range: "a name, or empty",
                about: "User at the source; with OAUTHBEARER, the client id at the issuer.",
                isValid: { !$0.hasControlCharacters }),
            .path(
                source.key("sasl.password_file"), \.[source: name].passwordFile, isOptional: true,
                about: """
                    File with the user's password; with OAUTHBEARER, the client secret. It must \
                    not be world-readable, and a trailing newline is ignored. It is read at each \
                    login, so the password can change without a restart.
                    """),
            SettingDefinition(
                source.key("sasl.extensions"), \.[source: name].extensions,
                range: "a comma-separated list of name=value, with only letters in a name",
                about: """
                    SASL extensions that OAUTHBEARER sends with the token, such as \
                    logicalCluster and identityPoolId for Confluent Cloud.
                    """, takesList: true, render: { $0.map(\.description).joined(separator: ", ") },
                parse: { SaslExtension.list(words(in: $0)) }),
        ]
    }

    private static func sourceTokens(_ name: String) -> [SettingDefinition] {
        let source = SourceSettings(name: name)
        return [
            .path(
                source.key("oauth.token_file"), \.[source: name].tokenFile, isOptional: true,
                about: """
                    File with the token for OAUTHBEARER, in place of an issuer. It is read at \
                    each login; another program must replace it before the token expires.
                    """),
            .text(
                source.key("oauth.issuer"), \.[source: name].issuerURL,
                range: "an HTTPS or loopback URL, or empty",
                about: """
                    URL of the OpenID Connect issuer from which OAUTHBEARER obtains tokens, with \
                    the client credentials grant.
                    """, isValid: { $0.isEmpty || IssuerSettings.isSecure($0) }),
            .text(
                source.key("oauth.scope"), \.[source: name].scope,
                range: "a space-separated list, or empty",
                about: "Scopes to request from the issuer.",
                isValid: { !$0.hasControlCharacters }),
            .text(
                source.key("oauth.audience"), \.[source: name].audience,
                range: "an audience, or empty",
                about: "The audience parameter of requests for a token, which Auth0 requires.",
                isValid: { !$0.hasControlCharacters }),
            .path(
                source.key("oauth.ca"), \.[source: name].issuerAuthorities, isOptional: true,
                about:
                    "CA certificates for requests to the issuer. If empty, the system's are used."),
        ]
    }

    private static func sourcePace(_ name: String) -> [SettingDefinition] {
        let source = SourceSettings(name: name)
        let intervals = Duration.milliseconds(100)...(.seconds(3600))
        return [
            .size(
                source.key("rate"), \.[source: name].bytesPerSecond, in: (1 << 10)...(1 << 40),
                about: "Maximum bytes per second that this server fetches from the source."),
            .duration(
                source.key("topic_interval"), \.[source: name].topicInterval, in: intervals,
                about: "Time between two searches for new topics, partitions and topic settings."),
            .duration(
                source.key("offset_interval"), \.[source: name].offsetInterval, in: intervals,
                about:
                    "Time between two imports of committed offsets, and two records of the source's ends."
            ),
        ]
    }
}
