// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import SwiftProtobuf

/// cordwood.v1.TelemetryService: shows what the servers do.
///
/// The server that a client calls asks all others the same, each for itself.
struct TelemetryServiceProvider: Cordwood_V1_TelemetryService.ServiceProtocol {
    let serviceContext: ServiceContext

    init(_ serviceContext: ServiceContext) {
        self.serviceContext = serviceContext
    }

    func getFigures(
        request: ServerRequest<Cordwood_V1_GetFiguresRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_GetFiguresResponse> {
        try await answer {
            let (answers, missing) = try await serviceContext.askAll(
                request, context, for: .describe
            ) {
                (_, broker) async throws -> Cordwood_V1_GetFiguresResponse in
                let stats = await Cordwood_V1_ServerFigures(of: broker)
                return .with { $0.servers = [stats] }
            }
            return .with {
                $0.servers = answers.flatMap(\.servers)
                $0.missingServers = Set(
                    missing.map { Int32(clamping: $0) } + answers.flatMap(\.missingServers)
                ).sorted()
            }
        }
    }

    func describeStorage(
        request: ServerRequest<Cordwood_V1_DescribeStorageRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_DescribeStorageResponse> {
        try await answer {
            let name = request.message.topic
            try RequestChecks.topicName(name)
            let scope = serviceContext.scope(of: request.metadata, context)
            _ = try scope.topic(name, for: .describe)
            let (answers, _) = try await serviceContext.askAll(request, context, in: scope) {
                _ async throws -> Cordwood_V1_DescribeStorageResponse in
                let partitions = try await scope.admin(ofTopic: name, for: .describe).storage()
                return .with {
                    $0.partitions = partitions.map {
                        Cordwood_V1_PartitionStorage($0, at: serviceContext.broker.serverNumber)
                    }
                }
            }
            return .with {
                $0.partitions = answers.flatMap(\.partitions).sorted { $0.partition < $1.partition }
            }
        }
    }

    func setLogLevel(
        request: ServerRequest<Cordwood_V1_SetLogLevelRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_SetLogLevelResponse> {
        try await answer {
            let level = request.message.level
            let server = request.message.server
            let target = server.isEmpty ? "all servers" : "server \(server)"
            let scope = serviceContext.scope(of: request.metadata, context)
            let broker = try scope.recording(AuditChange("set log level of \(target) to \(level)"))
                .broker(for: .alter)
            let (answers, _) = try await serviceContext.askAll(request, context, in: scope) {
                message async throws -> Cordwood_V1_SetLogLevelResponse in
                let wanted =
                    try message.server.isEmpty ? nil : broker.serverNumber(named: message.server)
                guard wanted == nil || wanted == broker.serverNumber else { return .init() }
                guard let setLogLevel = serviceContext.settings.setLogLevel else {
                    throw Fault(
                        .invalidArgument,
                        "logging is controlled by the application that embeds this server")
                }
                guard setLogLevel(message.level) else {
                    throw Fault(
                        .invalidArgument,
                        "unknown log level '\(message.level)': expected trace, debug, info, "
                            + "notice, warning, error or critical")
                }
                return .with { $0.servers = [Int32(clamping: broker.serverNumber)] }
            }
            return .with { $0.servers = answers.flatMap(\.servers).sorted() }
        }
    }
}
