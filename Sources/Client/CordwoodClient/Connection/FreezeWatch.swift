// SPDX-License-Identifier: Apache-2.0

internal import Encryption
internal import Synchronization

/// Ends the calls that wait for a frozen server, as if the server had crashed.
///
/// A frozen process, or a machine that has lost its network, closes no connection. A server counts
/// as frozen if it is silent on its connection and on a new one, while another server responds.
/// The new connection tells a frozen server from a busy one that has stopped reading requests. The
/// other server tells it from a client that has lost its own network, and had better wait.
final class FreezeWatch: Sendable {
    /// The time for which a call waits before each check of its server.
    private static let interval = Duration.seconds(1)
    /// The time limit for a response on an open connection.
    private static let pingTimeout = Duration.seconds(1)

    private let configuration: CordwoodClient.Configuration
    private let tls: TLSClient?
    /// The servers that a call watches.
    ///
    /// One watch serves all calls to a server.
    private let watched = Mutex<Set<ObjectIdentifier>>([])

    init(_ configuration: CordwoodClient.Configuration, tls: TLSClient?) {
        self.configuration = configuration
        self.tls = tls
    }

    /// Watches the server of a call until cancellation, and disconnects the server if it freezes.
    ///
    /// - Parameter other: Returns another server of the cluster.
    func run(for server: ServerConnection, other: @Sendable () -> ServerConnection) async {
        let id = ObjectIdentifier(server)
        repeat {
            guard await waitForInterval() else { return }
        } while !watched.withLock { $0.insert(id).inserted }
        defer { watched.withLock { _ = $0.remove(id) } }
        repeat {
            if await isFrozen(server, other: other) { return server.disconnect() }
        } while await waitForInterval()
    }

    /// Returns `false` once the call has ended.
    private func waitForInterval() async -> Bool {
        // Throws only on cancellation.
        try? await Task.sleep(for: Self.interval)
        return !Task.isCancelled
    }

    private func isFrozen(
        _ server: ServerConnection, other: @Sendable () -> ServerConnection
    ) async -> Bool {
        guard await server.ping(within: Self.pingTimeout) == .silent,
            await pingOnNewConnection(server.address) == .silent
        else { return false }
        return await other().ping(within: configuration.connectTimeout) == .responded
    }

    private func pingOnNewConnection(_ address: ServerAddress) async -> ServerConnection.PingResult
    {
        // The same address and configuration have made a connection before, so this does not fail.
        guard let connection = try? ServerConnection(address, configuration, tls: tls) else {
            return .failed
        }
        return await withDiscardingTaskGroup { group in
            // If the connection fails, the ping fails too.
            group.addTask { try? await connection.run() }
            let result = await connection.ping(within: configuration.connectTimeout)
            connection.close()
            group.cancelAll()
            return result
        }
    }
}
