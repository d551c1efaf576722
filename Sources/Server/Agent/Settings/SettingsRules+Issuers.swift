// SPDX-License-Identifier: Apache-2.0

internal import Sasl
internal import Tokens

extension SettingsRules {
    /// The rules for the issuers of some settings, and for the settings that need an issuer.
    static func issuers(in settings: Settings) -> [Rule] {
        let tokens = settings.tokens
        return tokens.issuers.flatMap { issuerRules($0, tokens) } + [
            Rule(
                keys: settings.keysWithOAuthBearer, demand: "OAUTHBEARER requires an issuer",
                hint: "Set auth.issuers.NAME.url and auth.issuers.NAME.audiences.",
                holds: { $0.keysWithOAuthBearer.isEmpty || !tokens.issuers.isEmpty }),
            Rule(
                keys: ["auth.console.issuer"],
                demand: "auth.console.issuer must be the NAME of one of auth.issuers",
                holds: { _ in ([""] + tokens.issuers.map(\.name)).contains(tokens.consoleIssuer) }),
            Rule(
                keys: ["auth.console.issuer", "auth.console.client_id"],
                demand: "auth.console.issuer and auth.console.client_id must be set together",
                holds: { _ in tokens.consoleIssuer.isEmpty == tokens.consoleClientID.isEmpty }),
            Rule(
                keys: ["auth.console.audience", "auth.console.issuer"],
                demand: "auth.console.audience has no effect without auth.console.issuer",
                holds: { _ in tokens.consoleAudience.isEmpty || !tokens.consoleIssuer.isEmpty }),
            Rule(
                keys: ["auth.console.client_secret_file", "auth.console.issuer"],
                demand: "auth.console.client_secret_file has no effect without auth.console.issuer",
                holds: { _ in tokens.consoleSecretFile.isEmpty || !tokens.consoleIssuer.isEmpty }),
        ]
    }

    private static func issuerRules(_ issuer: IssuerSettings, _ tokens: TokenSettings) -> [Rule] {
        let usesDiscovery = issuer.keysURL.isEmpty || issuer.name == tokens.consoleIssuer
        let first = tokens.issuers.first { $0.url == issuer.url } ?? issuer
        return [
            Rule(
                keys: [issuer.key("url"), issuer.key("audiences")],
                demand: "an issuer requires a URL and at least one audience or client id",
                holds: { _ in
                    !issuer.url.isEmpty && !(issuer.audiences.isEmpty && issuer.clientIDs.isEmpty)
                }),
            Rule(
                keys: [issuer.key("require_groups"), issuer.key("groups_claim")],
                demand: "an issuer's require_groups needs its groups_claim",
                holds: { _ in !issuer.requiresGroups || !issuer.groupsClaim.isEmpty }),
            Rule(
                keys: [issuer.key("url")],
                demand: "the URL of an issuer must begin with https://, or be on loopback",
                holds: { _ in
                    issuer.url.isEmpty || !usesDiscovery || IssuerSettings.isSecure(issuer.url)
                }),
            Rule(
                keys: [issuer.key("url"), first.key("url")],
                demand: "two issuers cannot have the same URL",
                holds: { _ in issuer.url.isEmpty || first.name == issuer.name }),
        ]
    }
}

extension Settings {
    /// The keys of the Kafka listeners' mechanisms that include OAUTHBEARER.
    var keysWithOAuthBearer: [String] {
        (kafka.saslMechanisms.contains(.oauthBearer) ? ["kafka.sasl.mechanisms"] : [])
            + namedKafkaPorts.filter { $0.saslMechanisms.contains(.oauthBearer) }
            .map { $0.key("sasl.mechanisms") }
    }
}
