// SPDX-License-Identifier: Apache-2.0

import Testing
import Tokens

@Suite("The form of a token")
struct WebTokenTests {
    @Test("every length of base64url is decoded", arguments: ["???>>>", "???>>>a", "???>>>ab"])
    func decodes(issuer: String) throws {
        let text = token(#"{"iss":"\#(issuer)"}"#)
        let parsed = try WebToken(text)
        #expect(parsed.issuer == issuer && parsed.signature == Array("signature".utf8))
        #expect(Array(parsed.signed) == Array(text.utf8.dropLast(13)))
    }

    @Test(
        "other forms are refused",
        arguments: [
            "", "..", "opaque", token("[]"), token("{}") + ".", token("{}") + "A",
            token("{}") + "AB", token("{}", header: "{}"),
            token("{}", header: #"{"alg":"none"}"#), token("{}", header: #"{"alg":"HS256"}"#),
            token("{}", header: #"{"alg":"RS256","crit":[]}"#),
        ] as [String])
    func refuses(text: String) {
        #expect(throws: TokenRefusal.self) { try WebToken(text) }
    }

    @Test("OAUTHBEARER ignores extensions, and acts as no other user")
    func sasl() throws {
        func message(_ text: String) throws -> BearerMessage {
            try BearerMessage(sasl: Array(text.replacing("|", with: "\u{1}").utf8))
        }
        let ann = try identity(#""sub":"a,n=n""#)
        for header in ["n,,", "y,,", "n,a=a=2Cn=3Dn,", "n,a=corp/a=2Cn=3Dn,"] {
            let parsed = try message("\(header)|host=h|auth=bearer  T|x=y||")
            #expect(parsed.token == "T")
            try parsed.check(ann)
        }
        for text in [
            "", "|", "n,,||", "p=x,,|auth=Bearer T||", "n,,|auth=Basic T||",
            "n,a=bob,|auth=Bearer T||", "n,,|auth=Bearer T|auth=Bearer U||",
        ] {
            #expect(throws: TokenRefusal.self) { try message(text).check(ann) }
        }
    }

    @Test("an issuer is reached over HTTPS or loopback")
    func urls() {
        for url in [
            "https://a.example/x", "http://localhost", "http://127.0.0.2:1/", "http://[::1]",
        ] {
            #expect(IssuerSettings.isSecure(url))
        }
        for url in [
            "a.example", "https://", "http://a.example", "http://127.0.0.1.example",
            "http://localhost:1@a.example", "http://a.example#@localhost", "https://u:p@a.example",
        ] {
            #expect(!IssuerSettings.isSecure(url))
        }
    }
}
