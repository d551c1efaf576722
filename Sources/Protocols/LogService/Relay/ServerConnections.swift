// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import Encryption
internal import Faults
internal import GRPCCore
internal import GRPCNIOTransportHTTP2Posix
internal import GoAway
internal import NIOCore
internal import Synchronization

/// The connections to the gRPC ports of the other servers.
///
/// The first call to a server opens one. Another one is opened while a connection has as many calls
/// as it takes, so that streams do not hold up other calls.
final class ServerConnections: Sendable {
    typealias Client = GRPCClient<HTTP2ClientTransport.Posix>

    /// The most calls at a time on one connection; servers accept 256 by default.
    private static let callsMax = 128

    /// A connection to one server.
    final class Connection: Sendable {
        let address: String
        let isEncrypted: Bool
        let client: Client

        init(to address: String, tls: ServerTLS?, of owner: ServerConnections) throws(Fault) {
            self.address = address
            isEncrypted = tls != nil
            var config = ServerConnections.config
            config.http2.targetWindowSize = owner.windowSize
            if let tls {
                config.channelDebuggingCallbacks.onCreateTCPConnection = tls.connector
            }
            config.channelDebuggingCallbacks.refuseLateStreams()
            let guardStream = config.channelDebuggingCallbacks.onCreateHTTP2Stream
            config.channelDebuggingCallbacks.onCreateHTTP2Stream = {
                [intakes = owner.intakes] stream in
                stream.eventLoop.makeCompletedFuture {
                    try stream.pipeline.syncOperations.addHandler(
                        ReadGate(among: intakes), position: .first)
                }.flatMap { guardStream?(stream) ?? stream.eventLoop.makeSucceededVoidFuture() }
            }
            do {
                client = GRPCClient(
                    transport: try HTTP2ClientTransport.Posix(
                        target: try ServerConnections.target(address),
                        transportSecurity: tls == nil ? .plaintext : .customSecure, config: config))
            } catch {
                throw Fault(.unreachable, "cannot connect to \(address): \(error)")
            }
        }
    }

    private struct State {
        var connections: [(connection: Connection, callCount: Int, isLost: Bool)] = []
        var isClosed = false

        /// Counts a call on a connection that has room for it.
        mutating func take(_ address: String, isEncrypted: Bool) -> Connection? {
            let index = connections.firstIndex {
                $0.connection.address == address && $0.connection.isEncrypted == isEncrypted
                    && $0.callCount < callsMax && !$0.isLost
            }
            guard let index else { return nil }
            connections[index].callCount += 1
            return connections[index].connection
        }
    }

    private let state = Mutex(State())
    private let security: RelaySecurity?
    /// The bytes that another server may send ahead on a stream, which no budget counts.
    private let windowSize: Int
    /// The streams whose messages count in a budget.
    let intakes = Handles<MessageIntake>()

    /// - Parameter security: TLS of the connections; `nil` for none.
    init(_ security: RelaySecurity? = nil, budget: MemoryBudget = ServerMemory().forwarded) {
        self.security = security
        windowSize = min(max(budget.limit / 256, 64 << 10), 1 << 20)
    }

    /// The number of open connections.
    var count: Int { state.withLock { $0.connections.count } }

    /// Returns a connection for one call, which ends with ``giveBack(_:isLost:)``.
    ///
    /// - Parameters:
    ///   - server: The number of the server.
    ///   - addresses: The addresses of all servers. A new connection replaces the idle ones to
    ///     others, which servers had before.
    func take(
        _ address: String, of server: UInt32, among addresses: [String]
    ) throws(Fault) -> Connection {
        let tls = security?.tls(to: server)
        let (known, isClosed) = state.withLock { state in
            (state.take(address, isEncrypted: tls != nil), state.isClosed)
        }
        if let known { return known }
        guard !isClosed else { throw .draining }
        let new = try Connection(to: address, tls: tls, of: self)
        let replaced = state.withLock { state -> [Connection]? in
            guard !state.isClosed else { return nil }
            let isIdle = { (connection: Connection, callCount: Int, _: Bool) in
                callCount == 0 && !addresses.contains(connection.address)
            }
            defer {
                state.connections.removeAll(where: isIdle)
                state.connections.append((new, 1, false))
            }
            return state.connections.filter(isIdle).map(\.connection)
        }
        guard let replaced else { throw .draining }
        for connection in replaced { connection.client.beginGracefulShutdown() }
        // Unstructured: the connection outlives the call that opened it. It ends with `close`, and
        // its errors reach the calls.
        Task { try? await new.client.runConnections() }
        return new
    }

    /// Ends a call.
    ///
    /// - Parameter isLost: Whether the connection has failed. The next call opens another one at
    ///   once, while the transport would refuse calls for a while.
    func giveBack(_ connection: Connection, isLost: Bool) {
        let isUseless = state.withLock { state in
            guard let index = state.connections.firstIndex(where: { $0.connection === connection })
            else { return false }
            state.connections[index].callCount -= 1
            if isLost { state.connections[index].isLost = true }
            // A shutdown would fail the calls that have the connection, but no stream yet.
            guard state.connections[index].callCount == 0 else { return false }
            let isSpare = state.connections.contains {
                $0.connection !== connection && $0.connection.address == connection.address
                    && !$0.isLost
            }
            guard isSpare || state.connections[index].isLost else { return false }
            state.connections.remove(at: index)
            return true
        }
        if isUseless { connection.client.beginGracefulShutdown() }
    }

    /// Refuses new calls, and closes each connection once its calls have ended.
    func close() {
        let connections = state.withLock { state in
            state.isClosed = true
            defer { state.connections = [] }
            return state.connections
        }
        for (connection, _, _) in connections { connection.client.beginGracefulShutdown() }
    }

    // MARK: - Transport

    private static func target(_ address: String) throws(Fault) -> any ResolvableTarget {
        guard let parsed = HostPort(address) else {
            throw Fault(.unreachable, "invalid address \"\(address)\"")
        }
        let host = parsed.host
        let port = Int(parsed.port)
        if host.contains(":") { return .ipv6(address: host, port: port) }
        let parts = host.split(separator: ".", omittingEmptySubsequences: false)
        let isIPv4 = parts.count == 4 && parts.allSatisfy { UInt8($0) != nil }
        return isIPv4 ? .ipv4(address: host, port: port) : .dns(host: host, port: port)
    }

    private static var config: HTTP2ClientTransport.Posix.Config {
        .defaults { config in
            config.backoff.initial = .milliseconds(50)
            config.backoff.max = .seconds(1)
            // Servers reject clients that ping too often. The connections between the servers tell
            // sooner that one is lost.
            config.connection.keepalive = .init(
                time: .seconds(60), timeout: .seconds(20), allowWithoutCalls: false)
            config.http2.maxFrameSize = 256 << 10
        }
    }
}
