// SPDX-License-Identifier: Apache-2.0

internal import Bytes
public import Encryption
public import Faults
internal import Glibc
public import Logging
public import NIOCore
internal import NIOPosix
public import Replication
internal import Sockets
internal import Synchronization

/// The connections of this server to the other servers of its cluster.
///
/// ```swift
/// let network = PeerNetwork(
///     settings, keys: keys, on: loops, logger: logger, delegate: delegate)
/// let port = try await network.start()
/// network.setPeers([PeerAddress(server: 2, store: store, host: "10.0.0.2", port: 8402)])
/// network.send(message)
/// await network.close()
/// ```
///
/// All methods can be called from any thread, and none but the asynchronous ones waits. The network
/// keeps its delegate.
public final class PeerNetwork: Sendable {
    /// The maximum size of the payload of a call, an answer or a one-way message, in bytes.
    public static let payloadSizeMax = 64 << 20

    /// The size above which messages with entries are sent in several frames.
    private static let bulkSizeMax = 1 << 20

    private let context: NetworkContext
    private let loops: any EventLoopGroup
    /// The event loop of all connections for small messages, apart from long copies.
    private let smallLoop: any EventLoop
    private let bulkLoops: [any EventLoop]
    private let state = Mutex(State())

    private struct State {
        var listener: (any Channel)?
        /// The connections to the wanted servers, by number.
        var links: [UInt32: PeerLink] = [:]
        var isClosed = false
    }

    /// Creates a network without connections.
    ///
    /// - Parameters:
    ///   - keys: The keys of the cluster, the primary one first; other servers must know any of
    ///     them. Without keys nothing is asked.
    ///   - tls: Mutual TLS with the other servers; `nil` for connections without TLS.
    ///   - loops: The event loops of the connections. With several, one serves only small messages.
    public init(
        _ settings: PeerSettings, keys: [[UInt8]], tls: ServerTLS? = nil,
        on loops: any EventLoopGroup, logger: Logger,
        delegate: any PeerNetworkDelegate
    ) {
        context = NetworkContext(
            settings: settings, keys: keys, tls: tls, logger: logger, delegate: delegate)
        self.loops = loops
        let all = Array(loops.makeIterator())
        smallLoop = all.first ?? loops.next()
        bulkLoops = all.count > 1 ? Array(all.dropFirst()) : [smallLoop]
    }

    // MARK: Lifecycle

    /// Accepts connections of other servers, and returns the port.
    ///
    /// - Throws: ``Faults/ErrorCode/addressInUse``, ``Faults/ErrorCode/invalidValue``,
    ///   ``Faults/ErrorCode/shuttingDown``.
    public func start() async throws(Fault) -> Int {
        let settings = context.settings
        let channel: any Channel
        do {
            channel = try await bootstrap.bind(
                to: SocketAddress(ipAddress: settings.host, port: settings.port)
            ).get()
        } catch {
            throw Self.fault(error, listeningOn: HostPort.text(settings.host, settings.port))
        }
        let isClosed = state.withLock { state in
            state.listener = channel
            return state.isClosed
        }
        guard !isClosed else {
            // Fails only if the channel is closed already.
            try? await channel.close().get()
            throw Fault(.shuttingDown, "peer connections are closed")
        }
        return channel.localAddress?.port ?? settings.port
    }

    /// Accepts no more connections until ``start()`` is called again; open ones stay.
    public func stopListening() async {
        let listener = state.withLock { state in
            defer { state.listener = nil }
            return state.listener
        }
        // Fails only if the channel is closed already.
        try? await listener?.close().get()
    }

