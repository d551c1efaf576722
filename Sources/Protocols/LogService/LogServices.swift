// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
public import BrokerRuntime
internal import ClusterCore
internal import Faults
public import GRPCCore
internal import LogAPI
internal import Traces

/// All gRPC services of a node, with the switch that ends their streams.
public struct LogServices: Sendable {
    /// The services to register with a gRPC server.
    public let services: [any RegistrableRPCService]
    /// Ends the streams before the server stops.
    public let drain: ServiceDrain
    /// Authenticate and watch the calls; to be registered with the services.
    public let interceptors: [any ServerInterceptor]
    /// The interceptors for the in-process transport, whose callers are authenticated already.
    public let inProcessInterceptors: [any ServerInterceptor]
    /// The callers behind the connections, which the server's transport adds.
    public let callers: CallerTable

    /// The methods of all services but health and reflection.
    static let methods =
        Log_V1_Log.Method.descriptors + Cordwood_V1_LogService.Method.descriptors
        + Cordwood_V1_ProducerService.Method.descriptors
        + Cordwood_V1_TopicService.Method.descriptors + Cordwood_V1_GroupService.Method.descriptors
        + Cordwood_V1_TransactionService.Method.descriptors
        + Cordwood_V1_SchemaService.Method.descriptors
        + Cordwood_V1_ClusterService.Method.descriptors
        + Cordwood_V1_MemberService.Method.descriptors
        + Cordwood_V1_AccessService.Method.descriptors
        + Cordwood_V1_TelemetryService.Method.descriptors

    /// Creates the services for a broker.
    ///
    /// To stop: call ``ServiceDrain/begin()``, shut the gRPC server down gracefully, then close the
    /// broker. The drain ends all streams within moments, so they do not delay the shutdown.
    ///
    /// - Parameters:
    ///   - broker: The broker with the topics.
    ///   - settings: The limits and names.
    ///   - servers: The members of the cluster.
    ///   - gossip: The gossip of this server.
    ///   - security: TLS of the calls that are passed on to other servers; `nil` for none.
    ///   - login: Checks the passwords of calls; `nil` to ignore them.
    public static func make(
        broker: Broker, settings: LogServiceSettings, servers: ServerRegistry,
        gossip: any ServerGossip, security: RelaySecurity? = nil, login: PasswordLogin? = nil
    ) -> LogServices {
        let connections = ServerConnections(security, budget: broker.memory.forwarded)
        let drain = ServiceDrain { connections.close() }
        let callers = CallerTable(memory: broker.memory)
        let guarded = GuardedBroker(broker)
        let serviceContext = ServiceContext(
            broker: guarded, settings: settings, drain: drain,
            relay: Relay(broker: guarded, drain: drain, connections: connections),
            callers: callers, members: Members(registry: servers, gossip: gossip))
        let served: [ServiceDescriptor] = [
            .log_v1_Log, .cordwood_v1_LogService, .cordwood_v1_ProducerService,
            .cordwood_v1_TopicService, .cordwood_v1_GroupService, .cordwood_v1_ClusterService,
            .cordwood_v1_MemberService, .cordwood_v1_AccessService, .cordwood_v1_TelemetryService,
            .cordwood_v1_TransactionService, .cordwood_v1_SchemaService,
        ]
        let health = ServiceDescriptor.grpc_health_v1_Health
        let index = DescriptorIndex(
            services: (served + [health]).map(\.fullyQualifiedService) + ReflectionService.names)
        let streams = StreamInterceptor(serviceContext: serviceContext)
        let hangs = HangInterceptor(broker: guarded)
        return LogServices(
            services: [
                BookLogService(serviceContext),
                LogServiceProvider(serviceContext),
                ProducerServiceProvider(serviceContext),
                TopicServiceProvider(serviceContext),
                GroupServiceProvider(serviceContext),
                TransactionServiceProvider(serviceContext),
                SchemaServiceProvider(serviceContext),
                ClusterServiceProvider(serviceContext),
                MemberServiceProvider(serviceContext),
                AccessServiceProvider(serviceContext),
                TelemetryServiceProvider(serviceContext),
                HealthService(
                    services: served.map(\.fullyQualifiedService), drain: drain,
                    checkInterval: settings.healthCheckInterval, obstacles: settings.obstacles,
                    isServing: { service in
                        guard !guarded.hangState.preventsReadiness else { return false }
                        // Without gossip only the member service is down; records are still stored
                        // and served.
                        if service
                            == ServiceDescriptor.cordwood_v1_MemberService
                            .fullyQualifiedService
                        {
                            return gossip.status.state == .running
                        }
                        return if case .critical = broker.diskState { false } else { true }
                    }),
                ReflectionService(index) { metadata, context throws(Fault) in
                    try serviceContext.scope(of: metadata, context).requirePrincipal()
                },
            ],
            drain: drain,
            interceptors: [
                AuthenticationInterceptor(
                    broker: guarded, callers: callers, login: login,
                    isRequired: settings.requiresAuthentication),
                RequestInterceptor(serviceContext: serviceContext), hangs, streams,
            ], inProcessInterceptors: [InProcessInterceptor(callers: callers), hangs, streams],
            callers: callers)
    }
}

/// The dependencies that all services share.
///
/// Topics, groups, the cluster and its members are reached through the scope of a call.
struct ServiceContext: Sendable {
    /// The server and its cluster, as every client may know them.
    let broker: GuardedBroker
    let settings: LogServiceSettings
    let drain: ServiceDrain
    let relay: Relay
    fileprivate let callers: CallerTable
    fileprivate let members: Members

    /// The caller of a call.
    func caller(of metadata: Metadata, _ context: ServerContext) -> Caller {
        callers.caller(of: metadata, at: context.remotePeer)
    }

    /// The flow of a call's responses.
    func flow(of metadata: Metadata) -> ResponseFlow { callers.flow(of: metadata) }

    /// The sender of a call, as far as it decides what is traced.
    func tracer(of metadata: Metadata, _ context: ServerContext) -> SpanRecorder.Caller {
        if callers.isFromServer(metadata) { return .server }
        return broker.knows(caller(of: metadata, context)) ? .client : .unknown
    }

    /// The scope of a call.
    func scope(of metadata: Metadata, _ context: ServerContext) -> RequestScope {
        broker.scope(
            of: caller(of: metadata, context),
            request: context.descriptor.method,
            trace: metadata.trace)
    }

    /// The time in which a producer's stream takes requests.
    ///
    /// Clients send again what a stream that ends this way has not answered.
    func lifetime(ofProducer metadata: Metadata, _ context: ServerContext) -> CallLifetime {
        CallLifetime(
            drain: drain, metadata: metadata,
            session: SessionCheck(scope(of: metadata, context), broker))
    }

    /// Returns the members of the cluster, for an operation on the cluster.
    func members(for operation: Operation, in scope: RequestScope) throws(Fault) -> Members {
        try scope.require(operation, on: .cluster)
        return members
    }
}

/// The members of the cluster, and the gossip among them.
struct Members: Sendable {
    let registry: ServerRegistry
    let gossip: any ServerGossip
}

extension Metadata {
    /// The trace that a call belongs to.
    ///
    /// The interceptor replaces the context that a client has sent.
    var trace: TraceContext? {
        guard let header = self[stringValues: TraceContext.header].first(where: { _ in true }),
            var context = TraceContext(header)
        else { return nil }
        // The entries may be spread over several headers.
        context.state = TraceState(
            self[stringValues: TraceState.header].joined(separator: ",").utf8)
        return context
    }
}
