// SPDX-License-Identifier: Apache-2.0

import AccessCore
import BrokerRuntime
import Crypto
import KafkaProtocol
import NIOCore
import NIOEmbedded
import Sasl
import SecuritySupport
import SimulatedDisk
import Testing

@testable import KafkaService

@Suite("Logging in", .timeLimit(.minutes(10)))
struct LoginTests {
    private typealias Session = KafkaTestClient.Session

    /// A connection without a socket, whose clock the test moves.
    private final class Connection {
        private let channel = EmbeddedChannel()
        private let registry = ConnectionRegistry()

        init(_ handlers: RequestHandlers, from host: String = "127.0.0.1") throws {
            registry.begin(on: channel.embeddedEventLoop, logger: noLogger)
            try channel.pipeline.syncOperations.addHandler(
                KafkaConnection(
                    handlers: handlers, budget: MemoryBudget(limit: 64 << 20),
                    registry: registry))
            try channel.connect(to: SocketAddress(ipAddress: host, port: 1)).wait()
        }

        var isOpen: Bool { channel.isActive }

        func wait(_ time: TimeAmount) { channel.embeddedEventLoop.advanceTime(by: time) }

        func send(_ bytes: [UInt8]) throws { try channel.writeInbound(ByteBuffer(bytes: bytes)) }

        /// The next frame from the server, without its length.
        func frame() throws -> [UInt8]? {
            try channel.readOutbound(as: ByteBuffer.self).map {
                Array(Array(buffer: $0).dropFirst(4))
            }
        }

        func answer<Response: KafkaMessage>(_ key: ApiKey, _ version: Int16) throws -> Response? {
            try frame()?.withUnsafeBytes { bytes in
                var reader = KafkaReader(bytes)
                _ = try reader.readInt32()
                if key.responseHeaderVersion(for: version) >= 1 { try reader.skipTags() }
                return try Response(from: &reader, version: version)
            }
        }

        func handshake(
            _ mechanism: SaslMechanism, _ version: Int16 = 1
        ) throws -> SaslHandshakeResponse? {
            var request = SaslHandshakeRequest()
            request.mechanism = mechanism.rawValue
            try send(Session.frame(.saslHandshake, version, request, 1))
            return try answer(.saslHandshake, version)
        }

        func authenticate(_ token: [UInt8]) throws -> SaslAuthenticateResponse? {
            var request = SaslAuthenticateRequest()
            request.authBytes = token
            try send(Session.frame(.saslAuthenticate, 2, request, 1))
            return try answer(.saslAuthenticate, 2)
        }

        /// Logs in with SCRAM-SHA-256, and returns the last response.
        func logIn(_ user: String, _ password: String) throws -> SaslAuthenticateResponse? {
            let client = ScramClient<SHA256>(user: user, password: password, nonce: "abc")
            guard try handshake(.scramSHA256)?.errorCode == KafkaErrorCode.none,
                let first = try authenticate(client.firstMessage)
            else { return nil }
            return try authenticate(client.answer(first.authBytes).message)
        }

        func end() throws {
            registry.end()
            _ = try channel.finish(acceptAlreadyClosed: true)
        }
    }

    /// Runs a test that stays on one thread.
    private static func run(
        lifetime: Int64 = 0, mechanisms: [SaslMechanism] = SaslMechanism.allCases,
        _ body: (RequestHandlers, MemoryCredentials) throws -> Void
    ) async throws {
        let broker = try Broker.open(
            dataDirectory: "/data", fileSystem: SimulatedFileSystem(modelsPowerCuts: false),
            settings: brokerSettings(), logger: noLogger)
        let users = MemoryCredentials(["bob": "builder", "eve": "apple"])
        let handlers = RequestHandlers(
            broker: broker,
            settings: settings {
                $0.saslMechanisms = mechanisms
                $0.saslSessionMax = lifetime
                $0.requestTimeMax = 10_000
            }, logger: noLogger, credentials: users)
        let result = Result { try body(handlers, users) }
        await broker.close()
        try result.get()
    }

