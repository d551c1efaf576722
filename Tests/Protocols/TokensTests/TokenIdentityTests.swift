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

/// The reason why an issuer with the audience `log` refuses a token; `nil` if it does not.
private func refusal(
    _ claims: String, header: String = #"{"alg":"RS256"}"#,
    configure: (inout IssuerSettings) -> Void = { _ in }
) -> String? {
    var issuer = IssuerSettings(name: "corp")
    issuer.audiences = ["log"]
    configure(&issuer)
    let text = token(#"{"sub":"ann","exp":1000,\#(claims)}"#, header: header)
    do throws(TokenRefusal) {
        _ = try TokenIdentity(WebToken(text), of: issuer)
        return nil
    } catch {
        return error.reason
    }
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

    @Test(
        "require_groups refuses a token without the claim, but not one without groups",
        arguments: [
            #""iat":0"#: false, #""realm":{}"#: false, #""realm":{"roles":null}"#: false,
            #""kubernetes.io":{"namespace":"n"}"#: false, #""realm":{"roles":[]}"#: true,
            #""realm":{"roles":"a"}"#: true,
        ])
    func requiredGroups(claims: String, isAccepted: Bool) {
        let reason = refusal(#""aud":"log",\#(claims)"#) {
            ($0.groupsClaim, $0.requiresGroups) = ("realm.roles", true)
        }
        #expect(reason?.contains("require_groups") == (isAccepted ? nil : true))
    }

    @Test(
        "client_ids stands in only for a missing audience",
        arguments: [
            #""client_id":"shop""#: true, #""client_id":"other","aud":"log""#: true,
            #""client_id":"other""#: false, #""client_id":"log""#: false, #""aud":"shop""#: false,
            #""client_id":"shop","aud":"other""#: false, #""client_id":"shop","aud":[]"#: false,
            #""client_id":"shop","aud":7"#: false, #""azp":"shop""#: false,
        ])
    func clients(claims: String, isAccepted: Bool) {
        #expect((refusal(claims) { $0.clientIDs = ["shop"] } == nil) == isAccepted)
    }

    @Test("a token needs an audience by default")
    func missingAudience() {
        #expect(refusal(#""client_id":"log""#)?.contains("auth.issuers.corp.client_ids") == true)
    }

    @Test(
        "by default only the types with another known purpose are refused",
        arguments: [
            #""JWT""#: true, #""jwt""#: true, #""at+JWT""#: true, #""application/at+jwt""#: true,
            #""JOSE""#: true, "null": true, #""logout+jwt""#: false, #""secevent+jwt""#: false,
            #""application/Logout+JWT""#: false, #""dpop+jwt""#: false, #""rt+jwt""#: false,
            #""token-introspection+jwt""#: false, #""oauth-id-jag+jwt""#: false, #""""#: true,
            #""Refresh""#: false, #""application/corp-at+jwt""#: true, #""Bearer""#: true,
            #"["JWT"]"#: true,
        ])
    func types(type: String, isAccepted: Bool) {
        let reason = refusal(#""aud":"log""#, header: #"{"alg":"RS256","typ":\#(type)}"#)
        #expect(reason?.contains("no access token") == (isAccepted ? nil : true))
    }

    @Test(
        "token_types refuses all other types",
        arguments: [#","typ":"x+jwt""#: true, #","typ":"JWT""#: false, "": false])
    func ownTypes(type: String, isAccepted: Bool) {
        let reason = refusal(#""aud":"log""#, header: #"{"alg":"RS256"\#(type)}"#) {
            $0.tokenTypes = ["application/X+jwt"]
        }
        #expect((reason == nil) == isAccepted)
    }

    @Test(
        "claims reveal other tokens that have no type",
        arguments: [
            #""events":{"http://schemas.openid.net/event/backchannel-logout":{}}"#: false,
            #""typ":"Logout""#: false, #""typ":"Refresh""#: false, #""typ":"Offline""#: false,
            #""token_use":"refresh""#: false, #""token_type":"refresh""#: false,
            #""tokenName":"refresh_token""#: false, #""typ":"Bearer""#: true, #""typ":"ID""#: true,
            #""token_use":"access""#: true, #""events":{"read":true}"#: true,
        ])
    func kinds(claims: String, isAccepted: Bool) {
        let reason = refusal(#""aud":"log",\#(claims)"#)
        #expect(reason?.contains("no access token") == (isAccepted ? nil : true))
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
