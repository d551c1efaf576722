// SPDX-License-Identifier: Apache-2.0

public import CoreMetrics
public import Logging
public import NIOCore
internal import NIOPosix
internal import SerfCore
internal import SerfWire
public import ServiceLifecycle
internal import SwimCore
internal import Synchronization

/// A member of a Serf cluster, with its sockets; compatible with `serf` agents 0.9 and 0.10.
///
/// ```swift
/// var settings = SerfNodeSettings(name: "db-1")
/// settings.seeds = ["seeds.example.org:7946"]
/// settings.tags = ["role": "db"]
/// let node = SerfNode(settings, logger: logger)
/// let group = ServiceGroup(services: [node], gracefulShutdownSignals: [.sigterm], logger: logger)
/// async let served: Void = group.run()
/// for await event in node.events() { print(event) }
/// try await served
/// ```
///
/// The node starts with ``run()`` or ``start()``; earlier calls wait for the start. It ends with
/// ``leave()``, ``close()``, a graceful shutdown or the cancellation of ``run()``, and cannot start
/// again. Releasing the last reference does not end it.
///
/// Owner: one event loop owns all mutable state. Any task may call; each call hops to the loop once
/// and sees one consistent state of the node.
public final class SerfNode: Sendable, Service {
    /// The settings of the node.
    public let settings: SerfNodeSettings

    let eventLoop: any EventLoop
    private let logger: Logger
    private let metricsFactory: any MetricsFactory
    private let hub = EventHub()
    private let state = Mutex(State.new([]))

    private enum State {
        /// Not started; the promises are those of callers that wait for the start.
        case new([EventLoopPromise<Running>])
        case starting([EventLoopPromise<Running>])
        case running(Running)
        case failed(MembershipError)
    }

    /// A started node on its event loop.
    struct Running: Sendable {
        var loop: NIOLoopBound<NodeLoop>
        var eventLoop: any EventLoop
        var bound: Endpoint
        var endpoint: Endpoint
        var closed: EventLoopFuture<Void>

        /// Runs a closure on the event loop.
        func execute(_ body: @escaping @Sendable (NodeLoop) -> Void) {
            eventLoop.execute { body(loop.value) }
        }
    }

    /// Creates a node that has not started: no socket is open, no file is read.
    ///
    /// - Parameters:
    ///   - settings: The settings of the node.
    ///   - logger: Receives changes of members (`info`), refusals (`warning`) and details
    ///     (`debug`).
    ///   - metricsFactory: Receives the metrics.
    ///   - eventLoop: The event loop of the node; by default one of the process's shared loops.
    public init(
        _ settings: SerfNodeSettings, logger: Logger,
        metricsFactory: any MetricsFactory = MetricsSystem.factory,
        eventLoop: (any EventLoop)? = nil
    ) {
        self.settings = settings
        self.logger = logger
        self.metricsFactory = metricsFactory
        self.eventLoop = eventLoop ?? MultiThreadedEventLoopGroup.singleton.next()
    }

    // MARK: Lifecycle

    /// Runs until the node has left or was closed.
    ///
    /// Starts the node if ``start()`` was not called. On graceful shutdown the node leaves, which
    /// takes some seconds; on cancellation it closes its sockets at once, and counts as failed.
    ///
    /// - Throws: ``MembershipError`` if the node cannot start or stops unexpectedly;
    ///   `CancellationError` if the task was cancelled.
    public func run() async throws {
        try await start()
        let running = try await running()
        try await withTaskCancellationHandler {
            try await withGracefulShutdownHandler {
                try await running.closed.get()
            } onGracefulShutdown: {
                running.execute { $0.leave { _ in } }
            }
        } onCancel: {
            running.execute { $0.close() }
        }
        try Task.checkCancellation()
    }

    /// Reads the keyring file, opens the sockets, and starts to gossip and to contact the seeds.
    ///
    /// Returns when the node is reachable, not when it has joined. Further calls only wait for
    /// that.
    public func start() async throws(MembershipError) {
        let isFirst = state.withLock { state in
            guard case .new(let waiters) = state else { return false }
            state = .starting(waiters)
            return true
        }
        guard isFirst else {
            _ = try await running()
            return
        }
        do {
            became(.success(try await begin()))
        } catch {
            hub.finish()
            became(.failure(error))
            throw error
        }
    }