    @Test(
        "a client with the right password is served",
        arguments: [SaslMechanism.plain, .scramSHA256, .scramSHA512])
    func success(mechanism: SaslMechanism) async throws {
        let users = MemoryCredentials(["bob": "builder"])
        try await withListener(
            settings { $0.saslMechanisms = [mechanism] }, credentials: users
        ) { listener, _ in
            // The second time the password is remembered.
            for _ in 0..<2 {
                try await KafkaTestClient.connect(to: listener) { session in
                    var handshake = SaslHandshakeRequest()
                    handshake.mechanism = mechanism.rawValue
                    let begun: SaslHandshakeResponse = try await session.ask(
                        .saslHandshake, 1, handshake)
                    #expect(begun.errorCode == .none)
                    #expect(begun.mechanisms == [mechanism.rawValue])
                    switch mechanism {
                    case .plain: try await logIn(&session)
                    case .scramSHA256: try await logIn(&session, SHA256.self)
                    case .scramSHA512: try await logIn(&session, SHA512.self)
                    case .oauthBearer: Issue.record("this mechanism has no password")
                    }
                    let metadata: MetadataResponse = try await session.ask(
                        .metadata, 9, MetadataRequest())
                    #expect(metadata.brokers.count == 1)
                }
            }
        }
    }

    private func logIn(_ session: inout Session) async throws {
        var request = SaslAuthenticateRequest()
        request.authBytes = Array("\0bob\0builder".utf8)
        let response: SaslAuthenticateResponse = try await session.ask(
            .saslAuthenticate, 2, request)
        #expect(response.errorCode == .none)
        #expect(response.authBytes.isEmpty)
    }

    private func logIn<Hash: HashFunction>(
        _ session: inout Session, _: Hash.Type
    ) async throws {
        let client = ScramClient<Hash>(user: "bob", password: "builder", nonce: "abc")
        var request = SaslAuthenticateRequest()
        request.authBytes = client.firstMessage
        let first: SaslAuthenticateResponse = try await session.ask(.saslAuthenticate, 2, request)
        let (message, reply) = client.answer(first.authBytes)
        request.authBytes = message
        let last: SaslAuthenticateResponse = try await session.ask(.saslAuthenticate, 2, request)
        #expect(last.errorCode == .none)
        #expect(last.authBytes == reply)
    }

    @Test("a wrong password and an unknown user get the same refusal, and the connection ends")
    func refusal() async throws {
        for mechanism in [SaslMechanism.plain, .scramSHA256] {
            var texts: Set<String?> = []
            for user in ["bob", "nobody"] {
                try await withListener(
                    settings { $0.saslMechanisms = [mechanism] },
                    credentials: MemoryCredentials(["bob": "builder"])
                ) { listener, _ in
                    try await KafkaTestClient.connect(to: listener) { session in
                        _ = texts.insert(try await refusal(of: user, mechanism, &session))
                    }
                }
            }
            #expect(texts.count == 1)
        }
    }

    private func refusal(
        of user: String, _ mechanism: SaslMechanism, _ session: inout Session
    ) async throws -> String? {
        var handshake = SaslHandshakeRequest()
        handshake.mechanism = mechanism.rawValue
        let _: SaslHandshakeResponse = try await session.ask(.saslHandshake, 1, handshake)
        var request = SaslAuthenticateRequest()
        request.authBytes = Array("\0\(user)\0wrong".utf8)
        if mechanism != .plain {
            let client = ScramClient<SHA256>(user: user, password: "wrong", nonce: "abc")
            request.authBytes = client.firstMessage
            let first: SaslAuthenticateResponse = try await session.ask(
                .saslAuthenticate, 2, request)
            #expect(first.errorCode == .none)
            request.authBytes = client.answer(first.authBytes).message
        }
        let response: SaslAuthenticateResponse = try await session.ask(
            .saslAuthenticate, 2, request)
        #expect(response.errorCode == .saslAuthenticationFailed)
        #expect(response.authBytes.isEmpty)
        #expect(try await session.nextFrame() == nil)
        return response.errorMessage
    }

