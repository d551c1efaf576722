// SPDX-License-Identifier: Apache-2.0

public import BrokerRuntime
public import Logging
public import NIOCore
public import NIOPosix
internal import Sockets
internal import Synchronization

/// A Kafka port of the server; all methods are thread-safe.
public final class KafkaListener: Sendable {
    /// The bound port.
    public let port: Int

    /// The budget for the requests of all connections.
    let budget: MemoryBudget
    private let channel: any Channel
    private let loops: [Loop]
    private let handlers: Handlers

    /// The handlers for new connections.
    private final class Handlers: Sendable {
        let current: Mutex<RequestHandlers>

        init(_ handlers: RequestHandlers) { current = Mutex(handlers) }
    }

    /// An event loop with its registry of connections.
    private struct Loop: Sendable {
        var loop: any EventLoop
        var registry: NIOLoopBound<ConnectionRegistry>
    }

    /// Starts listening.
    ///
    /// - Parameters:
    ///   - host: The address to listen on.
    ///   - port: The port; 0 selects a free one.
    ///   - credentials: The users with a password; `nil` for those of the cluster.
    ///   - sibling: Another listener of the broker, whose budget, users and password checks are shared.
    ///   - guardListener: Called with the channel that accepts connections, before it does.
    ///   - prepare: Called with the channel of each new connection, before its handlers are added.
    public static func start(
        host: String, port: Int, broker: Broker, settings: KafkaSettings, logger: Logger,
        credentials: (any CredentialStore)? = nil, sharingWith sibling: KafkaListener? = nil,
        on group: MultiThreadedEventLoopGroup,
        guardListener: @escaping @Sendable (any Channel) -> EventLoopFuture<Void> = {
            $0.eventLoop.makeSucceededVoidFuture()
        },
        prepare: @escaping @Sendable (any Channel) throws -> Void = { _ in }
    ) async throws -> KafkaListener {
        let shared = sibling?.handlers.current.withLock { $0.with(settings) }
        let handlers = Handlers(
            shared
                ?? RequestHandlers(
                    broker: broker, settings: settings, logger: logger, credentials: credentials))
        let budget = sibling?.budget ?? MemoryBudget(limit: settings.serverBytesMax)
        let memory = broker.memory
        memory.kafkaRequests = budget
        let readBuffers = handlers.current.withLock { $0.readBuffers }
        let sharedReads = handlers.current.withLock { $0.sharedReads }
        let keptAway = KeptAwayClients()
        var loops: [Loop] = []
        for loop in group.makeIterator() {
            loops.append(
                try await loop.submit {
                    let registry = ConnectionRegistry(keptAway: keptAway) { broker.reachesCluster }
                    registry.begin(on: loop, logger: logger) {
                        sharedReads.trim()
                        readBuffers.trim()
                    }
                    return Loop(loop: loop, registry: NIOLoopBound(registry, eventLoop: loop))
                }.get())
        }
        let all = loops
        let channel = try await ServerBootstrap(group: group)
            .serverChannelOption(.backlog, value: 1024)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { listener in
                AcceptPause.add(to: listener, logger: logger).flatMap { guardListener(listener) }
            }
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.recvAllocator, value: receiving(within: budget))
            .childChannelOption(
                .writeBufferWaterMark, value: .init(low: waterMark.low, high: waterMark.high)
            )
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    try prepare(channel)
                    guard let loop = all.first(where: { $0.loop === channel.eventLoop }) else {
                        preconditionFailure("a connection is on a loop of the group")
                    }
                    try channel.pipeline.syncOperations.addHandlers(
                        StallWatch(limit: memory.settings.stallMax, logger: logger) {
                            memory.hasWaiters
                        },
                        KafkaConnection(
                            handlers: handlers.current.withLock { $0 }, budget: budget,
                            registry: loop.registry.value))
                }
            }
            .bind(to: SocketAddress(ipAddress: host, port: port)).get()
        return KafkaListener(
            channel: channel, port: channel.localAddress?.port ?? port, budget: budget, loops: all,
            handlers: handlers)
    }

    /// Applies new settings to future connections.
    ///
    /// ``KafkaSettings/serverBytesMax`` does not change, because all connections share it.
    public func apply(_ settings: KafkaSettings) {
        handlers.current.withLock { $0 = $0.with(settings) }
    }

    /// The bytes of responses above which a connection begins no requests, and below which it does.
    static let waterMark = (low: 256 << 10, high: 1 << 20)

    /// Adapts the size of each read to the traffic, so idle connections use little memory.
    ///
    /// Each busy connection keeps four buffers of that size, which no budget counts.
    private static func receiving(within budget: MemoryBudget) -> AdaptiveRecvByteBufferAllocator {
        AdaptiveRecvByteBufferAllocator(
            minimum: 512, initial: 2048, maximum: min(max(budget.limit / 2048, 16 << 10), 256 << 10)
        )
    }

    private var isDrained: Bool {
        get async {
            for loop in loops {
                // An event loop that rejects tasks has no connections left.
                let isEmpty = try? await loop.loop.submit { loop.registry.value.isEmpty }.get()
                if isEmpty == false { return false }
            }
            return true
        }
    }

    private init(
        channel: any Channel, port: Int, budget: MemoryBudget, loops: [Loop], handlers: Handlers
    ) {
        self.budget = budget
        self.channel = channel
        self.port = port
        self.loops = loops
        self.handlers = handlers
    }

    /// Accepts no more connections or requests; requests under way are answered.
    public func drain() {
        channel.close(promise: nil)
        for loop in loops { loop.loop.execute { loop.registry.value.drain() } }
    }

    /// Drains, and closes the remaining connections after a second.
    public func close() async {
        drain()
        for _ in 0..<100 where !(await isDrained) {
            // Throws only when the task is cancelled, which may skip the wait.
            try? await Task.sleep(for: .milliseconds(10))
        }
        // Fails only if the channel is closed already.
        try? await channel.close().get()
        for loop in loops {
            // Fails only if the event loop has shut down, which closed its connections.
            try? await loop.loop.submit { loop.registry.value.end() }.get()
        }
    }
}
