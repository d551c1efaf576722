// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Sasl
import Testing

@Suite("The client's side of a login")
struct ScramLoginTests {
    private let password = Array("pencil".utf8)

    @Test("has the messages of RFC 7677, and refuses any other signature")
    func published() throws {
        let login = ScramLogin(user: "user", nonce: "rOprNGfwEbeRWgbNEkqO", .sha256)
        #expect(login.firstMessage == Array("n,,n=user,r=rOprNGfwEbeRWgbNEkqO".utf8))
        let nonce = "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
        let proof = try login.answer(
            Array("\(nonce),s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096".utf8), password: password)
        let expected = "c=biws,\(nonce),p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ="
        #expect(proof.message == Array(expected.utf8))
        try proof.verify(Array("v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=".utf8))
        for wrong in ["v=7rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=", "v=", "", "e=other-error"] {
            #expect(throws: ScramLogin.Failure.wrongSignature) {
                try proof.verify(Array(wrong.utf8))
            }
        }
    }

    @Test("logs in at the server's side with any name", arguments: ScramMechanism.allCases)
    func exchange(mechanism: ScramMechanism) throws {
        let login = ScramLogin(user: "a,b=2Cü", nonce: "client", mechanism)
        let server = try ScramExchange(answering: login.firstMessage, nonce: "server") { _ in
            ScramCredential(password: password, salt: [1, 2, 3], mechanism)
        }
        #expect(server.user == "a,b=2Cü")
        let proof = try login.answer(server.challenge, password: password)
        try proof.verify(server.finish(proof.message))
        let wrong = try login.answer(server.challenge, password: [1])
        #expect(throws: SaslFailure.wrongPassword) { try server.finish(wrong.message) }
    }

    @Test(
        "refuses a challenge that is malformed or unsafe",
        arguments: [
            ("", ScramLogin.Failure.malformedChallenge), ("r=ab,s=,i=4096", .malformedChallenge),
            ("m=x,r=ab,s=AQID,i=4096", .malformedChallenge),
            ("r=ab,s=AQID,i=99999999999999999999", .malformedChallenge),
            ("r=a,s=AQID,i=4096", .wrongNonce), ("r=bb,s=AQID,i=4096", .wrongNonce),
            ("r=ab,s=AQID,i=4095", .iterations(4095)),
            ("r=ab,s=AQID,i=1000001", .iterations(1_000_001)),
        ])
    func refusal(challenge: String, failure: ScramLogin.Failure) {
        let login = ScramLogin(user: "user", nonce: "a", .sha256)
        #expect(throws: failure) { try login.answer(Array(challenge.utf8), password: password) }
    }

    @Test("PLAIN and OAUTHBEARER have the messages of their RFCs")
    func initialResponses() throws {
        let plain = try PlainMessage(InitialResponse.plain(user: "user", password: "pencil"))
        #expect(plain.user == "user" && plain.password == password)
        #expect(InitialResponse.bearer(token: "t") == Array("n,,\u{1}auth=Bearer t\u{1}\u{1}".utf8))
        let extensions = try #require(SaslExtension.list(["pool=p-1", "zone=a=b"]))
        #expect(
            InitialResponse.bearer(token: "t", extensions: extensions)
                == Array("n,,\u{1}auth=Bearer t\u{1}pool=p-1\u{1}zone=a=b\u{1}\u{1}".utf8))
    }
}
