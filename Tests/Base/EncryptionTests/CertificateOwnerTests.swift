// SPDX-License-Identifier: Apache-2.0

import SecuritySupport
import TestSupport
import Testing

@testable import Encryption

@Suite("Owners of certificates", .timeLimit(.minutes(10)))
struct CertificateOwnerTests {
    @Test("a connection has the name of its certificate, and a server's is known as one")
    func names() async throws {
        let authority = try TestAuthority()
        let files = try TestFiles(try authority.issue("db"), clientsOf: authority)
        let contexts = try TLSContexts(
            TLSFiles(
                certificate: files.certificate, key: files.key, authorities: files.authorities),
            for: .server(asking: .optional), logger: LogLines().logger)
        func name(_ identity: TestAuthority.Identity?, at server: EchoServer) async throws -> String
        {
            try await server.connect(trusting: authority, as: identity).ownName()
        }
        let client = try authority.issue("orders", for: [.client])
        let other = try authority.issue("db", for: [.client])
        // By default the other servers have certificates like the own one.
        try await withEcho(contexts, takesPlaintext: true, servers: ServerNames([])) {
            (server) async throws in
            #expect(try await name(client, at: server) == "orders")
            #expect(try await name(try authority.issue("db"), at: server) == "server db")
            // The name of a server does not make one of a client's certificate.
            #expect(try await name(other, at: server) == "db")
            #expect(try await name(nil, at: server) == "nobody")
            #expect(try await server.connect().ownName() == "nobody")
        }
        try await withEcho(contexts) { (server) async throws in
            #expect(try await name(try authority.issue("db"), at: server) == "db")
        }
    }
}
