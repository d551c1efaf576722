// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// An issuer signs tokens for other purposes with the same keys (RFC 8725, section 2.8).
extension WebToken {
    /// The types that are known to be no access tokens; an issuer may have its own for those.
    private static let otherTypes = [
        "logout+jwt", "secevent+jwt", "dpop+jwt", "rt+jwt", "refresh+jwt",
        "token-introspection+jwt", "oauth-authz-req+jwt", "oauth-id-jag+jwt",
        "client-authentication+jwt", "entity-statement+jwt", "statuslist+jwt",
    ]
    /// The claims in which issuers name the kind of a token whose header has a generic type.
    private static let kindClaims = ["typ", "token_use", "token_type", "tokenName"]
    /// These claims are not registered and may mean anything, so only known values are refused.
    private static let otherKinds = ["logout", "offline", "refresh", "refresh_token"]

    /// Throws unless this is an access token or an ID token.
    func checkPurpose(at issuer: IssuerSettings) throws(TokenRefusal) {
        try checkType(at: issuer)
        // Logout tokens need no type, but like all security events they have this claim (RFC 8417).
        if let event = claims["events"]?.asObject?.first(where: { $0.name.contains(":") }) {
            throw TokenRefusal(
                "the token is no access token: it has the event \(event.name.excerpt)")
        }
        for name in Self.kindClaims {
            guard let kind = claims[name]?.asString, Self.otherKinds.contains(kind.lowercased())
            else { continue }
            throw TokenRefusal("the token is no access token: its \(name) is \(kind.excerpt)")
        }
    }

    private func checkType(at issuer: IssuerSettings) throws(TokenRefusal) {
        let type = type ?? "none"
        let subtype = Self.subtype(of: type)
        if issuer.tokenTypes.isEmpty {
            guard Self.otherTypes.contains(subtype) || Self.otherKinds.contains(subtype) else {
                return
            }
            throw TokenRefusal("the token is no access token: it has the type \(type.excerpt)")
        }
        guard issuer.tokenTypes.map(Self.subtype).contains(subtype) else {
            throw TokenRefusal("the type \(type.excerpt) is not in \(issuer.key("token_types"))")
        }
    }

    /// A media type in the form for comparisons (RFC 7515, section 4.1.9).
    private static func subtype(of type: String) -> String {
        let (type, prefix) = (type.lowercased(), "application/")
        return type.hasPrefix(prefix) ? String(type.dropFirst(prefix.count)) : type
    }
}
