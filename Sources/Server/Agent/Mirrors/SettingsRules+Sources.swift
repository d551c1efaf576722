// SPDX-License-Identifier: Apache-2.0

internal import Encryption
internal import Sasl

extension SettingsRules {
    /// The rules for the sources of mirrors.
    static func sources(in settings: Settings) -> [Rule] {
        settings.sources.flatMap { connectionRules($0) + loginRules($0) } + [
            Rule(
                keys: ["memory.mirrors"], demand: "memory.mirrors has no effect without a source",
                hint: "Set mirror.sources.NAME.bootstrap.",
                holds: { $0.mirrorMemory == nil || !$0.sources.isEmpty })
        ]
    }

    private static func rule(
        of source: SourceSettings, _ keys: [String], _ demand: String, _ holds: Bool
    ) -> Rule {
        Rule(keys: keys.map(source.key), demand: demand, holds: { _ in holds })
    }

    private static func connectionRules(_ source: SourceSettings) -> [Rule] {
        let files = source.tlsFiles
        let sendsSecret = source.mechanism == .plain || source.mechanism == .oauthBearer
        return [
            rule(
                of: source, ["bootstrap"], "a source requires bootstrap servers",
                !source.bootstrap.isEmpty),
            rule(
                of: source, ["tls.cert", "tls.key"],
                "a source's tls.cert and tls.key must be set together",
                files.certificate.isEmpty == files.key.isEmpty),
            rule(
                of: source, ["tls.enabled", "tls.ca", "tls.cert"],
                "a source's TLS files have no effect without TLS",
                source.usesTLS || files == TLSFiles()),
            Rule(
                keys: ["tls.enabled", "sasl.mechanism"].map(source.key),
                demand:
                    "PLAIN and OAUTHBEARER send their secret to the source, and so require TLS",
                hint: "Enable TLS, or accept the risk with --insecure-allow-plaintext.",
                holds: { source.usesTLS || !sendsSecret || $0.listen.insecureAllowPlaintext }),
        ]
    }

    private static func loginRules(_ source: SourceSettings) -> [Rule] {
        let credentials = [source.user, source.passwordFile]
        let isOAuth = source.mechanism == .oauthBearer
        let hasTokenFile = !source.tokenFile.isEmpty
        let hasIssuer = !source.issuerURL.isEmpty
        return [
            rule(
                of: source, ["sasl.user", "sasl.password_file", "sasl.mechanism"],
                "a login at a source requires sasl.user and sasl.password_file",
                source.mechanism == nil || hasTokenFile || !credentials.contains("")),
            rule(
                of: source, ["sasl.mechanism", "sasl.user", "sasl.password_file"],
                "a source's user and password have no effect without sasl.mechanism",
                source.mechanism != nil || credentials == ["", ""]),
            rule(
                of: source, ["oauth.issuer", "oauth.token_file", "sasl.mechanism"],
                "a source's oauth.issuer or oauth.token_file must be set together with the "
                    + "mechanism OAUTHBEARER", isOAuth == (hasIssuer || hasTokenFile)),
            rule(
                of: source,
                ["oauth.token_file", "oauth.issuer", "sasl.user", "sasl.password_file"],
                "a source's oauth.token_file replaces oauth.issuer, sasl.user and sasl.password_file",
                !hasTokenFile || !hasIssuer && credentials == ["", ""]),
            rule(
                of: source, ["sasl.extensions", "sasl.mechanism"],
                "a source's sasl.extensions have no effect without OAUTHBEARER",
                source.extensions.isEmpty || isOAuth),
            rule(
                of: source, ["oauth.scope", "oauth.issuer"],
                "a source's oauth.scope has no effect without oauth.issuer",
                source.scope.isEmpty || hasIssuer),
            rule(
                of: source, ["oauth.audience", "oauth.issuer"],
                "a source's oauth.audience has no effect without oauth.issuer",
                source.audience.isEmpty || hasIssuer),
            rule(
                of: source, ["oauth.ca", "oauth.issuer"],
                "a source's oauth.ca has no effect without an HTTPS issuer",
                source.issuerAuthorities.isEmpty || source.issuerURL.hasPrefix("https:")),
        ]
    }
}