    @Test("a refusal is late, so that guessing is slow")
    func delay() async throws {
        try await Self.run { handlers, _ in
            let connection = try Connection(handlers)
            #expect(try connection.handshake(.plain)?.errorCode == KafkaErrorCode.none)
            #expect(try connection.authenticate(Array("malformed".utf8)) == nil)
            connection.wait(.milliseconds(99))
            #expect(connection.isOpen)
            connection.wait(.milliseconds(1))
            let response: SaslAuthenticateResponse? = try connection.answer(.saslAuthenticate, 2)
            #expect(response?.errorCode == .saslAuthenticationFailed)
            #expect(!connection.isOpen)
            try connection.end()
        }
    }

    @Test("any other request before the login ends the connection")
    func gate() async throws {
        try await Self.run { handlers, _ in
            for key in ApiKey.allCases where key != .apiVersions && key != .saslHandshake {
                let connection = try Connection(handlers)
                let version = key.versions.upperBound
                try connection.send(
                    Session.frame(.apiVersions, 3, ApiVersionsRequest(), 1))
                #expect(try connection.frame() != nil)
                try connection.send(Session.frame(key, version, key.requestType.init(), 2))
                #expect(!connection.isOpen, "\(key)")
                #expect(try connection.frame() == nil)
                try connection.end()
            }
            // Nothing may come between the handshake and the end of the login.
            for key in ApiKey.allCases where key != .saslAuthenticate {
                let connection = try Connection(handlers)
                _ = try connection.handshake(.scramSHA256)
                let version = key.versions.upperBound
                try connection.send(Session.frame(key, version, key.requestType.init(), 2))
                #expect(!connection.isOpen, "\(key)")
                try connection.end()
            }
        }
    }

    @Test("a request before the login is small, or the connection ends at its length")
    func size() async throws {
        try await Self.run { handlers, _ in
            let connection = try Connection(handlers)
            try connection.send([0, 8, 0, 0])
            #expect(connection.isOpen)
            try connection.end()
            let other = try Connection(handlers)
            try other.send([0, 8, 0, 1])
            #expect(!other.isOpen)
            try other.end()
        }
    }

    @Test("a client that does not log in in time is disconnected, whatever it asks")
    func deadline() async throws {
        try await Self.run { handlers, _ in
            let connection = try Connection(handlers)
            for _ in 0..<10 {
                try connection.send(Session.frame(.apiVersions, 3, ApiVersionsRequest(), 1))
                connection.wait(.seconds(1))
            }
            #expect(connection.isOpen)
            connection.wait(.seconds(1))
            #expect(!connection.isOpen)
            try connection.end()
        }
    }

    @Test("another mechanism is answered with those that there are")
    func mechanisms() async throws {
        try await Self.run(mechanisms: [.scramSHA512, .scramSHA256]) { handlers, _ in
            let connection = try Connection(handlers)
            let response = try connection.handshake(.plain)
            #expect(response?.errorCode == .unsupportedSaslMechanism)
            #expect(response?.mechanisms == ["SCRAM-SHA-512", "SCRAM-SHA-256"])
            // The client may choose again.
            #expect(try connection.logIn("bob", "builder")?.errorCode == KafkaErrorCode.none)
            try connection.end()
        }
    }

    @Test("no password or token is taken from another machine without TLS")
    func plaintext() async throws {
        try await Self.run { handlers, _ in
            // An address for documentation (RFC 5737); no packet is sent.
            let connection = try Connection(handlers, from: "192.0.2.1")
            let response = try connection.handshake(.plain)
            #expect(response?.errorCode == .unsupportedSaslMechanism)
            #expect(response?.mechanisms == ["SCRAM-SHA-256", "SCRAM-SHA-512"])
            try connection.end()
        }
    }

