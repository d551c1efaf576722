// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import GRPCCore
internal import LogAPI
internal import SwiftProtobuf

// Calls that every server answers for itself.
extension ServiceContext {
    /// The time for the answers of the other servers: people wait for them.
    private static let answerTime = "900m"

    /// Asks all servers that can be reached, for an operation on the cluster.
    func askAll<Request: Message, Response: Message>(
        _ request: ServerRequest<Request>, _ context: ServerContext, for operation: Operation,
        _ answer: @escaping @Sendable (Request, Broker) async throws -> Response
    ) async throws -> (answers: [Response], missing: [UInt32]) {
        let scope = scope(of: request.metadata, context)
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
        if let all: Response = try await askThirdServer(request, context, in: scope) {
            return ([all], broker.servers.filter { !$0.isReachable }.map(\.number))
        }
        let others =
            request.metadata.callRoute == .passed
            ? [] : broker.servers.filter { $0.number != broker.serverNumber }
        var passed = request
        passed.metadata.replaceOrAddString(Self.answerTime, forKey: "grpc-timeout")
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

    /// While a link of this server is cut, lets a third server answer a call that needs all servers.
    ///
    /// - Returns: The response for the whole cluster; `nil` if this server is to ask the others itself.
    func askThirdServer<Request: Message, Response: Message>(
        _ request: ServerRequest<Request>, _ context: ServerContext, in scope: RequestScope
    ) async throws -> Response? {
        guard request.metadata.mayDetour,
            let cutOff = broker.servers.first(where: { $0.detour != nil })
        else { return nil }
        // The third server takes the call for a client's, and so asks all servers.
        let response: ServerResponse<Response> = try await relay.pass(
            request, context, in: scope, to: cutOff)
        return try response.message
    }
}
