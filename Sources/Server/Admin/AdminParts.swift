// SPDX-License-Identifier: Apache-2.0

public import BrokerRuntime
public import GRPCCore
public import GRPCInProcessTransport
package import Issuers
public import Meters

/// The parts of a started server that the metrics, the console and the API need.
public struct AdminParts: Sendable {
    /// Whether everybody may read the metrics, then without the names of topics and groups.
    public var areMetricsPublic: Bool
    public var broker: GuardedBroker
    /// The gRPC services of this process.
    public var services: ServiceCalls
    /// Checks passwords.
    public var login: PasswordLogin
    /// The console's login at an issuer; `nil` without one.
    package var consoleLogin: ConsoleLogin?
    /// The id of the cluster as Kafka's clients see it, and the number of this release.
    package var about = (clusterID: "", release: "")
    /// Whether the API requires authentication, which may change at a reload.
    public var requiresAuthentication: @Sendable () -> Bool
    /// Whether the metrics require it as well, unless they are public.
    public var areMetricsProtected: Bool
    /// Adds the server's metrics to a page.
    public var addMetrics: @Sendable (inout MetricPage) async -> Void

    /// An admin port with these parts.
    public init(
        areMetricsPublic: Bool, broker: GuardedBroker, services: ServiceCalls,
        login: PasswordLogin, requiresAuthentication: @escaping @Sendable () -> Bool,
        areMetricsProtected: Bool,
        addMetrics: @escaping @Sendable (inout MetricPage) async -> Void
    ) {
        self.areMetricsPublic = areMetricsPublic
        self.broker = broker
        self.services = services
        self.login = login
        self.requiresAuthentication = requiresAuthentication
        self.areMetricsProtected = areMetricsProtected
        self.addMetrics = addMetrics
    }
}

/// The gRPC services of this process, for a caller of another port.
public struct ServiceCalls: Sendable {
    public typealias Client = GRPCClient<InProcessTransport.Client>
    /// Waits until the client of a stream can take another message.
    public typealias Pace = @Sendable () async -> Void

    let client: Client
    private let add: @Sendable (Caller, Pace?) -> Metadata
    private let remove: @Sendable (Metadata) -> Void

    /// Services behind a client.
    ///
    /// - Parameters:
    ///   - add: Makes the caller known to the services, and returns metadata that name it.
    ///   - remove: Forgets the caller of such metadata, and cancels its call.
    public init(
        _ client: Client, add: @escaping @Sendable (Caller, Pace?) -> Metadata,
        remove: @escaping @Sendable (Metadata) -> Void
    ) {
        self.client = client
        self.add = add
        self.remove = remove
    }

    /// Makes one call for a caller.
    func withCaller<Value>(
        _ caller: Caller, pace: Pace? = nil, _ body: (Metadata) async throws -> Value
    ) async throws -> Value {
        let metadata = add(caller, pace)
        defer { remove(metadata) }
        return try await body(metadata)
    }
}
