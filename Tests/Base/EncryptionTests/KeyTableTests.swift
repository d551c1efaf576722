// SPDX-License-Identifier: Apache-2.0

import NIOSSL
import SecuritySupport
import Synchronization
import TestSupport
import Testing

@testable import Encryption

@Suite("Refused keys", .timeLimit(.minutes(10)))
struct KeyTableTests {
    private static func fingerprint(_ identity: TestAuthority.Identity) throws -> [UInt8] {
        let certificate = try NIOSSLCertificate.fromPEMBytes(Array(identity.certificate.utf8))[0]
        return try KeyFingerprint.of(certificate)
    }

    @Test(
        "close open connections and refuse later ones, also where plaintext is taken",
        arguments: [false, true])
    func refusal(takesPlaintext: Bool) async throws {
        let authority = try TestAuthority()
        let files = try TestFiles(try authority.issue("server"), clientsOf: authority)
        let contexts = try TLSContexts(
            TLSFiles(
                certificate: files.certificate, key: files.key, authorities: files.authorities),
            for: .server(asking: .optional), logger: LogLines().logger)
        let names = Mutex<[String?]>([])
        contexts.keys.setReport { refusal in names.withLock { $0.append(refusal.name) } }
        let stolen = try authority.issue("stolen", for: [.client])
        let other = try authority.issue("other", for: [.client])
        let key = try Self.fingerprint(stolen)
        try await withEcho(contexts, takesPlaintext: takesPlaintext) { server in
            let open = try await server.connect(trusting: authority, as: stolen)
            let untouched = try await server.connect(trusting: authority, as: other)
            let nameless = try await server.connect(trusting: authority)
            for client in [open, untouched, nameless] { #expect(try await client.echo("a") == "a") }

            contexts.keys.refuse([key])
            try await eventually("the end of the connection") { open.answers.isClosed }
            #expect(try await !server.accepts(stolen, trusting: authority))
            #expect(try await server.accepts(other, trusting: authority))
            for client in [untouched, nameless] { #expect(try await client.echo("b") == "b") }
            #expect(names.withLock { $0 } == ["stolen", "stolen"])

            contexts.keys.refuse([])
            #expect(try await server.accepts(stolen, trusting: authority))
        }
    }

    @Test("the own key is known, and belongs to the certificate")
    func ownKey() throws {
        let authority = try TestAuthority()
        let identity = try authority.issue("server")
        let files = try TestFiles(identity, clientsOf: authority)
        let contexts = try TLSContexts(
            TLSFiles(certificate: files.certificate, key: files.key), for: .server(asking: .none),
            logger: LogLines().logger)
        #expect(try contexts.ownKey == Self.fingerprint(identity))
    }
}
