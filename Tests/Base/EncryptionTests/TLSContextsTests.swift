// SPDX-License-Identifier: Apache-2.0

import Faults
import Foundation
import Logging
import NIOCore
import NIOPosix
import NIOSSL
import SecuritySupport
import TestSupport
import Testing

@testable import Encryption

@Suite("TLS contexts")
struct TLSContextsTests {
    private let authority: TestAuthority
    private let files: TestFiles
    private let log = LogLines()

    init() throws {
        authority = try TestAuthority()
        files = try TestFiles(try authority.issue("first"), clientsOf: authority)
    }

    private func contexts(_ clients: ClientCertificates = .none) throws -> TLSContexts {
        try TLSContexts(
            TLSFiles(
                certificate: files.certificate, key: files.key, authorities: files.authorities),
            for: .server(asking: clients), logger: log.logger)
    }

    /// The fault for files that cannot be used at the start.
    private func fault(_ change: (TestFiles) throws -> Void) throws -> Fault {
        try change(files)
        return try #require(throws: Fault.self) { _ = try contexts() }
    }

    @Test("new files serve new connections, and open ones stay")
    func rotation() async throws {
        let contexts = try contexts()
        try await withEcho(contexts) { server in
            let old = try await server.connect(trusting: authority)
            #expect(try await old.peerName() == "first")
            try files.write(try authority.issue("second"))
            contexts.refresh()
            #expect(try await server.name(trusting: authority) == "second")
            #expect(try await old.echo("still here") == "still here")
            #expect(log.containing("new connections use the new TLS files").count == 1)
        }
    }

    @Test("without other names, servers have the one in the present certificate")
    func ownNames() throws {
        let contexts = try contexts()
        func isServer(_ name: String) -> Bool {
            contexts.check(for: .server, ServerNames([])).names.match(name) != nil
        }
        #expect(isServer("first") && !isServer("second"))
        try files.write(try authority.issue("second"))
        contexts.refresh()
        #expect(isServer("second") && !isServer("first"))
    }

    @Test("a key that is not the certificate's keeps the old files, and the log says why once")
    func mismatch() async throws {
        let contexts = try contexts()
        let second = try authority.issue("second")
        try files.write(second.certificate, to: "server.pem")
        contexts.refresh()
        contexts.refresh()
        let lines = log.containing("keeping the previous certificate")
        #expect(lines.count == 1)
        #expect(lines.first?.contains("does not match the certificate") == true)
        try await withEcho(contexts) { server in
            #expect(try await server.name(trusting: authority) == "first")
            try files.write(second.key, to: "server-key.pem")
            contexts.refresh()
            #expect(try await server.name(trusting: authority) == "second")
        }
    }

    @Test("a client's certificate is checked against the newest authorities")
    func authorities() async throws {
        let contexts = try contexts(.required)
        let other = try TestAuthority("Other CA")
        let (known, stranger) = (try authority.issue("known"), try other.issue("stranger"))
        try await withEcho(contexts) { server in
            #expect(try await server.accepts(known, trusting: authority))
            #expect(try await !server.accepts(stranger, trusting: authority))
            #expect(try await !server.accepts(nil, trusting: authority))
            try files.write(other.certificate, to: "ca.pem")
            contexts.refresh()
            #expect(try await server.accepts(stranger, trusting: authority))
            #expect(try await !server.accepts(known, trusting: authority))
        }
    }

    @Test("a client may do without a certificate where it is optional, but not show a bad one")
    func optional() async throws {
        let contexts = try contexts(.optional)
        let stranger = try TestAuthority("Other CA").issue("stranger")
        let known = try authority.issue("known")
        try await withEcho(contexts) { server in
            let isOpen = try await server.accepts(nil, trusting: authority)
            #expect(isOpen)
            #expect(try await server.accepts(known, trusting: authority))
            #expect(try await !server.accepts(stranger, trusting: authority))
        }
    }

    @Test("files that cannot be used are named, without their content")
    func broken() throws {
        let key = try authority.issue("a").key
        let cases: [(file: String, text: String, says: String)] = [
            ("server.pem", "nothing", "server.pem contains no PEM certificate"),
            ("server.pem", key, "server.pem contains no PEM certificate"),
            ("server-key.pem", "nothing", "server-key.pem contains no PEM private key"),
            ("server-key.pem", key, "does not match"),
            ("ca.pem", "nothing", "ca.pem contains no PEM certificate"),
            ("server.pem", "", "server.pem contains no PEM certificate"),
        ]
        for (file, text, says) in cases {
            try files.write(try authority.issue("good"))
            try files.write(authority.certificate, to: "ca.pem")
            let fault = try fault { try $0.write(text, to: file) }
            #expect(fault.code == .certificateUnusable)
            #expect(fault.message.contains(says), "\(file): \(fault)")
            #expect(!fault.message.contains("PRIVATE KEY"))
        }
    }

    @Test("a missing file, a folder and a pipe are refused at once")
    func noFiles() throws {
        let pipe = NSTemporaryDirectory() + UUID().uuidString
        #expect(mkfifo(pipe, 0o600) == 0)
        defer { unlink(pipe) }
        for path in ["/nowhere/cert.pem", "/tmp", pipe] {
            let fault = try #require(throws: Fault.self) {
                _ = try TLSContexts(
                    TLSFiles(certificate: path, key: files.key), for: .server(asking: .none),
                    logger: log.logger)
            }
            #expect(fault.message.contains(path))
        }
    }

    @Test("a key that others may read and an expired certificate are warned about")
    func warnings() throws {
        try files.write(try authority.issue("old", until: .now - 60))
        try FileManager.default.setAttributes(
            [.posixPermissions: 0o644], ofItemAtPath: files.key)
        _ = try contexts()
        #expect(log.containing("private key is world-readable").count == 1)
        #expect(log.containing("the TLS certificate has expired").count == 1)
    }
}
