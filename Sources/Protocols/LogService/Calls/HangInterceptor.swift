// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import GRPCCore

/// Refuses calls while the server stands aside for a hang, so that clients repeat them elsewhere.
struct HangInterceptor: ServerInterceptor {
    /// The methods with which operators and probes find the hang; none needs a thread that can block.
    private static let diagnostics: Set<String> = [
        "Check", "Watch", "ServerReflectionInfo", "GetServers", "GetClusterStatus", "ListServers",
        "ListPendingPartitions", "ListClients", "ListMembers", "DescribeCaller", "SetLogLevel",
    ]

    let broker: GuardedBroker

    func intercept<Input: Sendable, Output: Sendable>(
        request: StreamingServerRequest<Input>, context: ServerContext,
        next:
            @Sendable @concurrent (StreamingServerRequest<Input>, ServerContext) async throws ->
            StreamingServerResponse<Output>
    ) async throws -> StreamingServerResponse<Output> {
        guard case .standingAside(let hang) = broker.hangState,
            !Self.diagnostics.contains(context.descriptor.method)
        else { return try await next(request, context) }
        // An empty address says that the call was not carried out, and that any other server may do.
        throw Fault(
            .unreachable, "server \(broker.serverNumber) has a hung \(hang.cause.rawValue)",
            hint: "Use another server; cordwood cluster status has the details."
        ).rpcError(leaderAddress: "")
    }
}
