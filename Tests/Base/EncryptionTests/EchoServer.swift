// SPDX-License-Identifier: Apache-2.0

import NIOCore
import NIOPosix
import NIOSSL
import SecuritySupport
import Synchronization

@testable import Encryption

/// A server that sends back what it gets, behind TLS.
struct EchoServer {
    let port: Int
    private static let loops = MultiThreadedEventLoopGroup.singleton

    /// Connects with TLS.
    func connect(
        trusting authority: TestAuthority, as identity: TestAuthority.Identity? = nil
    ) async throws -> EchoClient {
        var configuration = TLSConfiguration.makeClientConfiguration()
        configuration.trustRoots = .certificates(
            try NIOSSLCertificate.fromPEMBytes(Array(authority.certificate.utf8)))
        if let identity {
            configuration.certificateChain = try NIOSSLCertificate.fromPEMBytes(
                Array(identity.certificate.utf8)
            ).map { .certificate($0) }
            configuration.privateKey = .privateKey(
                try NIOSSLPrivateKey(bytes: Array(identity.key.utf8), format: .pem))
        }
        let context = try NIOSSLContext(configuration: configuration)
        return try await connect { try NIOSSLClientHandler(context: context, serverHostname: nil) }
    }

    /// The common name in the certificate that a new connection gets.
    func name(trusting authority: TestAuthority) async throws -> String? {
        try await connect(trusting: authority).peerName()
    }

    /// Connects without TLS, or with a handler for it.
    func connect(
        _ makeTLS: @escaping @Sendable () throws -> NIOSSLClientHandler? = { nil }
    ) async throws -> EchoClient {
        let answers = EchoClient.Answers()
        let channel = try await ClientBootstrap(group: Self.loops)
            .channelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    let pipeline = channel.pipeline.syncOperations
                    if let tls = try makeTLS() { try pipeline.addHandler(tls) }
                    try pipeline.addHandler(answers)
                }
            }
            .connect(host: "127.0.0.1", port: port).get()
        let client = EchoClient(channel: channel, answers: answers)
        return client
    }

    /// Whether a client is served that shows a certificate, or none.
    func accepts(
        _ identity: TestAuthority.Identity?, trusting authority: TestAuthority
    ) async throws -> Bool {
        let client = try await connect(trusting: authority, as: identity)
        // With TLS 1.3 a client learns only after its handshake that it is refused.
        return (try? await client.echo("x")) == "x"
    }
}

/// A connection to an ``EchoServer``.
struct EchoClient {
    /// Collects what comes back.
    final class Answers: ChannelInboundHandler, Sendable {
        typealias InboundIn = ByteBuffer

        private struct State {
            var text = ""
            var isClosed = false
        }

        private let state = Mutex(State())

        var text: String { state.withLock { $0.text } }
        var isClosed: Bool { state.withLock { $0.isClosed } }

        func channelRead(context: ChannelHandlerContext, data: NIOAny) {
            let bytes = unwrapInboundIn(data)
            state.withLock { $0.text += String(buffer: bytes) }
        }

        func channelInactive(context: ChannelHandlerContext) {
            state.withLock { $0.isClosed = true }
        }

        func errorCaught(context: ChannelHandlerContext, error: any Error) {
            context.close(promise: nil)
        }
    }

    let channel: any Channel
    let answers: Answers

    /// The connection has ended.
    struct Closed: Error {}

    func send(_ text: String) async throws {
        try await channel.writeAndFlush(ByteBuffer(string: text))
    }

    /// Sends a text, and returns as much of what comes back.
    func echo(_ text: String) async throws -> String {
        let start = answers.text.count
        try await send(text)
        while answers.text.count < start + text.count {
            if answers.isClosed { throw Closed() }
            try await Task.sleep(for: .milliseconds(1))
        }
        return String(answers.text.dropFirst(start))
    }

    /// The client's name, as the server sees it.
    func ownName() async throws -> String {
        let start = answers.text.count
        try await send(Echo.question)
        while !answers.text.dropFirst(start).hasSuffix("\n") {
            if answers.isClosed { throw Closed() }
            try await Task.sleep(for: .milliseconds(1))
        }
        return String(answers.text.dropFirst(start).dropLast())
    }

    /// The common name in the server's certificate.
    func peerName() async throws -> String? {
        _ = try await echo("x")
        let certificate = try await channel.nioSSL_peerCertificate().get()
        return certificate.map { "\($0)" }?.firstMatch(of: #/common_name=([^;]+)/#)
            .map { String($0.1) }
    }
}

/// Serves with TLS while a test runs.
func withEcho(
    _ contexts: TLSContexts, takesPlaintext: Bool = false,
    greeting: String = "", servers: ServerNames? = nil, _ body: (EchoServer) async throws -> Void
) async throws {
    let port = TLSPort(
        contexts, for: .kafka, takesPlaintext: takesPlaintext, servers: servers)
    let listener = try await ServerBootstrap(group: MultiThreadedEventLoopGroup.singleton)
        .childChannelInitializer { channel in
            channel.eventLoop.makeCompletedFuture {
                try channel.pipeline.syncOperations.addHandler(Echo(greeting: greeting, port: port))
                try port.secure(channel)
            }
        }
        .bind(host: "127.0.0.1", port: 0).get()
    let result: Result<Void, any Error>
    do {
        result = .success(try await body(EchoServer(port: listener.localAddress?.port ?? 0)))
    } catch { result = .failure(error) }
    try await listener.close()
    try result.get()
}

/// Sends back what it gets, and greets first as HTTP/2 does.
///
/// It answers a question with the name of the client.
private final class Echo: ChannelInboundHandler {
    typealias InboundIn = ByteBuffer
    typealias OutboundOut = ByteBuffer

    /// Asks for the client's name.
    static let question = "?"

    private let greeting: String
    private let port: TLSPort

    init(greeting: String, port: TLSPort) {
        self.greeting = greeting
        self.port = port
    }

    func channelActive(context: ChannelHandlerContext) {
        if !greeting.isEmpty {
            context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: greeting)), promise: nil)
        }
        context.fireChannelActive()
    }

    func channelRead(context: ChannelHandlerContext, data: NIOAny) {
        guard unwrapInboundIn(data) == ByteBuffer(string: Self.question) else {
            return context.writeAndFlush(data, promise: nil)
        }
        var name = "nobody"
        if let owner = CertificateOwner(of: context.pipeline.syncOperations) {
            name = port.isServer(owner) ? "server \(owner.name)" : owner.name
        }
        context.writeAndFlush(wrapOutboundOut(ByteBuffer(string: "\(name)\n")), promise: nil)
    }

    func errorCaught(context: ChannelHandlerContext, error: any Error) {
        context.close(promise: nil)
    }
}
