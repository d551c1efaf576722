// SPDX-License-Identifier: Apache-2.0

internal import Hummingbird
internal import HummingbirdCore
package import Logging
package import NIOCore
internal import ServiceLifecycle
internal import Synchronization

/// The HTTP server of the admin port, or of the schema registry's.
///
/// Any thread may call.
public final class AdminServer: Sendable {
    /// The port that it listens on.
    public let port: Int
    private let responder: AdminResponder
    private let group: ServiceGroup
    private let serving: Task<Void, any Error>

    private init(
        port: Int, responder: AdminResponder, group: ServiceGroup, serving: Task<Void, any Error>
    ) {
        self.port = port
        self.responder = responder
        self.group = group
        self.serving = serving
    }

    /// Listens until ``finish(within:)``; answers only probes before ``serve(_:)``.
    ///
    /// - Throws: The error of the socket if the address cannot be had.
    package static func start(
        _ listener: AdminListener, on loops: any EventLoopGroup, logger: Logger
    ) async throws -> AdminServer {
        let starting = AdminRouter.starting(listener).buildResponder()
        return try await start(listener, AdminResponder(listener, starting), loops, logger)
    }

    /// Serves the API of the schema registry until ``finish(within:)``.
    package static func startRegistry(
        _ listener: AdminListener, _ parts: AdminParts, on loops: any EventLoopGroup, logger: Logger
    ) async throws -> AdminServer {
        let registry = SchemaResponder(listener: listener, parts: parts)
        return try await start(listener, AdminResponder(listener, registry), loops, logger)
    }

    private static func start(
        _ listener: AdminListener, _ responder: AdminResponder, _ loops: any EventLoopGroup,
        _ logger: Logger
    ) async throws -> AdminServer {
        // The server logs its own addresses.
        var quiet = logger
        quiet.logLevel = max(logger.logLevel, .warning)
        let (ports, bound) = AsyncStream<Int>.makeStream()
        let tls = listener.tls
        let prepare = listener.prepare
        let application = Application(
            responder: responder,
            server: HTTPServerBuilder { responder in
                AdminChannel(responder: responder, tls: tls, prepare: prepare)
            },
            configuration: ApplicationConfiguration(
                address: .hostname(listener.host, port: listener.port), serverName: nil),
            onServerRunning: { channel in
                bound.yield(channel.localAddress?.port ?? listener.port)
                bound.finish()
            },
            eventLoopGroupProvider: .shared(loops), logger: quiet)
        let group = ServiceGroup(
            configuration: ServiceGroupConfiguration(services: [application], logger: quiet))
        // Unstructured: clients are served from here on, until `finish`.
        let serving = Task {
            defer { bound.finish() }
            try await group.run()
        }
        guard let port = await ports.first(where: { _ in true }) else {
            try await serving.value
            throw CancellationError()
        }
        return AdminServer(port: port, responder: responder, group: group, serving: serving)
    }

    /// Serves all paths from now on, also on the connections that are open.
    public func serve(_ parts: AdminParts) { responder.serve(parts) }

    /// Takes no more requests, and lets those that run end.
    public func beginStopping() {
        // Unstructured: callers cannot wait. `finish` does.
        Task { await group.triggerGracefulShutdown() }
    }

    /// Waits until all requests have ended after ``beginStopping()``; cancels them after a limit.
    public func finish(within limit: Duration) async {
        let cut = Task {
            // Cancelled once all requests have ended.
            try await Task.sleep(for: limit)
            serving.cancel()
        }
        await group.triggerGracefulShutdown()
        _ = await serving.result
        cut.cancel()
    }
}

/// Passes requests to the router of the starting server, and later to that of the started one.
private final class AdminResponder: HTTPResponder {
    private let listener: AdminListener
    private let router: Mutex<any HTTPResponder<AdminContext>>

    init(_ listener: AdminListener, _ first: some HTTPResponder<AdminContext>) {
        self.listener = listener
        router = Mutex(first)
    }

    func serve(_ parts: AdminParts) {
        let started = AdminRouter.make(listener, parts).buildResponder()
        router.withLock { $0 = started }
    }

    func respond(to request: Request, context: AdminContext) async throws -> Response {
        try await router.withLock { $0 }.respond(to: request, context: context)
    }
}
