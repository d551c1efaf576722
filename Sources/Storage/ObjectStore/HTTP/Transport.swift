// SPDX-License-Identifier: Apache-2.0

internal import AsyncHTTPClient
internal import Buckets
internal import Bytes
internal import Dispatch
internal import Encryption
internal import NIOCore
internal import NIOHTTP1
internal import NIOPosix
internal import NIOSSL
internal import Synchronization
internal import WebClient

/// Makes HTTP requests for threads that block, without redirects; closing it ends all waits.
final class Transport: Sendable {
    struct Request {
        var method: HTTPMethod
        var url: String
        var headers: [String: String] = [:]
        var content: ObjectContent?
        var expected = Exchange.Expectation()
        /// The longest time without progress.
        var stallMax: Duration
        /// The peer and its setting, for messages.
        var peer: String
        var mayUseProxy = true
        /// Called before bytes of the content are sent, with their number.
        var willSend: (Int) throws(Failure) -> Void = { _ in }
        /// The most bytes that are sent at once.
        var sliceMax = Transport.sliceMax
    }

    /// The way to a server.
    private struct Route: Hashable {
        var host: String
        var proxy: ProxyChoice?
    }

    static let sliceMax = 256 << 10
    private static let connectionsMax = 64
    /// Started on first use and never stopped, so that a late callback always finds its loop.
    ///
    /// With a second loop, AsyncHTTPClient 1.37 can release a closed connection, and then crashes.
    private static let loop = MultiThreadedEventLoopGroup(numberOfThreads: 1).next()

    private let roots: NIOSSLTrustRoots?
    private let userAgent: String
    private let variables: @Sendable (String) -> String?
    /// By route, which only the settings and the environment name; `nil` once closed.
    private let clients = Mutex<[Route: HTTPClient]?>([:])
    /// The semaphores on which threads wait; `nil` once closed.
    private let waiting = Mutex<[DispatchSemaphore]?>([])

    /// - Parameters:
    ///   - ca: The file with the CA certificates; empty for those of the system.
    ///   - variables: The environment, which may name proxies.
    init(ca: String, userAgent: String, variables: @escaping @Sendable (String) -> String?)
        throws(BucketError)
    {
        (self.userAgent, self.variables) = (userAgent, variables)
        guard !ca.isEmpty else {
            roots = nil
            return
        }
        // The library's error names neither the file nor the cause.
        guard let certificates = try? NIOSSLCertificate.fromPEMFile(ca), !certificates.isEmpty
        else {
            throw BucketError(.unavailable, "remote.ca: cannot read PEM certificates from \(ca)")
        }
        roots = .certificates(certificates)
    }

    deinit { close() }

    var isClosed: Bool { waiting.withLock { $0 == nil } }

    func close() {
        guard let semaphores = waiting.withLock({ $0.take() }) else { return }
        for semaphore in semaphores { semaphore.signal() }
        guard let open = clients.withLock({ $0.take() }) else { return }
        // Not awaited: it waits for pending connects.
        for client in open.values { client.shutdown { _ in } }
    }

    /// Waits until the time has passed or the semaphore is signalled.
    func pause(_ time: Duration, on semaphore: DispatchSemaphore = .init(value: 0)) throws(Failure)
    {
        guard waiting.withLock({ $0?.append(semaphore) }) != nil else { throw .stopped }
        _ = semaphore.wait(timeout: .now() + max(0, time / .seconds(1)))
        guard waiting.withLock({ $0?.removeAll { $0 === semaphore } }) != nil else {
            throw .stopped
        }
    }

    /// Sends a request, and waits for the whole response.
    func send(_ request: Request) throws(Failure) -> Reply {
        let exchange = Exchange(expecting: request.expected)
        let bodyEnd = Self.loop.makePromise(of: Void.self)
        // No effect after success. Otherwise the store must not take the body for complete.
        defer { bodyEnd.fail(CancellationError()) }
        let body = request.content.map { content in
            HTTPClient.Body.stream(contentLength: Int64(content.size)) { writer in
                exchange.update { $0.writer = writer }
                return bodyEnd.futureResult
            }
        }
        // The library's error says no more than this message.
        guard
            let head = try? HTTPClient.Request(
                url: request.url, method: request.method,
                headers: HTTPHeaders(
                    request.headers.map { ($0, $1) } + [("user-agent", userAgent)]), body: body)
        else { throw Failure(.unavailable, "the URL of \(request.peer) is invalid") }
        var (request, route) = (request, Route(host: head.host))
        if request.mayUseProxy {
            route.proxy = try ProxyChoice(
                for: head.host, port: head.port, usesTLS: head.useTLS, variables: variables)
        }
        if let proxy = route.proxy { request.peer += " through \(proxy.summary)" }
        guard let client = client(for: route) else { throw .stopped }
        let task = client.execute(request: head, delegate: exchange)
        defer { task.cancel() }
        task.futureResult.whenComplete { result in
            exchange.update { state in
                state.isFinished = true
                if case .failure(let error) = result { state.error = error }
            }
        }
        let isSent = try upload(request, exchange, end: bodyEnd)
        try wait(exchange, request) { $0.isFinished }
        let (response, error) = exchange.state.withLock { ($0.response.take(), $0.error) }
        // A store that refuses an upload may close the connection after its response.
        if let response, error == nil && isSent || response.isOversized || response.status >= 300 {
            return response
        }
        throw Self.failure(error, request)
    }

