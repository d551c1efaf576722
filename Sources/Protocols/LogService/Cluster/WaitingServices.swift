// SPDX-License-Identifier: Apache-2.0

public import ClusterCore
internal import Faults
internal import GRPCCore
internal import GRPCProtobuf
internal import LogAPI
internal import SwiftProtobuf

extension LogServices {
    /// Creates the services of a new server that waits for its cluster.
    ///
    /// Health reports NOT_SERVING, and the cluster's status says what is waited for. All other calls
    /// fail with UNAVAILABLE, as they did before the server listened, so that clients go elsewhere.
    ///
    /// - Parameter problem: The reason why the server waits.
    public static func waiting(
        because problem: @escaping @Sendable () -> ClusterProblem
    ) -> LogServices {
        let drain = ServiceDrain()
        let served = methods.map(\.service.fullyQualifiedService)
        return LogServices(
            services: [
                WaitingService(problem: problem),
                HealthService(
                    services: served, drain: drain,
                    checkInterval: LogServiceSettings().healthCheckInterval,
                    obstacles: { [Readiness.Obstacle.starting.rawValue] },
                    isServing: { _ in false }),
            ],
            drain: drain, interceptors: [], inProcessInterceptors: [], callers: CallerTable())
    }
}

/// Answers all calls but those for the server's health.
private struct WaitingService: RegistrableRPCService {
    let problem: @Sendable () -> ClusterProblem

    func registerMethods<Transport: ServerTransport>(with router: inout RPCRouter<Transport>) {
        let status = Cordwood_V1_ClusterService.Method.GetClusterStatus.descriptor
        for method in LogServices.methods where method != status {
            router.registerHandler(
                forMethod: method,
                deserializer: ProtobufDeserializer<Google_Protobuf_Empty>(),
                serializer: ProtobufSerializer<Google_Protobuf_Empty>(),
                handler: { _, _ in
                    throw Fault(
                        .unreachable, "the server takes no calls yet: \(problem().message)"
                    ).rpcError()
                })
        }
        router.registerHandler(
            forMethod: status,
            deserializer: ProtobufDeserializer<Cordwood_V1_GetClusterStatusRequest>(),
            serializer: ProtobufSerializer<Cordwood_V1_GetClusterStatusResponse>(),
            handler: { _, _ in
                StreamingServerResponse(
                    single: ServerResponse(
                        message: .with { $0.problems = [Cordwood_V1_ClusterProblem(problem())] }))
            })
    }
}
