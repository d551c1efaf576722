// SPDX-License-Identifier: Apache-2.0

import AccessCore
import Bytes
import Crypto
import Sasl
import SecuritySupport
import Testing

/// A proof of the right length.
private let proof = Base64.encode([UInt8](repeating: 7, count: 32))

@Suite("A login with SCRAM")
struct ScramExchangeTests {
    private static func text(_ bytes: [UInt8]) -> String { String(decoding: bytes, as: UTF8.self) }

    /// A server whose only user is `user` with the password `pencil`.
    private static func begin(
        _ message: String, nonce: String = "server"
    ) throws(SaslFailure) -> ScramExchange {
        try ScramExchange(answering: Array(message.utf8), nonce: nonce) { user in
            user == "user"
                ? ScramCredential(
                    password: Array("pencil".utf8), salt: Array("0123456789abcdef".utf8),
                    iterations: 10, .sha256)
                : ScramCredential(ofUnknownUser: user, secret: [1, 2, 3], .sha256)
        }
    }

    @Test("has the messages of RFC 7677")
    func published() throws {
        let salt = try #require(Base64.decode("W22ZaJ0SNY7soEsUEjb6gQ=="))
        let exchange = try ScramExchange(
            answering: Array("n,,n=user,r=rOprNGfwEbeRWgbNEkqO".utf8),
            nonce: "%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0"
        ) { _ in ScramCredential(password: Array("pencil".utf8), salt: salt, .sha256) }
        #expect(exchange.user == "user")
        #expect(
            Self.text(exchange.challenge)
                == "r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
                + "s=W22ZaJ0SNY7soEsUEjb6gQ==,i=4096")
        let end = try exchange.finish(
            Array(
                ("c=biws,r=rOprNGfwEbeRWgbNEkqO%hvYDpWUa2RaTCAfuxFIlj)hNlF$k0,"
                    + "p=dHzbZapWIk4jUhN+Ute9ytag9zjfMHgsqmmiz7AndVQ=").utf8))
        #expect(Self.text(end) == "v=6rriTRBi23WpRR/wtup+mMhUZUn/dB5nLTJRsjl95G4=")
    }

    @Test("has the messages of Python's hashlib with SHA-512 and a name in UTF-8")
    func sha512() throws {
        let exchange = try ScramExchange(
            answering: Array("n,,n=grün,r=fyko+d2lbbFgONRv9qkxdawL".utf8),
            nonce: "3rfcNHYJY1ZVvWVs7j"
        ) { _ in
            ScramCredential(
                password: Array("Straße €".utf8), salt: Array(0..<16), iterations: 8192, .sha512)
        }
        let end = try exchange.finish(
            Array(
                ("c=biws,r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,"
                    + "p=a1VKENibnPSdl2ldqaNngY7zRWpDfXkXryHWKZY5/LhZ09shf/sTFNnWhAQyuj0OrZbGI1UD"
                    + "VuVdi2nEX3OGSQ==").utf8))
        #expect(
            Self.text(end)
                == "v=5BVhd+d8IXX1omyVdcVlG6Khh7WI1NQEk+e9i6X7DI37pfLw6a968NiLhrFc/FSUD+08sPsHAmzu"
                + "INcM9mmGMQ==")
    }

    @Test("has a client in these tests that sends the messages of RFC 5802")
    func client() {
        let client = ScramClient<Insecure.SHA1>(
            user: "user", password: "pencil", nonce: "fyko+d2lbbFgONRv9qkxdawL")
        #expect(Self.text(client.firstMessage) == "n,,n=user,r=fyko+d2lbbFgONRv9qkxdawL")
        let (message, reply) = client.answer(
            Array(
                "r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,s=QSXCR+Q6sek8bf92,i=4096".utf8))
        #expect(
            Self.text(message)
                == "c=biws,r=fyko+d2lbbFgONRv9qkxdawL3rfcNHYJY1ZVvWVs7j,"
                + "p=v0X8v3Bz2T0CJGbJQyF0X+HI4Ts=")
        #expect(Self.text(reply) == "v=rmF9pqV8S7suAoZWja4dJRkFsKQ=")
    }

    @Test("succeeds with the right password alone, whatever the names and nonces are")
    func agreement() throws {
        for seed in 0..<200 as Range<UInt64> {
            if seed.isMultiple(of: 2) {
                try Self.agree(SHA256.self, .sha256, seed)
            } else {
                try Self.agree(SHA512.self, .sha512, seed)
            }
        }
    }

    private static func agree<Hash: HashFunction>(
        _: Hash.Type, _ mechanism: ScramMechanism, _ seed: UInt64
    ) throws {
        var random = SplitMix64(seed: seed)
        func word(of letters: String, _ random: inout SplitMix64) -> String {
            let letters = Array(letters)
            return String(
                (0..<Int.random(in: 1...20, using: &random)).map { _ in
                    letters[Int.random(in: 0..<letters.count, using: &random)]
                })
        }
        var client = ScramClient<Hash>(
            user: word(of: "ab,=2C3D ü€\u{1F512}", &random),
            password: word(of: "ab,=\0 ü€\u{1F512}", &random),
            nonce: word(of: "!+-~=zZ09", &random))
        client.repeatsNonce = seed.isMultiple(of: 3)
        let credential = ScramCredential(
            password: Array(client.password.utf8),
            salt: (0..<Int.random(in: 1...40, using: &random)).map { _ in
                UInt8.random(in: 0...255, using: &random)
            }, iterations: Int.random(in: 1...40, using: &random), mechanism)
        let exchange = try ScramExchange(answering: client.firstMessage, nonce: "b+/=") { user in
            #expect(user.utf8.elementsEqual(client.user.utf8), "seed \(seed)")
            return credential
        }
        var (message, reply) = client.answer(exchange.challenge)
        #expect(try exchange.finish(message) == reply, "seed \(seed)")
        // A changed bit anywhere ends the login.
        let index = Int.random(in: 0..<message.count, using: &random)
        message[index] ^= 1 << UInt8.random(in: 0...7, using: &random)
        #expect(throws: SaslFailure.self, "seed \(seed)") { try exchange.finish(message) }
        client.password += "x"
        #expect(throws: SaslFailure.wrongPassword, "seed \(seed)") {
            try exchange.finish(client.answer(exchange.challenge).message)
        }
    }

    @Test(
        "refuses first messages of other forms",
        arguments: [
            "", ",", "n", "n,,", "n,,n=user", "n,,n=,r=abc", "n,,n=user,r=", "n,,r=abc,n=user",
            "n=user,r=abc", "p=tls-unique,,n=user,r=abc", "x,,n=user,r=abc", "n,user,n=user,r=abc",
            "n,,m=must,n=user,r=abc", "n,,n=us=er,r=abc", "n,,n=user=2,r=abc", "n,,n=user,r=a c",
            "n,,n=user,r=größe", "\0user\0pencil",
        ])
    func malformedFirst(message: String) {
        #expect(throws: SaslFailure.malformed(expected: "n,,n=USER,r=NONCE")) {
            try Self.begin(message)
        }
    }

    @Test("refuses whatever else comes, and survives it")
    func noise() throws {
        let exchange = try Self.begin("n,,n=user,r=abc")
        let words = [
            "n", "y", ",", "=", "a=", "n=", "r=", "c=", "p=", "m=", "biws", "abcserver", "\0",
        ]
        for seed in 0..<2000 as Range<UInt64> {
            var random = SplitMix64(seed: seed)
            let text = (0..<Int.random(in: 0...12, using: &random)).map { _ in
                words[Int.random(in: 0..<words.count, using: &random)]
            }.joined()
            #expect(throws: SaslFailure.self, "seed \(seed)") {
                try exchange.finish(Array(text.utf8))
            }
            // Some are first messages indeed.
            if let other = try? Self.begin(text) { #expect(!other.user.isEmpty, "seed \(seed)") }
            if let plain = try? PlainMessage(Array(text.utf8)) { #expect(!plain.password.isEmpty) }
        }
    }

    @Test("refuses a name that is not UTF-8")
    func badName() {
        let message = Array("n,,n=".utf8) + [0xC3, 0x28] + Array(",r=abc".utf8)
        #expect(throws: SaslFailure.self) {
            try ScramExchange(answering: message, nonce: "x") { user in
                ScramCredential(ofUnknownUser: user, secret: [1], .sha256)
            }
        }
    }

    @Test("lets nobody act as another user")
    func identity() throws {
        #expect(throws: SaslFailure.otherIdentity) { try Self.begin("n,a=root,n=user,r=abc") }
        // The last message repeats the header, here n,a=user, in Base64.
        let exchange = try Self.begin("y,a=user,n=user,r=abc,later=extension")
        #expect(Self.text(exchange.challenge) == "r=abcserver,s=MDEyMzQ1Njc4OWFiY2RlZg==,i=10")
        #expect(throws: SaslFailure.malformed(expected: "c=BINDING,r=NONCE,p=PROOF")) {
            try exchange.finish(Array("c=biws,r=abcserver,p=\(proof)".utf8))
        }
        let binding = Base64.encode(Array("y,a=user,".utf8))
        #expect(throws: SaslFailure.wrongPassword) {
            try exchange.finish(Array("c=\(binding),r=abcserver,p=\(proof)".utf8))
        }
    }

    @Test(
        "refuses last messages of other forms",
        arguments: [
            "", ",", "p=\(proof)", "c=biws,r=abcserver", "c=biws,r=abcserver,p=",
            "c=biws,r=abcserver,p=AAAA", "c=biws,r=abcserver,p=\(proof)\(proof)",
            "c=biws,r=abc,p=\(proof)", "c=biws,r=abcserverx,p=\(proof)",
            "r=abcserver,c=biws,p=\(proof)", "c=eSws,r=abcserver,p=\(proof)",
            "c=biws,r=abcserver,p=\(proof),", "c=biws,r=abcserver,p=\(proof),x=1",
        ])
    func malformedLast(message: String) throws {
        let exchange = try Self.begin("n,,n=user,r=abc")
        #expect(throws: SaslFailure.malformed(expected: "c=BINDING,r=NONCE,p=PROOF")) {
            try exchange.finish(Array(message.utf8))
        }
    }

    @Test("goes the whole way for a user that does not exist, with the same salt each time")
    func unknownUser() throws {
        let client = ScramClient<SHA256>(user: "nobody", password: "pencil", nonce: "abc")
        let exchange = try Self.begin("n,,n=nobody,r=abc")
        let (again, other) = (
            try Self.begin("n,,n=nobody,r=abc"), try Self.begin("n,,n=somebody,r=abc")
        )
        #expect(exchange.challenge == again.challenge)
        #expect(exchange.challenge != other.challenge)
        #expect(throws: SaslFailure.wrongPassword) {
            try exchange.finish(client.answer(exchange.challenge).message)
        }
    }
}