    @Test("after version 0 of the handshake the tokens come without requests around them")
    func bareTokens() async throws {
        try await Self.run { handlers, _ in
            let connection = try Connection(handlers)
            #expect(try connection.handshake(.scramSHA256, 0)?.errorCode == KafkaErrorCode.none)
            let client = ScramClient<SHA256>(user: "bob", password: "builder", nonce: "abc")
            func framed(_ token: [UInt8]) -> [UInt8] { [0, 0, 0, UInt8(token.count)] + token }
            try connection.send(framed(client.firstMessage))
            let (message, reply) = client.answer(try #require(try connection.frame()))
            try connection.send(framed(message))
            #expect(try connection.frame() == reply)
            // Requests follow.
            try connection.send(Session.frame(.apiVersions, 3, ApiVersionsRequest(), 1))
            let versions: ApiVersionsResponse? = try connection.answer(.apiVersions, 3)
            #expect(versions?.errorCode == KafkaErrorCode.none)
            try connection.end()
        }
    }

    @Test("a login that ends is renewed over the same connection by the same user")
    func renewal() async throws {
        try await Self.run(lifetime: 5000) { handlers, _ in
            let connection = try Connection(handlers)
            #expect(try connection.logIn("bob", "builder")?.sessionLifetimeMs == 5000)
            // At most once a second.
            #expect(try connection.handshake(.scramSHA256)?.errorCode == .illegalSaslState)
            for _ in 0..<3 {
                connection.wait(.seconds(4))
                #expect(try connection.logIn("bob", "builder")?.errorCode == KafkaErrorCode.none)
            }
            // Late is not too late, as long as nothing else comes first.
            connection.wait(.seconds(60))
            #expect(try connection.logIn("bob", "builder")?.errorCode == KafkaErrorCode.none)
            connection.wait(.seconds(4))
            #expect(try connection.logIn("eve", "apple") == nil)
            connection.wait(.milliseconds(100))
            let response: SaslAuthenticateResponse? = try connection.answer(.saslAuthenticate, 2)
            #expect(response?.errorCode == .saslAuthenticationFailed)
            #expect(!connection.isOpen)
            try connection.end()
        }
    }

    @Test("after the end of a login only another one is taken")
    func end() async throws {
        try await Self.run(lifetime: 5000) { handlers, _ in
            let connection = try Connection(handlers)
            _ = try connection.logIn("bob", "builder")
            let request = Session.frame(.apiVersions, 3, ApiVersionsRequest(), 1)
            connection.wait(.seconds(5))
            try connection.send(request)
            #expect(connection.isOpen)
            connection.wait(.seconds(2))
            #expect(connection.isOpen)
            try connection.send(request)
            #expect(!connection.isOpen)
            try connection.end()
        }
    }

    @Test("a login without an end is not renewed")
    func endless() async throws {
        try await Self.run { handlers, _ in
            let connection = try Connection(handlers)
            #expect(try connection.logIn("bob", "builder")?.sessionLifetimeMs == 0)
            connection.wait(.seconds(60))
            #expect(try connection.handshake(.scramSHA256)?.errorCode == .illegalSaslState)
            #expect(connection.isOpen)
            try connection.end()
        }
    }

    @Test("the connections of a removed user end")
    func removal() async throws {
        try await Self.run { handlers, users in
            let connection = try Connection(handlers)
            _ = try connection.logIn("bob", "builder")
            users.remove("eve")
            connection.wait(.seconds(1))
            #expect(connection.isOpen)
            users.remove("bob")
            connection.wait(.seconds(1))
            #expect(!connection.isOpen)
            try connection.end()
        }
    }
}
