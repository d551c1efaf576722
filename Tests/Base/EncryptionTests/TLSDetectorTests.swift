// SPDX-License-Identifier: Apache-2.0

import NIOCore
import NIOEmbedded
import NIOSSL
import SecuritySupport
import TestSupport
import Testing

@testable import Encryption

@Suite("Plaintext and TLS on one port")
struct TLSDetectorTests {
    private func contexts() throws -> (TLSContexts, TestAuthority, TestFiles) {
        let authority = try TestAuthority()
        let files = try TestFiles(try authority.issue("server"), clientsOf: authority)
        let contexts = try TLSContexts(
            TLSFiles(certificate: files.certificate, key: files.key), for: .server(asking: .none),
            logger: LogLines().logger)
        return (contexts, authority, files)
    }

    @Test("the first byte decides, and the server's greeting reaches both kinds of clients")
    func both() async throws {
        let (contexts, authority, _) = try contexts()
        try await withEcho(contexts, takesPlaintext: true, greeting: "hello ") { server in
            let plain = try await server.connect()
            try await plain.send("plain")
            try await eventually("an answer without TLS") { plain.answers.text == "hello plain" }
            let secure = try await server.connect(trusting: authority)
            try await secure.send("secure")
            try await eventually("an answer with TLS") { secure.answers.text == "hello secure" }
        }
    }

    @Test("nothing is written before the client's first byte")
    func silence() throws {
        let (contexts, _, _) = try contexts()
        let channel = EmbeddedChannel()
        try channel.pipeline.syncOperations.addHandler(
            TLSDetector(limits: HandshakeLimits(), keys: contexts.keys) {
                NIOSSLServerHandler(context: contexts.context(for: .grpc))
            })
        try channel.connect(to: .init(ipAddress: "127.0.0.1", port: 1)).wait()
        let greeting = channel.writeAndFlush(ByteBuffer(string: "settings"))
        #expect(try channel.readOutbound(as: ByteBuffer.self) == nil)
        try channel.writeInbound(ByteBuffer(string: "PRI"))
        try greeting.wait()
        #expect(try channel.readOutbound(as: ByteBuffer.self) == ByteBuffer(string: "settings"))
        #expect(try channel.readInbound(as: ByteBuffer.self) == ByteBuffer(string: "PRI"))
        // The detector is gone, so later bytes are not looked at.
        #expect(throws: (any Error).self) {
            try channel.pipeline.syncOperations.handler(type: TLSDetector.self)
        }
        _ = try channel.finish()
    }

    @Test("a port without plaintext closes a client that does not speak TLS")
    func required() async throws {
        let (contexts, _, _) = try contexts()
        try await withEcho(contexts) { server in
            let plain = try await server.connect()
            try await plain.send("plain")
            try await eventually("the end of the connection") { plain.answers.isClosed }
            #expect(!plain.answers.text.contains("plain"))
        }
    }
}
