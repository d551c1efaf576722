// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Logging
internal import NIOCore
internal import Sockets
internal import Synchronization

/// Counts and limits the connections of the admin port, and records those that are refused.
///
/// Any event loop may call.
final class AdminConnections: Sendable {
    private static let reserveCount = 8

    private let limits: ConnectionLimits
    /// For probes while clients use all other connections: a refused probe gets the server killed.
    private let reserve = ConnectionLimits(
        perAddressMax: AdminConnections.reserveCount / 2, totalMax: AdminConnections.reserveCount)
    private let broker = Mutex(
        (clients: ClientTable(), memory: ServerMemory(), hangState: SharedHangState()))
    private let logger: Logger

    init(_ limits: ConnectionLimits, logger: Logger) {
        self.limits = limits
        self.logger = logger
    }

    /// Uses the broker's list of clients, its budgets and its state, once it is open.
    func follow(_ opened: Broker) {
        broker.withLock { $0 = (opened.clients, opened.memory, opened.hangState) }
    }

    /// Adds the handlers to a new connection.
    func prepare(_ channel: any Channel, whileHung: HangGuard.NewConnections) throws {
        let (table, memory, hangState) = broker.withLock { $0 }
        let hasRoom = limits.hasRoom(for: ConnectionLimits.Peer(channel.remoteAddress))
        try channel.pipeline.syncOperations.addHandlers(
            memory.stallWatch(logger), UnsentCount(in: memory.httpBudgets),
            HandshakeFailureLog(remote: channel.remoteAddress, clients: table, logger: logger),
            ConnectionCount(
                connections: hasRoom ? limits : reserve, clients: table, logger: logger),
            HangGuard(hangState, newConnections: whileHung))
    }
}
