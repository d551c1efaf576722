// SPDX-License-Identifier: Apache-2.0

internal import Encryption
internal import Sasl

extension SettingsRules {
    /// The rules for the sources of mirrors.
    static func sources(in settings: Settings) -> [Rule] {
        settings.sources.flatMap(sourceRules) + [
            Rule(
                keys: ["memory.mirrors"], demand: "memory.mirrors has no effect without a source",
                hint: "Set mirror.sources.NAME.bootstrap.",
                holds: { $0.mirrorMemory == nil || !$0.sources.isEmpty })
        ]
    }

    private static func sourceRules(_ source: SourceSettings) -> [Rule] {
        func rule(_ keys: [String], _ demand: String, _ holds: Bool) -> Rule {
            Rule(keys: keys.map(source.key), demand: demand, holds: { _ in holds })
        }
        let (files, mechanism) = (source.tlsFiles, source.mechanism)
        let credentials = [source.user, source.passwordFile]
        return [
            rule(["bootstrap"], "a source requires bootstrap servers", !source.bootstrap.isEmpty),
            rule(
                ["tls.cert", "tls.key"], "a source's tls.cert and tls.key must be set together",
                files.certificate.isEmpty == files.key.isEmpty),
            rule(
                ["tls.enabled", "tls.ca", "tls.cert"],
                "a source's TLS files have no effect without TLS",
                source.usesTLS || files == TLSFiles()),
            rule(
                ["sasl.user", "sasl.password_file", "sasl.mechanism"],
                "a login at a source requires sasl.user and sasl.password_file",
                mechanism == nil || !credentials.contains("")),
            rule(
                ["sasl.mechanism", "sasl.user", "sasl.password_file"],
                "a source's user and password have no effect without sasl.mechanism",
                mechanism != nil || credentials == ["", ""]),
            rule(
                ["tls.enabled", "sasl.mechanism"],
                "PLAIN and OAUTHBEARER send their secret to the source, and so require TLS",
                source.usesTLS || mechanism == nil || mechanism?.scram != nil),
            rule(
                ["oauth.issuer", "sasl.mechanism"],
                "a source's oauth.issuer and the mechanism OAUTHBEARER must be set together",
                (mechanism == .oauthBearer) == !source.issuerURL.isEmpty),
            rule(
                ["oauth.scope", "oauth.issuer"],
                "a source's oauth.scope has no effect without oauth.issuer",
                source.scope.isEmpty || !source.issuerURL.isEmpty),
            rule(
                ["oauth.ca", "oauth.issuer"],
                "a source's oauth.ca has no effect without an HTTPS issuer",
                source.issuerAuthorities.isEmpty || source.issuerURL.hasPrefix("https:")),
        ]
    }
}
