// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
public import BrokerRuntime
internal import GRPCCore
package import Logging
package import NIOCore
internal import Synchronization

/// The callers behind the gRPC connections of a server.
///
///     connection ──certificate──▶ number ──metadata of each call──▶ Caller
///
/// gRPC tells a service nothing about the connection of a call. So the server's transport adds a
/// caller for each connection, and writes its number into the metadata of every call, in place of
/// what the client may have sent under that key.
///
/// Any thread may call.
public final class CallerTable: Sendable {
    /// The metadata key of a connection's number.
    public static let key = "cordwood-connection"

    /// A connection of the transport, or a single call that has a caller of its own.
    struct Connection: Sendable {
        var caller: Caller
        /// Whether another server of the cluster is behind the connection, which names its callers.
        var isServer = false
        var isEncrypted = false
        /// The connection in the list of clients.
        var client: ConnectedClient?
        /// The latest successful login, which clients repeat with every call.
        var login: (header: String, caller: Caller)?
        /// Waits until an in-process client has taken a message of a stream.
        var pace: (@Sendable () async -> Void)?
        /// Cancels the call of an in-process client.
        var cancellation: ServerContext.RPCCancellationHandle?
    }

    private struct State {
        var connections: [UInt64: Connection] = [:]
        var lastNumber: UInt64 = 0
    }

    private let state = Mutex(State())
    private let flows = Handles<ResponseFlow>()
    /// The budgets that the calls count in.
    package let memory: ServerMemory

    init(memory: ServerMemory = ServerMemory()) { self.memory = memory }

    /// Has the messages of a new stream counted in the budgets; on its event loop.
    package func meter(_ stream: any Channel, logger: Logger) throws {
        let meter = StreamMeter(
            MessageIntake(in: memory.grpcRequests), memory: memory, flows: flows, logger: logger)
        try stream.pipeline.syncOperations.addHandlers(meter.gate, meter, position: .first)
    }

    /// The flow of a call's responses.
    func flow(of metadata: Metadata) -> ResponseFlow {
        flows.value(in: metadata) ?? ResponseFlow(in: memory.responses, isMetered: false)
    }

    /// Adds the caller behind a new connection, and returns the connection's number.
    ///
    /// - Parameters:
    ///   - isServer: Whether the connection has proven to be one of another server of the cluster.
    ///     Such a server says for whom it calls.
    ///   - isEncrypted: Whether the connection uses TLS.
    ///   - client: The connection in the list of clients, which is told of logins.
    public func add(
        _ caller: Caller, isServer: Bool = false, isEncrypted: Bool = false,
        client: ConnectedClient? = nil
    ) -> UInt64 {
        add(
            Connection(caller: caller, isServer: isServer, isEncrypted: isEncrypted, client: client)
        )
    }

    /// Adds the caller of one call over the in-process transport, which ``remove(_:)`` cancels.
    ///
    /// - Parameter pace: Waits until the client has taken a message; `nil` for a unary call.
    public func add(inProcess caller: Caller, pace: (@Sendable () async -> Void)?) -> UInt64 {
        add(Connection(caller: caller, pace: pace))
    }

    func add(_ connection: Connection) -> UInt64 {
        state.withLock { state in
            state.lastNumber += 1
            state.connections[state.lastNumber] = connection
            return state.lastNumber
        }
    }

    /// Removes a connection that has closed.
    public func remove(_ number: UInt64) {
        state.withLock { $0.connections.removeValue(forKey: number) }?.cancellation?.cancel()
    }

    /// Changes the connection of a call, and returns it; `nil` if it has closed.
    @discardableResult
    func update(_ metadata: Metadata, _ change: (inout Connection) -> Void) -> Connection? {
        guard let number = Self.number(in: metadata) else { return nil }
        return state.withLock { state in
            guard var connection = state.connections[number] else { return nil }
            change(&connection)
            state.connections[number] = connection
            return connection
        }
    }

    /// Whether a call comes from another server of the cluster.
    func isFromServer(_ metadata: Metadata) -> Bool {
        connection(of: metadata)?.isServer ?? false
    }

    /// The connection of a call; `nil` if it has closed.
    func connection(of metadata: Metadata) -> Connection? {
        Self.number(in: metadata).flatMap { number in state.withLock { $0.connections[number] } }
    }

    private static func number(in metadata: Metadata) -> UInt64? {
        metadata[stringValues: key].first { _ in true }.flatMap { UInt64($0) }
    }

    /// The caller of a call; one without a name if the transport has added none.
    func caller(of metadata: Metadata, at address: String) -> Caller {
        guard let connection = connection(of: metadata) else {
            return Caller(principal: .anonymous, host: address)
        }
        guard connection.isServer, let passed = Caller(passedOnIn: metadata) else {
            return connection.caller
        }
        return passed
    }
}
