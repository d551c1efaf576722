// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Bytes
import Testing
import Tokens

/// A token with a made-up signature.
func token(_ claims: String, header: String = #"{"alg":"RS256"}"#) -> String {
    [header, claims, "signature"].map {
        Base64.encode(Array($0.utf8)).filter { $0 != "=" }.replacing("+", with: "-")
            .replacing("/", with: "_")
    }.joined(separator: ".")
}

/// The identity in a valid token of the issuer `corp`, after some of its claims were replaced.
func identity(
    _ claims: String = #""iat":0"#, user: String = "sub", groups: String = "groups"
) throws(TokenRefusal) -> TokenIdentity {
    var issuer = IssuerSettings(name: "corp")
    (issuer.audiences, issuer.userClaim, issuer.groupsClaim) = (["log", "kafka"], user, groups)
    let text = token(#"{"sub":"ann","aud":"log","exp":1000,\#(claims)}"#)
    return try TokenIdentity(WebToken(text), of: issuer)
}

@Suite("The claims of a token")
struct TokenIdentityTests {
    @Test(
        "groups are read as providers send them",
        arguments: [
            ("groups", #""groups":["a","/b c"],"aud":["x","kafka"]"#, ["a", "/b c"]),
            ("groups", #""groups":"a, b""#, ["a, b"]), ("groups", #""groups":null"#, []),
            ("", #""groups":["a"]"#, []), ("realm.roles", #""realm":{"roles":["a"]}"#, ["a"]),
            ("https://example.org/g", #""https://example.org/g":["a"]"#, ["a"]),
            ("r.my.app.roles", #""r":{"my":1,"my.app":{"roles":"a"}}"#, ["a"]),
            ("", #""kubernetes.io":{"namespace":"n"}"#, ["system:serviceaccounts:n"]),
        ] as [(String, String, [String])])
    func groups(name: String, claims: String, expected: [String]) throws {
        let principal = try identity(claims, groups: name).principal
        #expect(principal == Principal(name: "corp/ann", proof: .token))
        #expect(principal.groups == expected.map { "corp/" + $0 })
    }

    @Test(
        "claims that cannot be used in full are refused",
        arguments: [
            (#""aud":[]"#, "audience"), (#""aud":"logs""#, "audience"), (#""exp":null"#, "exp"),
            (#""nbf":"9""#, "nbf"), (#""sub":"""#, "user_claim"), (#""sub":"a\n""#, "user_claim"),
            (#""groups":["a",1]"#, "list of strings"), (#""hasgroups":true"#, "too large"),
            (#""_claim_names":{"groups":"src1"}"#, "too large"),
        ])
    func refusals(claims: String, reason: String) {
        let refusal = #expect(throws: TokenRefusal.self) { try identity(claims) }
        #expect(refusal?.reason.contains(reason) == true && refusal?.message == "invalid token")
    }

    @Test("a token has up to 256 groups")
    func groupLimit() throws {
        let claim = { (count: Int) in #""groups":\#((0..<count).map(String.init))"# }
        #expect(try identity(claim(256)).principal.groups.count == 256)
        #expect(throws: TokenRefusal.self) { try identity(claim(257)) }
    }

    @Test("an address that is marked as unverified is no name")
    func email() throws {
        #expect(try identity(#""email":"a@b""#, user: "email").principal.name == "corp/a@b")
        #expect(throws: TokenRefusal.self) {
            try identity(#""email":"a@b","email_verified":false"#, user: "email")
        }
    }

    @Test(
        "a session ends with the token, which has a minute of leeway",
        arguments: [
            (439_999, nil), (440_000, 1_000_000), (999_000, 1_002_000), (1_059_999, 1_062_999),
            (1_060_000, nil),
        ] as [(Int64, Int64?)])
    func times(now: Int64, end: Int64?) throws {
        let identity = try identity(#""nbf":500"#)
        #expect((try? identity.sessionEnd(at: now)) == end)
    }

    @Test("no time overflows")
    func extremes() throws {
        #expect(try identity(#""exp":1e999,"nbf":-1e999"#).sessionEnd(at: 0) > 0)
    }
}