    private var bootstrap: ServerBootstrap {
        let context = context
        let link: @Sendable (UInt32) -> PeerLink? = { [weak self] in self?.link(to: $0) }
        return ServerBootstrap(group: loops)
            .serverChannelOption(.backlog, value: 256)
            .serverChannelOption(.socketOption(.so_reuseaddr), value: 1)
            .serverChannelInitializer { AcceptPause.add(to: $0, logger: context.logger) }
            .childChannelOption(.tcpOption(.tcp_nodelay), value: 1)
            .childChannelOption(.writeBufferWaterMark, value: NetworkContext.waterMark)
            .childChannelInitializer { channel in
                channel.eventLoop.makeCompletedFuture {
                    context.channels.add(channel, isAccepted: true)
                    let address = channel.remoteAddress?.hostAndZone ?? "an unknown address"
                    let certificate = try context.tls?.accept(channel)
                    try channel.pipeline.syncOperations.addHandlers([
                        FrameHandler(
                            context.listening(), isDialler: false, address: address,
                            certificate: certificate, network: context),
                        AcceptedHandler(address: address, network: context, link: link),
                    ])
                }
            }
    }

    private static func fault(_ error: any Error, listeningOn address: String) -> Fault {
        switch (error as? IOError)?.errnoCode {
        case EADDRINUSE:
            Fault(
                .addressInUse, "\(address) is already in use",
                hint: "Stop the program that uses it, or choose another address with --peers; port "
                    + "0 selects a free port.")
        case EADDRNOTAVAIL, EACCES:
            Fault(.invalidValue, "cannot listen on \(address): \(error)")
        case nil where error is SocketAddressError:
            Fault(.invalidValue, "'\(address)' is not an IP address and a port")
        default: Fault(.internalError, "cannot listen on \(address): \(error)")
        }
    }

    /// Closes all connections and fails all calls.
    ///
    /// No server is reported as lost, and the delegate is not called afterwards; answers that it is still making are
    /// dropped. A closed network cannot start again.
    public func close() async {
        let (listener, links) = state.withLock { state in
            defer {
                state.isClosed = true
                state.listener = nil
                state.links = [:]
            }
            return (state.listener, Array(state.links.values))
        }
        for link in links {
            // Fails only if the event loop has shut down, which closed its connections.
            for closed in link.close() { try? await closed.get() }
        }
        // Fails only if the channel is closed already.
        try? await listener?.close().get()
        await context.channels.close()
        // ``setPeers(_:)`` may have given up a server, which the loop still has to tell.
        try? await smallLoop.submit {}.get()
    }

    // MARK: Servers

    /// Sets the servers to be connected to: opens and closes connections to match.
    ///
    /// A connected server that is not wanted any more, or at another address, is lost.
    /// The delegate judges all connected servers again. This server itself is ignored in the list.
    public func setPeers(_ peers: [PeerAddress]) {
        let own = context.delegate.identity.server
        var wanted: [UInt32: PeerAddress] = [:]
        for peer in peers where peer.server != own { wanted[peer.server] = peer }
        let queueMax = min(
            context.settings.serverQueueMax, context.settings.queueMax / max(1, wanted.count))
        // Each server opens two connections.
        context.receivedMax = queueMax / 2
        let (closed, opened) = state.withLock { state in
            if state.isClosed { wanted = [:] }
            let closed = state.links.values.filter { wanted[$0.address.server] != $0.address }
            for link in closed { state.links[link.address.server] = nil }
            for link in state.links.values { link.setQueueMax(queueMax) }
            let missing = wanted.values.filter { state.links[$0.server] == nil }
            let opened = missing.map { address in
                PeerLink(
                    to: address, queueMax: queueMax, network: context, smallLoop: smallLoop,
                    bulkLoop: bulkLoops[Int(address.server) % bulkLoops.count])
            }
            for link in opened { state.links[link.address.server] = link }
            return (closed, opened)
        }
        for link in closed { link.giveUp() }
        for link in opened { link.begin() }
        judgeAgain()
    }

    /// Has the delegate judge all connected servers again, and closes the connections of those that it
    /// refuses.
    public func judgeAgain() { context.channels.fire(FrameHandler.PeersChanged()) }

    /// The numbers of the wanted servers that can be reached now, in ascending order.
    public var connected: [UInt32] {
        state.withLock { $0.links.filter(\.value.isConnected).keys.sorted() }
    }

