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
    /// The time for the answers of the other servers: people wait for them.
    private static let answerTime = "900m"

    let serviceContext: ServiceContext

    init(_ serviceContext: ServiceContext) {
        self.serviceContext = serviceContext
    }

    func getFigures(
        request: ServerRequest<Cordwood_V1_GetFiguresRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_GetFiguresResponse> {
        try await answer {
            let (answers, missing) = try await askAll(request, context, for: .describe) {
                (_, broker) async throws -> Cordwood_V1_GetFiguresResponse in
                let figures = await Cordwood_V1_ServerFigures(of: broker)
                return .with { $0.servers = [figures] }
            }
            return .with {
                $0.servers = answers.flatMap(\.servers)
                $0.missingServers = missing.map { Int32(clamping: $0) }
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
            let (answers, _) = try await askAll(request, context, in: scope) {
                _ async throws -> Cordwood_V1_DescribeStorageResponse in
                let broker = try scope.broker(for: .describe, onTopic: name)
                let partitions = try await broker.storage(ofTopic: name)
                return .with {
                    $0.partitions = partitions.map {
                        Cordwood_V1_PartitionStorage($0, at: broker.serverNumber)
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
            let (level, server) = (request.message.level, request.message.server)
            let target = server.isEmpty ? "all servers" : "server \(server)"
            let scope = serviceContext.scope(of: request.metadata, context)
            let broker = try scope.recording(AuditChange("set log level of \(target) to \(level)"))
                .broker(for: .alter)
            let (answers, _) = try await askAll(request, context, in: scope) {
                message async throws -> Cordwood_V1_SetLogLevelResponse in
                let wanted =
                    try message.server.isEmpty ? nil : broker.serverNumber(named: message.server)
                guard wanted == nil || wanted == broker.serverNumber else { return .init() }
                guard let setLogLevel = serviceContext.settings.setLogLevel else {
                    throw Fault(
                        .invalidArgument, "the program that runs this server decides about its log")
                }
                guard setLogLevel(message.level) else {
                    throw Fault(
                        .invalidArgument,
                        "there is no log level '\(message.level)': it is trace, debug, info, notice, "
                            + "warning, error or critical")
                }
                return .with { $0.servers = [Int32(clamping: broker.serverNumber)] }
            }
            return .with { $0.servers = answers.flatMap(\.servers).sorted() }
        }
    }

    // MARK: All servers

    /// Asks all servers that can be reached, for an operation on the cluster.
    func askAll<Request: Message, Response: Message>(
        _ request: ServerRequest<Request>, _ context: ServerContext, for operation: Operation,
        _ answer: @escaping @Sendable (Request, Broker) async throws -> Response
    ) async throws -> (answers: [Response], missing: [UInt32]) {
        let scope = serviceContext.scope(of: request.metadata, context)
        let broker = try scope.broker(for: operation)
        return try await askAll(request, context, in: scope) { try await answer($0, broker) }
    }

    /// Asks all servers that can be reached; another server's call is answered only for this one.
    ///
    /// - Throws: The error of this server; those of others count as no answer.
    func askAll<Request: Message, Response: Message>(
        _ request: ServerRequest<Request>, _ context: ServerContext, in scope: RequestScope,
        _ answer: (Request) async throws -> Response
    ) async throws -> (answers: [Response], missing: [UInt32]) {
        let broker = serviceContext.broker
        let others =
            request.metadata.callRoute == .passed
            ? [] : broker.servers.filter { $0.number != broker.serverNumber }
        var passed = request
        passed.metadata.replaceOrAddString(Self.answerTime, forKey: "grpc-timeout")
        let relay = serviceContext.relay
        return try await withThrowingTaskGroup(of: (UInt32, Response?).self) { [passed] group in
            for server in others {
                group.addTask {
                    guard server.isConnected else { return (server.number, nil) }
                    do {
                        let response: ServerResponse<Response> = try await relay.pass(
                            passed, context, in: scope, to: server)
                        return (server.number, try response.message)
                    } catch {
                        // Callers learn which servers are missing.
                        return (server.number, nil)
                    }
                }
            }
            var answers = [(broker.serverNumber, try await answer(request.message))]
            var missing: [UInt32] = []
            for try await (server, response) in group {
                if let response {
                    answers.append((server, response))
                } else {
                    missing.append(server)
                }
            }
            return (answers.sorted { $0.0 < $1.0 }.map(\.1), missing.sorted())
        }
    }
}
