// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Tokens

/// The keys of the issuers whose tokens a server accepts.
extension SettingsTable {
    static let issuerSection = NamedSection(
        title: "Token issuers", subject: "An issuer", prefix: IssuerSettings.keyPrefix,
        definitions: { (acceptance(of: $0) + names(of: $0)).map(\.shared) + keySource(of: $0) })

    private static let prefixSizeMax = 64

    private static func acceptance(of name: String) -> [SettingDefinition] {
        let defaults = IssuerSettings(name: name)
        return [
            .text(
                defaults.key("url"), \.tokens[name].url, range: "a URL",
                about: """
                    URL of an OpenID Connect issuer, exactly as in the iss claim of its tokens, \
                    including any trailing slash. Without keys_url it must be HTTPS or on \
                    loopback. NAME is \(NamedSection.nameRange); environment variables use _ for -.
                    """, isValid: { !$0.contains(where: \.isWhitespace) }),
            SettingDefinition(
                defaults.key("audiences"), \.tokens[name].audiences,
                range: "a comma-separated list",
                about: """
                    Accepted audiences; required without client_ids. The aud claim must contain one \
                    of them.
                    """,
                takesList: true, render: { $0.joined(separator: ", ") }, parse: { words(in: $0) }),
            SettingDefinition(
                defaults.key("client_ids"), \.tokens[name].clientIDs,
                range: "a comma-separated list",
                about: """
                    Clients whose tokens are accepted without an aud claim, as Amazon Cognito \
                    issues them. The client_id claim must be one of them. A token with an aud claim \
                    is checked against audiences alone.
                    """,
                takesList: true, render: { $0.joined(separator: ", ") }, parse: { words(in: $0) }),
            SettingDefinition(
                defaults.key("token_types"), \.tokens[name].tokenTypes,
                range: "a comma-separated list",
                about: """
                    Accepted values of a token's typ header, in any case and with or without \
                    application/; none stands for a token without it. If the issuer's access tokens \
                    have the type at+jwt, that value alone also excludes ID tokens. If empty, only \
                    types with another known purpose are refused, such as logout+jwt.
                    """,
                takesList: true, render: { $0.joined(separator: ", ") }, parse: { words(in: $0) }),
        ]
    }

    private static func names(of name: String) -> [SettingDefinition] {
        let defaults = IssuerSettings(name: name)
        return [
            .text(
                defaults.key("user_claim"), \.tokens[name].userClaim, range: "a claim",
                about: """
                    Claim with the user's name. Choose one that users cannot change. Dots select a \
                    nested claim, unless they are part of a claim's name.
                    """, isValid: { !$0.isEmpty }),
            .text(
                defaults.key("groups_claim"), \.tokens[name].groupsClaim,
                range: "a claim, or empty",
                about: """
                    Claim with the user's groups, such as groups or realm_access.roles: one string \
                    or a list of up to \(Principal.groupsMax).
                    """, isValid: { _ in true }),
            .toggle(
                defaults.key("require_groups"), \.tokens[name].requiresGroups,
                about: """
                    Refuse tokens without groups_claim, to which no DENY rule of a group would \
                    apply. An empty list is accepted.
                    """),
            SettingDefinition(
                defaults.key("prefix"), \.tokens[name].prefix,
                range: "1 to \(prefixSizeMax) bytes, or none",
                about: """
                    Prefix of the issuer's users and groups in access rules, quotas and \
                    auth.admins. With none, a token gets the rules of the password user or \
                    certificate of the same name.
                    """, render: { $0.isEmpty ? "none" : $0 },
                parse: { text in
                    guard (1...prefixSizeMax).contains(text.utf8.count), !text.hasControlCharacters
                    else { return nil }
                    return text.lowercased() == "none" ? "" : text
                }),
        ]
    }

    private static func keySource(of name: String) -> [SettingDefinition] {
        let defaults = IssuerSettings(name: name)
        return [
            .path(
                defaults.key("ca"), \.tokens[name].authorities, isOptional: true,
                about:
                    "CA certificates for requests to the issuer. If empty, the system's are used."),
            .text(
                defaults.key("keys_url"), \.tokens[name].keysURL,
                range: "an HTTPS or loopback URL, or empty",
                about: """
                    URL of the issuer's key set (JWKS). If empty, the issuer's discovery document \
                    names it.
                    """, isValid: { $0.isEmpty || IssuerSettings.isSecure($0) }),
            .path(
                defaults.key("token_file"), \.tokens[name].tokenFile, isOptional: true,
                about: """
                    File with a bearer token for requests to url and keys_url, as Kubernetes \
                    requires. It is read for each request, and never sent to a discovered URL.
                    """),
        ]
    }

    /// The items of a list with commas or whitespace between them.
    static func words(in text: String) -> [String] {
        text.split { $0 == "," || $0.isWhitespace }.map(String.init)
    }
}
