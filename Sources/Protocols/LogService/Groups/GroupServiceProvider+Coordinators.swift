// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import SwiftProtobuf

// A call about a group is answered by the server that coordinates it.
extension GroupServiceProvider {
    /// Answers a call about a group here, or passes it on to the group's coordinator.
    func askCoordinator<Request: Message, Response: Message>(
        of group: String, for operation: Operation, _ request: ServerRequest<Request>,
        _ context: ServerContext,
        _ answer: (Request, RequestScope) async throws -> Response
    ) async throws -> ServerResponse<Response> {
        try await withStatus {
            let scope = serviceContext.scope(of: request.metadata, context)
            guard
                let server = try broker.remoteCoordinator(
                    of: group, for: operation, request.metadata, in: scope)
            else { return ServerResponse(message: try await answer(request.message, scope)) }
            return try await relay.pass(request, context, in: scope, to: server)
        }
    }

    /// Returns the groups of all coordinators; to another server only those of this one.
    func askCoordinators(
        _ request: ServerRequest<Cordwood_V1_ListGroupsRequest>, _ context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListGroupsResponse> {
        try await withStatus {
            let scope = serviceContext.scope(of: request.metadata, context)
            guard request.metadata.callRoute != .passed else {
                return ServerResponse(message: try await list(request.message, in: scope))
            }
            if let all: Cordwood_V1_ListGroupsResponse = try await serviceContext.askThirdServer(
                request, context, in: scope)
            {
                return ServerResponse(message: all)
            }
            // Each coordinator returns its first page; the first page of all is among these.
            var pages: [Cordwood_V1_ListGroupsResponse] = []
            for server in try broker.groupCoordinators.sorted() {
                pages.append(try await ask(server, request, context, in: scope, list).message)
            }
            return ServerResponse(
                message: GroupPage.merge(pages, countMax: Self.pageSize(of: request.message)))
        }
    }

    private func ask<Request: Message, Response: Message>(
        _ number: UInt32, _ request: ServerRequest<Request>, _ context: ServerContext,
        in scope: RequestScope, _ answer: (Request, RequestScope) async throws -> Response
    ) async throws -> ServerResponse<Response> {
        guard let server = try broker.remoteServer(number) else {
            return ServerResponse(message: try await answer(request.message, scope))
        }
        // A third server would respond with the groups of all coordinators.
        guard server.detour == nil else {
            throw Fault(.unreachable, "no connection to server \(number)")
        }
        return try await relay.pass(request, context, in: scope, to: server)
    }
}

extension GuardedBroker {
    /// Returns the server to forward a call about a group to; `nil` if it is answered here.
    func remoteCoordinator(
        of group: String, for operation: Operation, _ metadata: Metadata, in scope: RequestScope
    ) throws(Fault) -> ServerDescription? {
        try RequestChecks.groupName(group)
        guard metadata.callRoute != .passed else { return nil }
        guard let number = try scope.coordinator(of: group, for: operation) else {
            throw Fault(.notLeader, "group \(group) currently has no coordinator")
        }
        return try remoteServer(number)
    }

    fileprivate func remoteServer(_ number: UInt32) throws(Fault) -> ServerDescription? {
        guard number != serverNumber else { return nil }
        guard let found = server(number) else {
            throw Fault(.unreachable, "no connection to server \(number)")
        }
        return found
    }
}
