// SPDX-License-Identifier: Apache-2.0

import CordwoodClient
import SecuritySupport
import Testing

@testable import Agent

@Suite("A node with TLS", .timeLimit(.minutes(10)))
struct TLSNodeTests {
    private let authority: TestAuthority
    private let files: TestFiles
    private let client: TestFiles

    init() throws {
        authority = try TestAuthority()
        files = try TestFiles(try authority.issue("server"), clientsOf: authority)
        client = try TestFiles(try authority.issue("client"), clientsOf: authority)
    }

    private func settings(_ settings: inout Settings) {
        settings.tls.certificate = files.certificate
        settings.tls.key = files.key
        settings.tls.authorities = files.authorities
    }

    private func configuration(
        _ node: Node, _ tls: CordwoodClient.Configuration.TLS?
    ) -> CordwoodClient.Configuration {
        var configuration = CordwoodClient.Configuration(server: "\(node.grpcAddress)")
        configuration.tls = tls
        return configuration
    }

    /// The error of a client that the node, or the client itself, refuses.
    private func refusal(
        of node: Node, _ tls: CordwoodClient.Configuration.TLS?
    ) async throws -> CordwoodError {
        try await #require(throws: CordwoodError.self) {
            try await CordwoodClient.withClient(configuration(node, tls)) { client in
                _ = try await client.produce("default", Record("a"))
            }
        }
    }

    @Test("a client with a certificate is served, and any other learns why it is not")
    func clients() async throws {
        try await withNode(settings) { node in
            var tls = CordwoodClient.Configuration.TLS(
                authorities: client.authorities, certificate: client.certificate, key: client.key)
            try await CordwoodClient.withClient(configuration(node, tls)) { client in
                let metadata = try await client.produce("default", Record("a"))
                #expect(metadata.offset == 0)
            }
            (tls.certificate, tls.key) = (nil, nil)
            let nameless = try await refusal(of: node, tls)
            #expect(nameless.code == .unreachable)
            #expect(nameless.message.contains("requires a client certificate"), "\(nameless)")
            tls.authorities = nil
            let distrustful = try await refusal(of: node, tls)
            #expect(distrustful.message.contains("not signed by a CA"), "\(distrustful)")
            #expect(try await refusal(of: node, nil).hint.contains("may require TLS"))
        }
    }

    @Test("a client of TLS learns that the node has none")
    func plaintext() async throws {
        try await withNode { node in
            let error = try await refusal(of: node, .init(authorities: files.authorities))
            #expect(error.message.contains("does not use TLS"), "\(error)")
        }
    }

    @Test("https in front of an address stands for TLS, and files are checked at once")
    func addresses() async throws {
        try await withNode(settings) { node in
            var configuration = configuration(node, nil)
            configuration.server = "https://\(node.grpcAddress)/"
            let error = try await #require(throws: CordwoodError.self) {
                try await CordwoodClient.withClient(configuration) { client in
                    _ = try await client.produce("default", Record("a"))
                }
            }
            #expect(error.message.contains("not signed by a CA"), "\(error)")
            configuration.tls = .init(authorities: "/nowhere/ca.pem")
            let missing = try #require(throws: CordwoodError.self) {
                _ = try CordwoodClient(configuration)
            }
            #expect(missing.code == .certificateUnusable)
        }
    }
}
