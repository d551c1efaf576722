// SPDX-License-Identifier: Apache-2.0

package import AccessCore
internal import Bytes

/// The principal that an authentic token names, and the time in which it is valid.
package struct TokenIdentity: Sendable {
    /// The milliseconds by which the clocks of issuer and server may differ.
    private static let leeway: Int64 = 60_000
    /// The shortest session in milliseconds: Kafka's clients may reauthenticate only once a second.
    private static let sessionMin: Int64 = 3000

    /// The user and its groups, with the issuer's prefix.
    package private(set) var principal: Principal
    /// The user as the token names it.
    package let user: String
    /// The issuer's name in the settings.
    package let issuer: String
    /// `nbf` and `exp`, in milliseconds since the Unix epoch.
    private let start: Int64
    private let end: Int64

    /// Reads the claims of a token whose signature is that of the issuer.
    package init(_ token: WebToken, of issuer: IssuerSettings) throws(TokenRefusal) {
        try token.checkPurpose(at: issuer)
        try Self.checkAudience(of: token, at: issuer)
        guard let end = token.time("exp"),
            let start = token.claims["nbf"] == nil ? 0 : token.time("nbf")
        else { throw TokenRefusal("exp is missing, or exp or nbf is not a number") }
        (self.issuer, self.start, self.end) = (issuer.name, start, end)
        user = try Self.user(in: token, of: issuer)
        principal = Principal(name: issuer.prefix + user, proof: .token)
        principal.groups = try Self.groups(in: token, of: issuer).map { issuer.prefix + $0 }
    }

    /// The end of a session that begins now: `exp`, unless that is too close or within the leeway.
    package func sessionEnd(at now: Int64) throws(TokenRefusal) -> Int64 {
        guard now < end + Self.leeway else {
            throw TokenRefusal("the token of \(principal.name) has expired", .expired)
        }
        guard now >= start - Self.leeway else {
            throw TokenRefusal("the token of \(principal.name) is not valid yet; check the clocks")
        }
        return max(end, now + Self.sessionMin)
    }

    private static func checkAudience(
        of token: WebToken, at issuer: IssuerSettings
    ) throws(TokenRefusal) {
        guard !issuer.isAudience(of: token) else { return }
        if token.claims["aud"] == nil, let client = token.clientID {
            throw TokenRefusal(
                "the token has no audience, and its client \(client.excerpt) is not in "
                    + issuer.key("client_ids"))
        }
        throw TokenRefusal(
            "the audience \(token.audiences.joined(separator: ", ").excerpt) is not in "
                + issuer.key("audiences"))
    }

    private static func user(
        in token: WebToken, of issuer: IssuerSettings
    ) throws(TokenRefusal) -> String {
        let claim = token.claim(issuer.userClaim)
        guard let user = claim?.asString ?? claim?.asNumeral, !user.isEmpty,
            !user.hasControlCharacters,
            issuer.prefix.utf8.count + user.utf8.count <= AccessRule.principalSizeMax
        else {
            throw TokenRefusal(
                "the claim \(issuer.userClaim) of \(issuer.key("user_claim")) is missing, or not "
                    + "a valid name")
        }
        // Many issuers let users enter any address.
        guard
            issuer.userClaim != "email"
                || [nil, .bool(true), .string("true")].contains(token.claims["email_verified"])
        else { throw TokenRefusal("the issuer has not verified the address \(user.excerpt)") }
        return user
    }

    /// All groups or a refusal, since a group that is left out could lose a DENY rule.
    private static func groups(
        in token: WebToken, of issuer: IssuerSettings
    ) throws(TokenRefusal) -> [String] {
        var groups: [String] = []
        let name = issuer.groupsClaim
        if !name.isEmpty, let claim = token.claim(name), claim != .null {
            guard let names = claim.asStringOrStrings else {
                throw TokenRefusal("the claim \(name) is neither a string nor a list of strings")
            }
            groups = names
        } else if token.claims["_claim_names"]?[name] != nil
            || name == "groups" && token.claims["hasgroups"] == .bool(true)
        {
            throw TokenRefusal("the issuer has left the claim \(name) out: it is too large")
        } else if issuer.requiresGroups {
            throw TokenRefusal(
                "the claim \(name) is missing, and \(issuer.key("require_groups")) is set")
        }
        if let namespace = token.claims["kubernetes.io"]?["namespace"]?.asString {
            groups.append(IssuerSettings.namespaceGroup + namespace)
        }
        guard groups.count <= Principal.groupsMax else {
            throw TokenRefusal(
                "the token has \(groups.count) groups, and the limit is \(Principal.groupsMax)")
        }
        return groups
    }
}