    private func client(for route: Route) -> HTTPClient? {
        clients.withLock { clients in
            if clients?[route] == nil { clients?[route] = makeClient(for: route) }
            return clients?[route]
        }
    }

    private func makeClient(for route: Route) -> HTTPClient {
        var configuration = HTTPClient.Configuration(
            host: route.host, trusting: roots, legacyCiphers: false
        ) { channel in
            // The library reads 64 KiB at a time, and each read passes through all its layers.
            channel.setOption(
                .recvAllocator,
                value: AdaptiveRecvByteBufferAllocator(
                    minimum: 4 << 10, initial: 64 << 10, maximum: 512 << 10))
        }
        configuration.proxy = route.proxy.map { proxy in
            .server(
                host: proxy.host, port: proxy.port,
                authorization: proxy.login.map {
                    .basic(credentials: Base64.encode(Array($0.utf8)))
                },
                connectHeaders: ["user-agent": userAgent])
        }
        configuration.connectionPool.concurrentHTTP1ConnectionsPerHostSoftLimit =
            Self.connectionsMax
        // Stores close idle connections after 20 s or more.
        configuration.connectionPool.idleTimeout = .seconds(15)
        return HTTPClient(eventLoopGroup: Self.loop, configuration: configuration)
    }

    /// Sends the content; returns `false` if the exchange ended before all was sent.
    private func upload(
        _ request: Request, _ exchange: Exchange, end: EventLoopPromise<Void>
    ) throws(Failure) -> Bool {
        guard let content = request.content else { return true }
        var remaining = content.size
        // Held back until the content has ended without an error.
        var last: [UInt8] = []
        var isCutShort = false
        var failure: Failure?
        let wrongSize = BucketError(.content, "the content does not have \(content.size) bytes")
        do throws(BucketError) {
            try content.write { bytes throws(BucketError) in
                guard bytes.count <= remaining else { throw wrongSize }
                remaining -= bytes.count
                guard remaining > 0 else {
                    if !bytes.isEmpty { last = bytes }
                    return
                }
                do throws(Failure) {
                    isCutShort = try !write(bytes, request, exchange, end: nil)
                } catch {
                    failure = error
                }
                guard failure == nil, !isCutShort else {
                    throw failure?.error ?? BucketError(.unavailable, "the upload was cut short")
                }
            }
        } catch {
            guard isCutShort else { throw failure ?? Failure(error) }
            return false
        }
        guard remaining == 0 else { throw Failure(wrongSize) }
        return try write(last, request, exchange, end: end)
    }

    /// - Parameter end: Fulfilled with the last write, so that no response comes between the two.
    private func write(
        _ bytes: [UInt8], _ request: Request, _ exchange: Exchange, end: EventLoopPromise<Void>?
    ) throws(Failure) -> Bool {
        for start in stride(from: 0, to: bytes.count, by: request.sliceMax) {
            try wait(exchange, request) { $0.writer != nil || $0.isFinished }
            guard let writer = exchange.state.withLock({ $0.isFinished ? nil : $0.writer.take() })
            else { return false }
            let slice = bytes[start...].prefix(request.sliceMax)
            try request.willSend(slice.count)
            exchange.state.withLock { $0.progress = .now }
            let (buffer, isLast) = (ByteBuffer(bytes: slice), slice.endIndex == bytes.count)
            Self.loop.execute {
                // If the write fails, so does the task.
                writer.write(.byteBuffer(buffer)).whenSuccess {
                    exchange.update { $0.writer = writer }
                }
                if isLast { end?.succeed() }
            }
        }
        return true
    }

    private func wait(
        _ exchange: Exchange, _ request: Request, until isReady: (Exchange.State) -> Bool
    ) throws(Failure) {
        while true {
            let (isDone, progress) = exchange.state.withLock { (isReady($0), $0.progress) }
            guard !isClosed else { throw .stopped }
            if isDone { return }
            let left = request.stallMax - progress.duration(to: .now)
            guard left > .zero else {
                let seconds = request.stallMax.components.seconds
                throw Failure(
                    .unavailable, "\(request.peer) made no progress for \(seconds) s",
                    isTemporary: true)
            }
            try pause(left, on: exchange.changed)
        }
    }

    private static func failure(_ error: (any Error)?, _ request: Request) -> Failure {
        let cause: String
        if let tls = error?.serverTLSFailure {
            cause = "\(tls); check remote.ca and the URL"
        } else if error as? HTTPClientError == .proxyAuthenticationRequired {
            cause = "the proxy requires a valid user and password"
        } else if error as? HTTPClientError == .invalidProxyResponse {
            cause = "the proxy refuses the connection"
        } else if let error = error as? NIOConnectionError {
            cause = error.connectionErrors.first.map { "\($0.error)" } ?? "its name is not resolved"
        } else {
            cause = error.map { "\($0)" } ?? "it responded before the upload was complete"
        }
        return Failure(
            .unavailable, "cannot reach \(request.peer): \(Refusal.excerpt(cause))",
            isTemporary: true)
    }
}
