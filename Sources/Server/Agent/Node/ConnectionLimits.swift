// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Sockets
internal import Synchronization

/// Counts the open connections, by address and in total.
///
/// Any event loop may call.
final class ConnectionLimits: Sendable {
    typealias Peer = AddressBlock

    /// The reason why a connection is refused.
    enum Refusal: String, Sendable {
        case perAddress = "too many connections from one address"
        case total = "too many connections"
        case memory = "no memory for another connection within memory.limit"
    }

    private struct State {
        var total = 0
        var grpcCount = 0
        var byPeer: [Peer: Int] = [:]
        var perAddressMax: Int
        var totalMax: Int
        /// `nil` until the broker is open.
        var memory: ServerMemory?
    }

    /// The connections of other protocols that do not count against gRPC, so that commands get through.
    private static let grpcReserve = 16

    private let state: Mutex<State>

    init(perAddressMax: Int, totalMax: Int) {
        state = Mutex(State(perAddressMax: perAddressMax, totalMax: totalMax))
    }

    /// Changes the limits; connections that are open stay open.
    func setMaxima(perAddress: Int, total: Int) {
        state.withLock { state in
            state.perAddressMax = perAddress
            state.totalMax = total
        }
    }

    /// Counts the connections in the server's memory from now on, also those that are open.
    func follow(_ memory: ServerMemory) {
        let total = state.withLock { state in
            precondition(state.memory == nil, "connections count in one server's memory")
            state.memory = memory
            return state.total
        }
        memory.addConnections(total)
    }

    /// The number of open connections.
    var count: Int { state.withLock { $0.total } }

    /// How much of the total is in use.
    var usage: LimitUsage {
        let (total, totalMax) = state.withLock { ($0.total, $0.totalMax) }
        return LimitUsage(
            "limits.connection.total", used: total, of: totalMax,
            remedy: "Raise limits.connection.total and the limit of open files.")
    }

    /// Whether another connection from an address would be accepted.
    func hasRoom(for peer: Peer) -> Bool {
        guard !lacksMemory else { return false }
        return state.withLock {
            $0.total < $0.totalMax && $0.byPeer[peer, default: 0] < $0.perAddressMax
        }
    }

    /// Counts a new connection, or returns why it is refused.
    func open(_ peer: Peer, isGRPC: Bool = false) -> Refusal? {
        let isShort = lacksMemory
        var memory: ServerMemory?
        let refusal = state.withLock { state -> Refusal? in
            let count = state.byPeer[peer, default: 0]
            let reserve = isGRPC ? min(Self.grpcReserve, state.total - state.grpcCount) : 0
            if state.total >= state.totalMax + reserve { return .total }
            if count >= state.perAddressMax + reserve { return .perAddress }
            if isShort, !isGRPC || state.grpcCount >= Self.grpcReserve { return .memory }
            if isGRPC { state.grpcCount += 1 }
            state.total += 1
            state.byPeer[peer] = count + 1
            memory = state.memory
            return nil
        }
        memory?.addConnections(1)
        return refusal
    }

    /// Ends the count of a connection that ``open(_:isGRPC:)`` counted.
    func close(_ peer: Peer, isGRPC: Bool = false) {
        let memory = state.withLock { state -> ServerMemory? in
            guard let count = state.byPeer[peer] else {
                preconditionFailure("a connection was closed that was not open")
            }
            if isGRPC { state.grpcCount -= 1 }
            state.total -= 1
            state.byPeer[peer] = count > 1 ? count - 1 : nil
            return state.memory
        }
        memory?.addConnections(-1)
    }

    private var lacksMemory: Bool { state.withLock { $0.memory }?.refusesClients ?? false }
}

extension ServerMemory {
    /// Counts connections that have opened, or for a negative number, closed.
    fileprivate func addConnections(_ count: Int) {
        changeStanding { $0.clientBytes += count * StandingMemory.connectionSize }
    }
}