    /// Whether the present connections to a wanted server use TLS.
    public func isEncrypted(_ server: UInt32) -> Bool {
        link(to: server)?.isEncrypted ?? false
    }

    /// Why a wanted server is not connected although it shows signs of life, if that is so.
    package func fault(ofLinkTo server: UInt32) -> LinkFault? { link(to: server)?.status.fault }

    /// The waiting and dropped messages of a wanted server; `nil` for any other.
    public func load(of server: UInt32) -> PeerLoad? {
        link(to: server).map { link in
            let (small, bulk) = (link.small.load, link.bulk.load)
            return PeerLoad(
                waitingSize: small.size + bulk.size,
                droppedCount: small.droppedCount + bulk.droppedCount)
        }
    }

    private func link(to server: UInt32) -> PeerLink? { state.withLock { $0.links[server] } }

    /// Replaces the keys for new connections; open ones stay.
    ///
    /// To rotate keys, add the new one everywhere before the old one is removed anywhere.
    public func setKeys(_ keys: [[UInt8]]) { context.setKeys(keys) }

    // MARK: Messages

    /// Sends a message to a wanted server.
    ///
    /// Drops it if the server is not connected, and the oldest messages if too many wait for it.
    public func send(_ message: NodeMessage) {
        guard let server = UInt32(exactly: message.to), let link = link(to: server) else { return }
        let (small, bulk) = message.split(sizeMax: Self.bulkSizeMax)
        if let small { link.small.send(.messages(small)) }
        for part in bulk {
            guard part.sizeEstimate <= Frame.payloadSizeMax else {
                context.logger.error(
                    "dropped a message that is too large",
                    metadata: ["server": "\(server)", "size": "\(part.sizeEstimate)"])
                continue
            }
            link.bulk.send(.messages(part))
        }
    }

    /// Sends a one-way message to a wanted server.
    ///
    /// If it cannot be delivered, the connection closes or is closed already. So a server that is
    /// told all state in ``PeerNetworkDelegate/connected(_:)`` and each change afterwards misses
    /// nothing.
    public func tell(_ server: UInt32, kind: UInt16, payload: [UInt8]) {
        precondition(payload.count <= Self.payloadSizeMax, "a note of \(payload.count) bytes")
        link(to: server)?.small.send(.note(Note(kind: kind, payload: payload)))
    }

    /// Asks another server and waits for its answer.
    ///
    /// - Throws: The fault of the other server; ``Faults/ErrorCode/unreachable`` if it is not
    ///   connected or the connection closes, in which case it may have carried out the request;
    ///   ``Faults/ErrorCode/deadlineExceeded``, ``Faults/ErrorCode/cancelled``,
    ///   ``Faults/ErrorCode/overloaded``, ``Faults/ErrorCode/invalidArgument``,
    ///   ``Faults/ErrorCode/shuttingDown``.
    public func call(
        _ target: PeerTarget, kind: UInt16, payload: [UInt8], timeout: Duration
    ) async throws(Fault) -> [UInt8] {
        guard payload.count <= Self.payloadSizeMax else {
            throw Fault(.invalidArgument, "the peer request is too large: \(payload.count) bytes")
        }
        guard !state.withLock({ $0.isClosed }) else {
            throw Fault(.shuttingDown, "peer connections are closed")
        }
        let call = OutgoingCall(kind: kind, payload: payload)
        switch target {
        case .server(let server):
            guard let link = link(to: server) else {
                throw Fault(.unreachable, "not connected to server \(server)")
            }
            return try await link.small.answer(to: call, within: timeout)
        case .address(let host, let port):
            context.make(call, host: host, port: port, on: smallLoop)
            return try await call.answer(within: timeout, on: smallLoop)
        }
    }
}

/// The messages for a server that are not sent yet, and those that were dropped.
public struct PeerLoad: Sendable, Equatable {
    /// The size of the waiting messages, in bytes.
    public var waitingSize: Int
    /// The number of dropped messages since the server is wanted.
    public var droppedCount: Int
}
