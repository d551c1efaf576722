// SPDX-License-Identifier: Apache-2.0

internal import Logging
internal import NIOCore
internal import Synchronization

/// Tells the delegate whether a wanted server can be reached, which needs both connections.
///
/// A server that cannot connect back counts as lost too: its messages and notes do not arrive, so both
/// ends must treat the link as cut.
///
/// One event loop makes all changes, so the delegate hears of them in order.
final class LinkStatus: Sendable {
    private struct State {
        var open: Set<Lane> = []
        var isClosed = false
        var isEncrypted = false

        /// Whether the other server has said that it cannot connect to this one.
        var isOutboundOnly = false
        /// The last ping of the other server since this one has lost its connections to it.
        var lastInboundPing: NIODeadline?
        /// The reasons why the last attempts to connect have timed out.
        var stalls: [Lane: LinkFault] = [:]

        var hasConnections: Bool { open.count == Lane.allCases.count }
        var isConnected: Bool { hasConnections && !isOutboundOnly }
    }

    private let server: UInt32
    private let network: NetworkContext
    private let loop: any EventLoop
    private let state = Mutex(State())

    init(of server: UInt32, network: NetworkContext, on loop: any EventLoop) {
        self.server = server
        self.network = network
        self.loop = loop
    }

    var isConnected: Bool { state.withLock { $0.isConnected } }

    /// Whether the connection for small messages uses TLS, or did when it was last open.
    var isEncrypted: Bool { state.withLock { $0.isEncrypted } }

    /// Notes whether the connection that opens next uses TLS.
    func noteEncryption(_ isOn: Bool) { state.withLock { $0.isEncrypted = isOn } }

    /// Why the server is not connected although it shows signs of life, if that is so.
    var fault: LinkFault? {
        let earliest = loop.now - TimeAmount(network.settings.silenceMax / 2)
        return state.withLock { state in
            if state.hasConnections { return state.isOutboundOnly ? .outboundOnly : nil }
            if let stall = state.stalls[.bulk] ?? state.stalls[.small] { return stall }
            return state.lastInboundPing.map { $0 > earliest } == true ? .inboundOnly : nil
        }
    }

    /// Notes why an attempt to connect has timed out; `nil` if it has ended otherwise.
    func noteStall(_ fault: LinkFault?, of lane: Lane) {
        state.withLock { $0.stalls[lane] = fault }
    }

    /// Notes a ping of the other server, and returns whether this server cannot connect to it.
    func noteInboundPing() -> Bool {
        let now = loop.now
        return state.withLock { state in
            if !state.hasConnections { state.lastInboundPing = now }
            return !state.hasConnections
        }
    }

    /// Notes whether the other server says that it cannot connect to this one.
    func noteOtherDirection(isBlocked: Bool) {
        loop.execute {
            self.change(because: "it cannot connect to this server") {
                $0.isOutboundOnly = isBlocked
            }
        }
    }

    /// Notes that a connection has opened or closed.
    func note(_ lane: Lane, isOpen: Bool, because reason: String = "") {
        if isOpen { noteStall(nil, of: lane) }
        loop.execute {
            self.change(because: reason) { state in
                if isOpen { state.open.insert(lane) } else { state.open.remove(lane) }
                if state.hasConnections { state.lastInboundPing = nil }
                // The next connection may lead to a restarted server.
                if lane == .small { state.isOutboundOnly = false }
            }
        }
    }

    private func change(because reason: String, _ body: (inout State) -> Void) {
        let (before, after) = state.withLock { state in
            guard !state.isClosed else { return (false, false) }
            let before = state.isConnected
            body(&state)
            return (before, state.isConnected)
        }
        if after, !before {
            network.logger.info("connected to server \(server)")
            network.delegate.connected(server)
        } else if before, !after {
            network.logger.warning(
                "lost the connection to server \(server)", metadata: ["reason": "\(reason)"])
            network.delegate.lost(server)
        }
    }

    /// Tells the delegate nothing more, except for a change that is being told.
    func close() { _ = end() }

    /// Tells the delegate that the server is lost, if it was connected, and nothing more.
    func giveUp() {
        loop.execute {
            if self.end() { self.network.delegate.lost(self.server) }
        }
    }

    /// Returns whether the server was connected.
    private func end() -> Bool {
        state.withLock { state in
            defer {
                state.isClosed = true
                state.open = []
            }
            return state.isConnected
        }
    }
}
