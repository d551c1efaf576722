// SPDX-License-Identifier: Apache-2.0

internal import Encryption
internal import GRPCCore
internal import GRPCNIOTransportHTTP2Posix
internal import GoAway
internal import LogAPI
internal import Synchronization

/// A connection to one server, which sets deadlines and turns every failure into a
/// ``CordwoodError``.
final class ServerConnection: Sendable {
    typealias Transport = HTTP2ClientTransport.Posix

    /// The outcome of ``ServerConnection/ping(within:)``.
    enum PingResult {
        case responded
        /// The time limit has passed without a response.
        case silent
        /// The server is down or stopping, or the task was cancelled.
        case failed
    }

    let address: ServerAddress
    /// Whether this is an additional connection, over which the server forwards calls to leaders.
    let isForwarder: Bool
    let requestTimeout: Duration
    let connectTimeout: Duration
    // The stubs are for streams and response metadata; other calls use `send`.
    let log: Cordwood_V1_LogService.Client<Transport>
    let groups: Cordwood_V1_GroupService.Client<Transport>
    let members: Cordwood_V1_MemberService.Client<Transport>
    let health: Grpc_Health_V1_Health.Client<Transport>
    private let client: GRPCClient<Transport>
    private let tlsFailure = TLSFailure()
    private let sockets = OpenSockets()

    /// The largest message in either direction, in bytes: above any batch that a server accepts.
    private static let messageBytesMax = 128 << 20

    init(
        _ address: ServerAddress, _ configuration: CordwoodClient.Configuration,
        tls: TLSClient? = nil, isForwarder: Bool = false
    ) throws(CordwoodError) {
        self.address = address
        self.isForwarder = isForwarder
        requestTimeout = configuration.requestTimeout
        connectTimeout = configuration.connectTimeout
        let interceptors = try Self.interceptors(
            address, configuration, isEncrypted: tls != nil, isDirect: !isForwarder)
        do {
            var config = Self.transportConfig()
            let tls = address.socket == nil ? tls : nil
            config.channelDebuggingCallbacks.onCreateTCPConnection = sockets.tracking(
                tls?.connector(to: address.hostName, report: tlsFailure.note))
            config.channelDebuggingCallbacks.refuseLateStreams()
            let transport = try Transport(
                target: address.target, transportSecurity: tls == nil ? .plaintext : .customSecure,
                config: config)
            client = GRPCClient(transport: transport, interceptors: interceptors)
        } catch {
            throw CordwoodError(error, server: address.description)
        }
        log = Cordwood_V1_LogService.Client(wrapping: client)
        groups = Cordwood_V1_GroupService.Client(wrapping: client)
        members = Cordwood_V1_MemberService.Client(wrapping: client)
        health = Grpc_Health_V1_Health.Client(wrapping: client)
    }

    /// Connects at the first call and reconnects after losses, until ``close()`` or cancellation.
    func run() async throws(CordwoodError) {
        do {
            try await client.runConnections()
        } catch {
            throw CordwoodError(error, server: address.description)
        }
    }

    /// Rejects new calls, and ends ``run()`` once the calls in progress are done.
    func close() {
        client.beginGracefulShutdown()
        sockets.closeConnecting()
    }

    /// Closes the sockets, so that all calls in progress fail.
    ///
    /// The next call connects again.
    func disconnect() { sockets.closeAll() }

    /// Checks whether any server responds at this address within a time.
    func ping(within limit: Duration) async -> PingResult {
        do {
            _ = try await send(Log_V1_GetServersRequest(), options: Self.options(timeout: limit))
            return .responded
        } catch {
            switch self.error(error).code {
            case .deadlineExceeded: return .silent
            case .unreachable, .shuttingDown, .cancelled, .closed: return .failed
            // A refusal is a response too.
            default: return .responded
            }
        }
    }

    /// Returns whether a server of a cluster answers at this address within a time.
    func probe(within limit: Duration) async -> Bool {
        do {
            // An advertised loopback address may belong to an unrelated server on this machine.
            let options = Self.options(timeout: limit)
            return try await send(Log_V1_GetServersRequest(), options: options).servers.count > 1
        } catch {
            // A refusal is an answer too.
            return !self.error(error).isLoss
        }
    }

