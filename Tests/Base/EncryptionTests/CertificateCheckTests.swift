// SPDX-License-Identifier: Apache-2.0

import Foundation
import SecuritySupport
import Testing

@testable import Encryption

@Suite("Certificates of servers")
struct CertificateCheckTests {
    private let authority: TestAuthority

    init() throws { authority = try TestAuthority() }

    /// Checks a certificate for a cluster with these names.
    private func check(
        _ identity: TestAuthority.Identity, names: [String] = ["spiffe://a/server/*", "server"],
        owner: CertificateCheck.Owner = .server
    ) throws -> ServerNames.Match? {
        let check = CertificateCheck(
            verifier: CertificateVerifier(trusting: try decode(authority.certificate)),
            names: ServerNames(names), owner: owner)
        return try check.match(try decode(identity.certificate).map(\.der))
    }

    private func decode(_ text: String) throws -> [DecodedCertificate] {
        try DecodedCertificate.all(inPEM: Array(text.utf8))
    }

    private func refusal(
        _ identity: TestAuthority.Identity, owner: CertificateCheck.Owner = .server
    ) throws -> String {
        let error = try #require(throws: VerificationFailure.self) {
            _ = try check(identity, owner: owner)
        }
        return error.text(about: "it")
    }

    @Test("a server is known by its address, or else by its common name")
    func names() throws {
        let one = try authority.issue("x", address: "spiffe://a/server/one", for: [.server])
        #expect(try check(one) == .node("one"))
        #expect(try check(try authority.issue("server")) == .anyServer)
        // An address comes before the common name.
        let client = try authority.issue("server", address: "spiffe://a/client/one")
        #expect(try refusal(client).contains("not in tls.servers"))
    }

    @Test("a certificate of a client, of a stranger and an expired one are refused")
    func strangers() throws {
        let client = try authority.issue("server", for: [.client])
        #expect(try refusal(client).contains("not valid for server authentication"))
        let stranger = try TestAuthority("Other CA").issue("server")
        #expect(try refusal(stranger).contains("not signed by a CA"))
        let old = try authority.issue("server", until: .now - 60)
        #expect(try refusal(old).contains("expired"))
    }

    @Test("a port for clients takes clients and servers")
    func clients() throws {
        let client = try authority.issue("anybody", for: [.client])
        #expect(try check(client, owner: .clientOrServer) == nil)
        let server = try authority.issue("server", for: [.server])
        #expect(try check(server, owner: .clientOrServer) == .anyServer)
        let other = try authority.issue("web", for: [.server])
        #expect(
            try refusal(other, owner: .clientOrServer).contains(
                "not valid for client authentication"))
        #expect(try refusal(server, owner: .client).contains("not valid for client authentication"))
    }

    @Test("a session that is resumed shows no certificate")
    func resumption() {
        let certificate = PeerCertificate()
        #expect(!certificate.isMissing)
        certificate.expect()
        #expect(certificate.isMissing)
        certificate.note(.node("one"))
        #expect(!certificate.isMissing && certificate.node == "one")
    }

    @Test("without tls.servers, names like the own one are a server's")
    func defaults() throws {
        func names(_ name: String, _ address: String? = nil) throws -> ServerNames? {
            let identity = try authority.issue(name, address: address)
            return ServerNames(like: try decode(identity.certificate)[0])
        }
        #expect(try names("server") == ServerNames(["server"]))
        #expect(try names("x", "spiffe://a/server/one") == ServerNames(["spiffe://a/server/*"]))
        #expect(try names("x", "spiffe://a/other/one") == ServerNames(["spiffe://a/other/one"]))
        #expect(ServerNames(["spiffe://a/server/*"]).match("spiffe://a/server/") == nil)
        #expect(ServerNames(["spiffe://a/server/*"]).match("spiffe://a/server/b/c") == nil)
    }

    @Test("names are compared as bytes")
    func bytes() {
        #expect(ServerNames(["Kafka"]).match("\u{212A}afka") == nil)
        #expect(ServerNames(["spiffe://a/*"]).match("spiffe://a/b/\u{301}c") == nil)
    }

    @Test(
        "bytes that are no certificate are refused",
        arguments: [[], [[]], [[0x30, 0x03, 1]]] as [[[UInt8]]])
    func malformed(chain: [[UInt8]]) throws {
        let verifier = CertificateVerifier(trusting: try decode(authority.certificate))
        #expect(
            verifier.failure(of: chain, for: nil, at: nil)?.kind == .invalid("it cannot be decoded")
        )
    }
}