    private func became(_ result: Result<Running, MembershipError>) {
        let waiters = state.withLock { state in
            defer {
                switch result {
                case .success(let running): state = .running(running)
                case .failure(let error): state = .failed(error)
                }
            }
            guard case .starting(let waiters) = state else { return [EventLoopPromise<Running>]() }
            return waiters
        }
        for waiter in waiters { waiter.completeWith(result.mapError { $0 as any Error }) }
    }

    /// Returns the running node, after waiting for the start.
    func running() async throws(MembershipError) -> Running {
        let outcome: Result<Running, MembershipError>? = state.withLock { state in
            switch state {
            case .running(let running): .success(running)
            case .failed(let error): .failure(error)
            case .new, .starting: nil
            }
        }
        if let outcome { return try outcome.get() }
        let promise = eventLoop.makePromise(of: Running.self)
        let late: Result<Running, MembershipError>? = state.withLock { state in
            switch state {
            case .running(let running): return .success(running)
            case .failed(let error): return .failure(error)
            case .new(let waiters):
                state = .new(waiters + [promise])
                return nil
            case .starting(let waiters):
                state = .starting(waiters + [promise])
                return nil
            }
        }
        if let late { promise.completeWith(late.mapError { $0 as any Error }) }
        do {
            return try await withTaskCancellationHandler {
                try await promise.futureResult.get()
            } onCancel: {
                // If the node has started, the promise is already complete and this does nothing.
                promise.fail(MembershipError(.closed, "startup was cancelled"))
            }
        } catch {
            throw error as? MembershipError
                ?? MembershipError(.closed, "the node did not start", cause: error)
        }
    }

    /// Announces the leave to the other members, waits until it has spread, and closes the sockets.
    ///
    /// Takes some seconds: the time of the broadcast, and one second more for the last answers.
    public func leave() async throws(MembershipError) {
        let running = try await running()
        _ = try await outcome { loop, end in loop.leave(end: end) }
        // run() throws the error with which the node ended.
        try? await running.closed.get()
    }

    /// Closes the sockets at once, without informing the other members, which see the node fail.
    ///
    /// A node that has not started cannot start afterwards.
    public func close() async {
        let waiters: [EventLoopPromise<Running>]? = state.withLock { state in
            guard case .new(let waiters) = state else { return nil }
            state = .failed(MembershipError(.closed, "the node was closed"))
            return waiters
        }
        if let waiters {
            hub.finish()
            for waiter in waiters { waiter.fail(MembershipError(.closed, "the node was closed")) }
            return
        }
        // A node that failed to start has no open sockets.
        guard let running = try? await running() else { return }
        running.execute { $0.close() }
        // run() throws the error with which the node ended.
        try? await running.closed.get()
    }

    // MARK: Events

    /// Returns the events in the cluster from now on.
    ///
    /// Each call returns an independent sequence. To keep a table of members, call this before
    /// reading ``members``, so that no change is missed in between.
    public func events() -> SerfNodeEvents { hub.subscribe(eventsMax: settings.eventsMax) }

    // MARK: Start

    /// Throws what a start would, except for errors of sockets; changes nothing, and blocks.
    package static func check(_ settings: SerfNodeSettings) throws(MembershipError) {
        try settings.validate()
        let keys = try settings.keyringFile.flatMap { path throws(MembershipError) in
            try KeyringFile(path: path).read()
        }
        let address = try NameLookup.addresses(of: settings.bindHost).first ?? .v4(0)
        let endpoint = try advertised(settings, Endpoint(address: address, port: settings.bindPort))
        _ = try core(settings, keys: keys ?? settings.keys, endpoint: endpoint)
    }

    private func begin() async throws(MembershipError) -> Running {
        try settings.validate()
        let keys = try await keys()
        let box = NIOLoopBoundBox<NodeLoop?>.makeEmptyBox(
            valueType: NodeLoop.self, eventLoop: eventLoop)
        let sockets = try await BoundSockets.bind(
            host: settings.bindHost, port: settings.bindPort, on: eventLoop, logger: logger
        ) { channel in
            channel.eventLoop.makeCompletedFuture {
                guard let stream = box.value?.accept() else { throw ChannelError.ioOnClosedChannel }
                try channel.pipeline.syncOperations.addHandler(stream)
            }
        }
        let running: Running
        do {
            let (settings, bound) = (settings, sockets.endpoint)
            let endpoint = try await blocking { () throws(MembershipError) in
                try Self.advertised(settings, bound)
            }
            running = try await make(keys: keys, sockets: sockets, endpoint: endpoint, in: box)
        } catch {
            await sockets.close()
            throw error
        }
        do {
            try await eventLoop.flatSubmit { running.loop.value.start() }.get()
        } catch {
            running.execute { $0.close() }
            throw MembershipError(.socketFailed, "the sockets cannot be read", cause: error)
        }
        return running
    }