    /// Sends a request once, and throws the errors of the transport as they are.
    func send<Request: UnaryRequest>(
        _ request: Request, metadata: Metadata = [:], options: CallOptions
    ) async throws -> Request.Response {
        try await client.call(request, metadata: metadata, options: options)
    }

    /// Calls the method of a request at this server.
    @discardableResult
    func call<Request: UnaryRequest>(
        _ request: Request
    ) async throws(CordwoodError) -> Request.Response {
        try await call { options in try await send(request, options: options) }
    }

    /// Calls a method that changes nothing at this server, and repeats the call after a loss.
    func read<Request: UnaryRequest>(
        _ request: Request
    ) async throws(CordwoodError) -> Request.Response {
        try await read { options in try await send(request, options: options) }
    }

    /// Makes a unary call within the request timeout.
    func callOnce<Answer>(
        _ body: (CallOptions) async throws -> Answer
    ) async throws(CordwoodError) -> Answer {
        do {
            return try await body(Self.options(timeout: requestTimeout))
        } catch {
            throw self.error(error)
        }
    }

    /// Makes a unary call, on a new connection if the present one closes just before.
    func call<Answer>(
        _ body: (CallOptions) async throws -> Answer
    ) async throws(CordwoodError) -> Answer {
        do throws(CordwoodError) {
            return try await callOnce(body)
        } catch {
            guard error.isFromClosing else { throw error }
        }
        return try await callAgain(body)
    }

    /// Makes a unary call that changes nothing, and repeats it on a new connection if the first one was
    /// lost under it.
    ///
    /// A server that closes a connection for its age may miss a call that is on its way.
    func read<Answer>(
        _ body: (CallOptions) async throws -> Answer
    ) async throws(CordwoodError) -> Answer {
        do throws(CordwoodError) {
            return try await call(body)
        } catch {
            guard error.isFromLostStream else { throw error }
        }
        // On a busy machine the transport may give the next attempts the same connection.
        for _ in 0..<2 {
            do throws(CordwoodError) {
                return try await callAgain(body)
            } catch {
                guard error.isFromLostStream else { throw error }
            }
        }
        return try await callAgain(body)
    }

    /// Makes a unary call on the next connection, after the last one was closed, and again if that one
    /// is closing as well.
    private func callAgain<Answer>(
        _ body: (CallOptions) async throws -> Answer
    ) async throws(CordwoodError) -> Answer {
        let limit = min(requestTimeout, connectTimeout)
        let end = ContinuousClock.now + limit
        var options = Self.options(timeout: limit)
        options.waitForReady = true
        var backoff = JitteredBackoff()
        while true {
            // The transport may still take the lost connection for an open one.
            await backoff.wait()
            do {
                return try await body(options)
            } catch {
                let error = self.error(error)
                guard error.isFromClosing, .now < end else { throw error }
            }
        }
    }

    /// Makes a streaming call, without a time limit once the server has accepted it.
    ///
    /// - Parameters:
    ///   - watch: Runs beside the call, and ends it with an error.
    ///   - body: Makes the call, and marks it accepted at the server's first response, which must
    ///     come within the connect timeout.
    func stream(
        watchedBy watch: @escaping @Sendable () async throws -> Void = {},
        _ body: @escaping @Sendable (CallOptions, StreamAcceptance) async throws -> Void
    ) async throws(CordwoodError) {
        let acceptance = StreamAcceptance()
        do {
            try await withThrowingTaskGroup(of: Bool.self) { group in
                group.addTask {
                    // The limit for the first response; cancelled when the call ends.
                    try await Task.sleep(for: self.connectTimeout)
                    guard acceptance.isMarked else {
                        throw CordwoodError(
                            .unreachable,
                            "no response from \(self.address) within \(self.connectTimeout)",
                            hint: CordwoodError.silenceHint)
                    }
                    return false
                }
                group.addTask {
                    try await watch()
                    return false
                }
                group.addTask {
                    try await body(Self.options(timeout: nil), acceptance)
                    return true
                }
                while let isFinished = try await group.next(), !isFinished {}
                group.cancelAll()
            }
        } catch {
            throw self.error(error)
        }
    }

