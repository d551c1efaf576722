// SPDX-License-Identifier: Apache-2.0

import Faults
import Glibc
import Logging
import NIOPosix
import Replication
import Synchronization
import TestSupport
import Testing

@testable import Peers

/// Loopback addresses that no other test uses, in this process or another.
enum OwnAddress {
    private static let last = Atomic<UInt32>(0)

    /// Returns an address for ``port``, which a restarted server can take again.
    static func next() -> String {
        let process = UInt32(truncatingIfNeeded: getpid())
        let number = last.add(1, ordering: .relaxed).newValue
        return "127.\(0x80 | number & 0x7f).\(process >> 8 & 0xff).\(process & 0xff)"
    }

    /// Outside of the system's range of ephemeral ports.
    static let port = 18_402
}

/// A server of a test: its network, and all that the network told it.
final class TestServer: PeerNetworkDelegate {
    struct Seen {
        var messages: [NodeMessage] = []
        var notes: [Note] = []
        /// Numbers of servers: positive when connected, negative when lost.
        var changes: [Int] = []
    }

    let identity: PeerIdentity
    let host: String
    let log = LogLines()
    private let seen = Mutex(Seen())
    /// The messages that are not processed yet; `nil` if each one is at once.
    private let held = Mutex<[@Sendable () -> Void]?>(nil)
    private let judgement = Mutex<@Sendable (PeerIdentity) -> String?>({ _ in nil })
    private let started = Mutex<PeerNetwork?>(nil)

    init(_ identity: PeerIdentity, host: String = OwnAddress.next()) {
        self.identity = identity
        self.host = host
    }

    convenience init(_ server: UInt32) { self.init(.member(server)) }

    var network: PeerNetwork {
        started.withLock { network in
            guard let network else { preconditionFailure("the server has not started") }
            return network
        }
    }

    var address: PeerAddress {
        PeerAddress(
            server: identity.server, store: identity.store, host: host, port: OwnAddress.port)
    }

    /// Starts the network, and closes it after `body`.
    @discardableResult
    func run<Value>(
        keys: [[UInt8]] = [], _ adjust: (inout PeerSettings) -> Void = { _ in },
        _ body: () async throws -> Value
    ) async throws -> Value {
        var settings = PeerSettings()
        settings.host = host
        settings.port = OwnAddress.port
        settings.retryPauseMin = .milliseconds(5)
        settings.retryPauseMax = .milliseconds(20)
        // Slow machines must not lose connections.
        settings.silenceMax = .seconds(600)
        settings.handshakeMax = .seconds(600)
        adjust(&settings)
        let network = PeerNetwork(
            settings, keys: keys, on: MultiThreadedEventLoopGroup.singleton, logger: log.logger,
            delegate: self)
        started.withLock { $0 = network }
        _ = try await network.start()
        do {
            let value = try await body()
            await network.close()
            return value
        } catch {
            await network.close()
            throw error
        }
    }

    // MARK: The delegate

    var messages: [NodeMessage] { seen.withLock { $0.messages } }
    var notes: [Note] { seen.withLock { $0.notes } }
    var changes: [Int] { seen.withLock { $0.changes } }

    /// Replaces the rule by which other servers are refused.
    func judge(_ rule: @escaping @Sendable (PeerIdentity) -> String?) {
        judgement.withLock { $0 = rule }
    }

    func judge(_ other: PeerIdentity) -> String? { judgement.withLock { $0 }(other) }

    func received(_ message: NodeMessage, whenProcessed: @escaping @Sendable () -> Void) {
        seen.withLock { $0.messages.append(message) }
        let isHeld = held.withLock { held in
            held?.append(whenProcessed)
            return held != nil
        }
        if !isHeld { whenProcessed() }
    }

    /// Processes no messages until ``release()``, as a thread does that waits for its disk.
    func hold() { held.withLock { $0 = [] } }

    /// Processes the messages that were held.
    func release() {
        let processed = held.withLock { held in
            defer { held = nil }
            return held ?? []
        }
        for whenProcessed in processed { whenProcessed() }
    }

    func told(from server: UInt32, kind: UInt16, payload: [UInt8]) {
        seen.withLock { $0.notes.append(Note(kind: kind, payload: payload)) }
    }

    /// Echoes calls of kind 1, fails those of kind 2, and never answers others.
    func answer(_ call: IncomingCall) async -> Result<[UInt8], Fault> {
        switch call.kind {
        case 1: return .success(Array(call.from.name.utf8) + call.payload)
        case 2: return .failure(Fault(.notLeader, "ask another", hint: "server 9"))
        default:
            // Throws when the task is cancelled.
            try? await Task.sleep(for: .seconds(3600))
            return .success([])
        }
    }

    func connected(_ server: UInt32) { seen.withLock { $0.changes.append(Int(server)) } }

    func lost(_ server: UInt32) { seen.withLock { $0.changes.append(-Int(server)) } }
}

/// Runs servers that are connected to each other.
func withServers(
    _ servers: [TestServer], keys: [[UInt8]] = [],
    _ adjust: (inout PeerSettings) -> Void = { _ in }, _ body: () async throws -> Void
) async throws {
    try await run(servers[...], keys: keys, adjust) {
        for server in servers { server.network.setPeers(servers.map(\.address)) }
        try await eventually("all are connected") {
            servers.allSatisfy { $0.network.connected.count == servers.count - 1 }
        }
        try await body()
    }
}

private func run(
    _ servers: ArraySlice<TestServer>, keys: [[UInt8]], _ adjust: (inout PeerSettings) -> Void,
    _ body: () async throws -> Void
) async throws {
    guard let first = servers.first else { return try await body() }
    try await first.run(keys: keys, adjust) {
        try await run(servers.dropFirst(), keys: keys, adjust, body)
    }
}