    /// Returns the keys in the file, or saves and returns those in the settings.
    private func keys() async throws(MembershipError) -> [GossipKey] {
        guard let file = settings.keyringFile.map({ KeyringFile(path: $0) }) else {
            return settings.keys
        }
        let keys = settings.keys
        return try await blocking { () throws(MembershipError) in
            if let kept = try file.read() { return kept }
            if !keys.isEmpty { try file.write(keys) }
            return keys
        }
    }

    /// Returns the address to advertise, after checking that seeds given as addresses can reach it.
    ///
    /// Blocks.
    private static func advertised(
        _ settings: SerfNodeSettings, _ bound: Endpoint
    ) throws(MembershipError) -> Endpoint {
        let seeds = try settings.seeds.map { text throws(MembershipError) in
            try HostAndPort(text)
        }
        let advertised = try settings.advertise.map { text throws(MembershipError) in
            let wanted = try HostAndPort(text)
            // A successful lookup returns at least one address.
            let address = try NameLookup.addresses(of: wanted.host).first ?? bound.address
            return Endpoint(address: address, port: wanted.port ?? bound.port)
        }
        let endpoint = try AdvertisedAddress.choose(
            advertised: advertised, bound: bound, machine: AdvertisedAddress.ofMachine())
        for seed in seeds where seed.literal != nil {
            try AdvertisedAddress.check(
                endpoint, reaches: seed.host, isLoopback: seed.isLoopbackName)
        }
        return endpoint
    }

    private static func core(
        _ settings: SerfNodeSettings, keys: [GossipKey], endpoint: Endpoint
    ) throws(MembershipError) -> Serf {
        let seed = settings.randomSeed ?? UInt64.random(in: 0...UInt64.max)
        do {
            let seal = PacketSeal(keys: keys.map(\.bytes), label: Array(settings.label.utf8))
            var serf = settings.serf
            serf.swim.packetOverhead = seal.packetOverhead
            let keyring = keys.isEmpty ? nil : try Keyring(keys: keys.map(\.bytes))
            return try Serf(
                settings: serf, name: settings.name, endpoint: endpoint, tags: settings.tags,
                keyring: keyring, seed: seed, at: NodeLoop.now)
        } catch {
            throw MembershipError(error)
        }
    }

    /// Creates the core and the loop, on the event loop.
    private func make(
        keys: [GossipKey], sockets: BoundSockets, endpoint: Endpoint,
        in box: NIOLoopBoundBox<NodeLoop?>
    ) async throws(MembershipError) -> Running {
        let core = try Self.core(settings, keys: keys, endpoint: endpoint)
        do {
            return try await eventLoop.submit {
                let loop = NodeLoop(
                    core: core, settings: self.settings, keys: keys.map(\.bytes),
                    sockets: sockets, events: self.hub, logger: self.logger,
                    metricsFactory: self.metricsFactory, on: self.eventLoop)
                box.value = loop
                return Running(
                    loop: NIOLoopBound(loop, eventLoop: self.eventLoop),
                    eventLoop: self.eventLoop, bound: sockets.endpoint,
                    endpoint: endpoint, closed: loop.closed.futureResult)
            }.get()
        } catch {
            throw MembershipError(.closed, "the event loop is shut down", cause: error)
        }
    }

    /// Runs a blocking closure on an I/O thread.
    private func blocking<Value: Sendable>(
        _ body: @escaping @Sendable () throws(MembershipError) -> Value
    ) async throws(MembershipError) -> Value {
        do {
            // Not cancelled with the task: the work completes, and run() closes the result.
            return try await NIOThreadPool.singleton.runIfActive(eventLoop: eventLoop) {
                try body()
            }.get()
        } catch {
            throw error as? MembershipError
                ?? MembershipError(.closed, "the I/O threads have shut down", cause: error)
        }
    }
}
