// SPDX-License-Identifier: Apache-2.0

internal import AccessCore

extension SettingsTable {
    /// Settings for access rules.
    static let access: [SettingDefinition] = [
        SettingDefinition(
            "auth.admins", \.administrators,
            range:
                "a comma-separated list of certificate:NAME, password:NAME or token:NAME, or empty",
            about: """
                Administrators (super users), who bypass the access rules on this server. A \
                cluster that is bootstrapped with this setting enforces its rules from the start: \
                see cordwood acl mode.
                """,
            takesList: true, render: \.text,
            parse: {
                Administrators(
                    text: commaSeparated($0, before: ["certificate:", "password:", "token:"]))
            }
        ).shared,
        .toggle(
            "auth.required", \.requiresAuthentication,
            about: """
                Whether every client port requires a certificate, a password or a token, \
                regardless of the ACL mode. The Kafka port must then be disabled, or require SASL \
                or client certificates. Health checks need no authentication, nor does /metrics \
                with metrics.public.
                """),
        .text(
            "auth.console.issuer", \.tokens.consoleIssuer,
            range: "a name of auth.issuers, or empty",
            about: "Issuer at which users of the console log in.", isValid: { _ in true }),
        .text(
            "auth.console.client_id", \.tokens.consoleClientID, range: "a client id, or empty",
            about: """
                Id of the console at that issuer: a client with PKCE, whose redirect URI is the \
                console's address with a trailing slash.
                """, isValid: { _ in true }),
        .path(
            "auth.console.client_secret_file", \.tokens.consoleSecretFile, isOptional: true,
            about: """
                File with the secret of that client, for issuers such as Google that require one. \
                Browsers never get it. If empty, the console is a public client.
                """),
        .text(
            "auth.console.audience", \.tokens.consoleAudience, range: "an audience, or empty",
            about: "The audience parameter of the console's login, which Auth0 requires.",
            isValid: { !$0.hasControlCharacters }),
        SettingDefinition(
            "auth.console.scope", \.tokens.consoleScope, range: "a list of scopes",
            about: """
                Scopes that the console requests. Some issuers choose the audience by a scope, or \
                need offline_access to issue a refresh token.
                """, takesList: true, render: { $0 },
            parse: { $0.isEmpty ? nil : words(in: $0).joined(separator: " ") }),
        .path(
            "auth.casbin.model", \.casbin.model, isOptional: true,
            about: """
                Casbin model file, such as model.conf from the book Distributed Services with Go. \
                If this and auth.casbin.policy are set, the server authorizes requests by the \
                policy instead of the cluster's access rules.
                """),
        .path(
            "auth.casbin.policy", \.casbin.policy, isOptional: true,
            about: """
                Casbin policy file, such as the book's policy.csv. Both files are reloaded every \
                10 seconds and on SIGHUP.
                """),
    ]
}