    /// Converts a call's failure; every failure in a cancelled task means cancellation.
    private func error(_ error: any Error) -> CordwoodError {
        if Task.isCancelled { return CordwoodError(.cancelled, "the call was cancelled") }
        let error = CordwoodError(error, server: address.description)
        if error.code == .unreachable, let reason = tlsFailure.reason {
            return CordwoodError(
                .unreachable, "cannot connect to \(address): \(reason)",
                hint: "See the troubleshooting table in docs/guides/security.md.")
        }
        guard error.code == .cancelled else { return error }
        // The task was not cancelled: some servers send this status when they close a connection.
        return CordwoodError(.unreachable, "\(address) ended the call")
    }

    private static func interceptors(
        _ address: ServerAddress, _ configuration: CordwoodClient.Configuration, isEncrypted: Bool,
        isDirect: Bool
    ) throws(CordwoodError) -> [any ClientInterceptor] {
        guard address.socket == nil else { return [] }
        let route = LeaderRoute(isDirect: isDirect)
        let (login, secret): (any ClientInterceptor, String)
        switch (configuration.credentials, configuration.tokenProvider) {
        case (nil, nil): return [route]
        case (let credentials?, nil):
            login = try PasswordInterceptor(credentials)
            secret = "password"
        case (nil, let provider?):
            login = TokenInterceptor(provider: provider)
            secret = "token"
        default: throw CordwoodError(.invalidArgument, "set credentials or tokenProvider, not both")
        }
        guard isEncrypted || address.isLoopback else {
            throw CordwoodError(
                .invalidArgument, "refusing to send a \(secret) to \(address) without TLS",
                hint: "Prefix the address with https://, or specify the server's CA certificate.")
        }
        // Without TLS the secret cannot follow a leader to another machine.
        return isEncrypted ? [route, login] : [login]
    }

    private static func options(timeout: Duration?) -> CallOptions {
        var options = CallOptions.defaults
        options.timeout = timeout
        // Calls to a server that is down fail at once instead of waiting for it.
        options.waitForReady = false
        options.maxRequestMessageBytes = messageBytesMax
        options.maxResponseMessageBytes = messageBytesMax
        return options
    }

    private static func transportConfig() -> Transport.Config {
        .defaults { config in
            // Calls fail while the transport backs off, so the backoff must stay short.
            config.backoff.initial = .milliseconds(50)
            config.backoff.max = .seconds(1)
            // Detects a vanished peer within 80 s. Servers reject clients that ping more than once
            // a minute.
            config.connection.keepalive = .init(
                time: .seconds(60), timeout: .seconds(20), allowWithoutCalls: false)
            // Large frames suit batches; the window limits the bytes in transit to a slow reader.
            config.http2.maxFrameSize = 256 << 10
            config.http2.targetWindowSize = 4 << 20
        }
    }
}

/// The reason why the latest connection failed to begin with TLS.
private final class TLSFailure: Sendable {
    private let state = Mutex<String?>(nil)

    var reason: String? { state.withLock { $0 } }

    func note(_ reason: String?) { state.withLock { $0 = reason } }
}

/// Tells servers whether the client goes to leaders by itself, which saves a hop.
private struct LeaderRoute: ClientInterceptor {
    let isDirect: Bool

    func intercept<Input: Sendable, Output: Sendable>(
        request: StreamingClientRequest<Input>, context: ClientContext,
        next:
            @concurrent (StreamingClientRequest<Input>, ClientContext) async throws ->
            StreamingClientResponse<Output>
    ) async throws -> StreamingClientResponse<Output> {
        var request = request
        if isDirect { request.metadata.addString(CallRoute.direct.rawValue, forKey: CallRoute.key) }
        // Servers list the software of their clients.
        request.metadata.addString("cordwood-swift", forKey: "user-agent")
        return try await next(request, context)
    }
}

/// Whether the server has accepted a stream.
final class StreamAcceptance: Sendable {
    private let accepted = Mutex(false)

    func mark() { accepted.withLock { $0 = true } }

    var isMarked: Bool { accepted.withLock { $0 } }
}
