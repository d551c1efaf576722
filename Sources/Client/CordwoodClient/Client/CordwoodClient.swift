// SPDX-License-Identifier: Apache-2.0

public import Logging
public import ServiceLifecycle
internal import Synchronization

/// A client of a Cordwood server or cluster: produces and consumes records, and manages topics.
///
/// One client serves a whole program. It connects at the first call and reconnects by itself, but
/// only while it runs: inside ``withClient(_:logger:_:)``, or as a `Service` whose ``run()`` a
/// service group calls. All its calls throw ``CordwoodError`` and nothing else.
///
/// In a cluster the client finds the servers that lead the partitions, and goes on with others when
/// one is lost. Calls about the members of the cluster go to the first configured server that responds.
public final class CordwoodClient: Sendable, Service {
    let servers: ServerPool
    /// The first configured server, for calls that no other server may take.
    let connection: ServerConnection
    let configuration: Configuration
    let logger: Logger
    /// Cached partition counts of topics that were produced to.
    ///
    /// A topic never changes its count, so an entry is stale only after the topic was deleted and
    /// recreated.
    let partitionCounts = Mutex<[String: Int]>([:])
    let roundRobin = Mutex(RoundRobin())

    /// Creates a client, which connects only while it runs.
    ///
    /// - Parameters:
    ///   - configuration: The servers' addresses and the timeouts.
    ///   - logger: Logs lost connections and retries; nothing is logged when `nil`.
    /// - Throws: ``CordwoodError/Code/invalidArgument`` for an address that cannot be parsed.
    public init(_ configuration: Configuration = .init(), logger: Logger? = nil)
        throws(CordwoodError)
    {
        self.configuration = configuration
        self.logger = logger ?? Logger(label: "cordwood.client") { _ in SwiftLogNoOpLogHandler() }
        servers = try ServerPool(configuration, logger: self.logger)
        connection = servers.first
    }

    /// Creates a client, passes it to `body` and closes it when `body` returns.
    ///
    /// - Parameters:
    ///   - configuration: The servers' addresses and the timeouts.
    ///   - logger: Logs lost connections and retries; nothing is logged when `nil`.
    ///   - body: Uses the client, which is closed afterwards.
    /// - Returns: The result of `body`.
    /// - Throws: Errors of `body`; ``CordwoodError`` for an address that cannot be parsed.
    @discardableResult
    public static func withClient<Result>(
        _ configuration: Configuration = .init(), logger: Logger? = nil,
        _ body: (CordwoodClient) async throws -> Result
    ) async throws -> Result {
        let client = try CordwoodClient(configuration, logger: logger)
        return try await withThrowingTaskGroup(of: Void.self) { group in
            group.addTask { try await client.servers.run() }
            let result = try await body(client)
            client.servers.close()
            // `close()` alone would wait for a server that accepted the connection but does not
            // answer.
            group.cancelAll()
            return result
        }
    }

    /// Keeps the client connected until the task is cancelled or the service group shuts down.
    ///
    /// Calls made before the client runs wait for it, within their timeouts. A client runs only
    /// once.
    public func run() async throws {
        try await cancelWhenGracefulShutdown { try await self.servers.run() }
    }
}
