// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import SwiftProtobuf

/// cordwood.v1.MemberService: lists the cluster's members, and runs gossip operations.
struct MemberServiceProvider: Cordwood_V1_MemberService.ServiceProtocol {
    private let serviceContext: ServiceContext

    private var drain: ServiceDrain { serviceContext.drain }

    init(_ serviceContext: ServiceContext) {
        self.serviceContext = serviceContext
    }

    /// Returns the gossip of this server, for an operation on the cluster.
    private func gossip(
        for operation: Operation, _ metadata: Metadata, _ context: ServerContext
    ) throws(Fault) -> any ServerGossip {
        let scope = serviceContext.scope(of: metadata, context)
        return try serviceContext.members(for: operation, in: scope).gossip
    }

    /// Returns the gossip of this server, for a change that the audit records.
    private func gossip(
        to change: String, _ metadata: Metadata, _ context: ServerContext
    ) throws(Fault) -> any ServerGossip {
        let scope = serviceContext.scope(of: metadata, context).recording(AuditChange(change))
        return try serviceContext.members(for: .alter, in: scope).gossip
    }

    // MARK: Members

    func listMembers(
        request: ServerRequest<Cordwood_V1_ListMembersRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListMembersResponse> {
        try await answer {
            let scope = serviceContext.scope(of: request.metadata, context)
            let members = try serviceContext.members(for: .describe, in: scope)
            let statuses = try MemberChecks.statuses(request.message.statuses)
            let status = members.gossip.status
            var response = Cordwood_V1_ListMembersResponse()
            response.members = members.registry.directory.members
                .filter { statuses.isEmpty || statuses.contains($0.status) }
                .map { Cordwood_V1_Member($0, localName: status.name) }
            response.gossip = Cordwood_V1_Gossip(
                status, healthScore: await members.gossip.healthScore())
            return response
        }
    }

    func watchMembers(
        request: ServerRequest<Cordwood_V1_WatchMembersRequest>, context: ServerContext
    ) async throws -> StreamingServerResponse<Cordwood_V1_WatchMembersResponse> {
        let lifetime = CallLifetime(drain: drain, metadata: request.metadata)
        let scope = serviceContext.scope(of: request.metadata, context)
        return StreamingServerResponse { writer in
            try await withStatus {
                let members = try serviceContext.members(for: .describe, in: scope)
                let (directory, updates) = members.registry.updates()
                try await lifetime.run {
                    let localName = members.gossip.status.name
                    try await MemberWatch(localName: localName, directory: directory, scope: scope)
                        .send(updates, to: writer)
                }
            }
            return [:]
        }
    }

    func getRoundTrip(
        request: ServerRequest<Cordwood_V1_GetRoundTripRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_GetRoundTripResponse> {
        try await answer {
            let gossip = try gossip(for: .describe, request.metadata, context)
            let from = try MemberChecks.name(request.message.from)
            let to = request.message.to.isEmpty ? gossip.status.name : request.message.to
            let time = try await gossip.roundTrip(from: from, to: MemberChecks.name(to))
            return .with {
                $0.from = from
                $0.to = to
                $0.roundTripNs = time.wholeNanoseconds
            }
        }
    }

    // MARK: Joining and leaving

    func joinMembers(
        request: ServerRequest<Cordwood_V1_JoinMembersRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_JoinMembersResponse> {
        try await answer {
            let gossip = try gossip(
                to: "join " + request.message.addresses.joined(separator: ", "), request.metadata,
                context)
            let addresses = try MemberChecks.addresses(request.message.addresses)
            let outcome = try await gossip.join(
                addresses, replayEvents: request.message.replayEvents)
            var response = Cordwood_V1_JoinMembersResponse()
            response.joined = Int32(clamping: outcome.joined)
            response.failures = outcome.failures.map { failure in
                .with {
                    $0.address = failure.address
                    $0.reason = failure.reason
                }
            }
            return response
        }
    }

    func leaveMembers(
        request: ServerRequest<Cordwood_V1_LeaveMembersRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_LeaveMembersResponse> {
        try await answer {
            let gossip = try gossip(to: "leave gossip", request.metadata, context)
            try await gossip.leave()
            return Cordwood_V1_LeaveMembersResponse()
        }
    }

    func forceLeave(
        request: ServerRequest<Cordwood_V1_ForceLeaveRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ForceLeaveResponse> {
        try await answer {
            let gossip = try gossip(
                to:
                    "\(request.message.prune ? "prune" : "force-leave") member \(request.message.name)",
                request.metadata, context)
            try await gossip.forceLeave(
                MemberChecks.name(request.message.name), prune: request.message.prune)
            return Cordwood_V1_ForceLeaveResponse()
        }
    }

    // MARK: Events and queries

    func sendEvent(
        request: ServerRequest<Cordwood_V1_SendEventRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_SendEventResponse> {
        try await answer {
            let gossip = try gossip(
                to: "send event \(request.message.name)", request.metadata, context)
            let event = request.message
            guard !event.name.isEmpty else {
                throw Fault(.invalidArgument, "the event has no name")
            }
            try await gossip.send(
                event: event.name, payload: event.payloadBytes, mayCoalesce: event.coalesce)
            return Cordwood_V1_SendEventResponse()
        }
    }

    func queryMembers(
        request: ServerRequest<Cordwood_V1_QueryMembersRequest>, context: ServerContext
    ) async throws -> StreamingServerResponse<Cordwood_V1_QueryMembersResponse> {
        let lifetime = CallLifetime(drain: drain, metadata: request.metadata)
        return StreamingServerResponse { writer in
            try await withStatus {
                let gossip = try gossip(
                    to: "send query \(request.message.name)", request.metadata, context)
                let query = try MemberChecks.query(request.message)
                try await lifetime.run {
                    for await news in try await gossip.query(query) {
                        try await writer.write(Cordwood_V1_QueryMembersResponse(news))
                    }
                    // The sequence also ends without an error when the task is cancelled.
                    try Task.checkCancellation()
                }
            }
            return [:]
        }
    }

    func checkReachability(
        request: ServerRequest<Cordwood_V1_CheckReachabilityRequest>, context: ServerContext
    ) async throws -> StreamingServerResponse<Cordwood_V1_CheckReachabilityResponse> {
        let lifetime = CallLifetime(drain: drain, metadata: request.metadata)
        return StreamingServerResponse { writer in
            try await withStatus {
                let gossip = try gossip(for: .describe, request.metadata, context)
                let timeout = try MemberChecks.timeout(request.message.timeoutMs)
                try await lifetime.run {
                    let (asked, acknowledgements) = try await gossip.checkReachability(
                        timeout: timeout)
                    try await writer.write(.with { $0.asked.names = asked })
                    var silent = Set(asked)
                    for await name in acknowledgements {
                        try await writer.write(.with { $0.acknowledgement = name })
                        silent.remove(name)
                        if silent.isEmpty { return }
                    }
                    try Task.checkCancellation()
                }
            }
            return [:]
        }
    }

    // MARK: Keys

    func changeKey(
        request: ServerRequest<Cordwood_V1_ChangeKeyRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ChangeKeyResponse> {
        try await answer {
            let gossip = try gossip(
                to: "\(request.message.action) gossip key", request.metadata, context)
            let action = try MemberChecks.action(request.message.action)
            let key = request.message.keyBytes
            guard [16, 24, 32].contains(key.count) else {
                throw Fault(
                    .invalidArgument, "a key must have 16, 24 or 32 bytes, not \(key.count)")
            }
            let outcome = try await gossip.changeKey(action, key)
            var response = Cordwood_V1_ChangeKeyResponse()
            response.asked = Int32(clamping: outcome.askedCount)
            response.answered = Int32(clamping: outcome.answeredCount)
            response.failures = outcome.failures.map(Cordwood_V1_KeyFailure.init)
            return response
        }
    }

    func listKeys(
        request: ServerRequest<Cordwood_V1_ListKeysRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListKeysResponse> {
        try await answer {
            let gossip = try gossip(for: .describe, request.metadata, context)
            let outcome = try await gossip.listKeys()
            var response = Cordwood_V1_ListKeysResponse()
            response.asked = Int32(clamping: outcome.askedCount)
            response.answered = Int32(clamping: outcome.answeredCount)
            response.failures = outcome.failures.map(Cordwood_V1_KeyFailure.init)
            response.keys = outcome.keys.map { key in
                .with {
                    $0.fingerprint = key.fingerprint
                    $0.members = Int32(clamping: key.memberCount)
                    $0.primaries = Int32(clamping: key.primaryCount)
                }
            }
            return response
        }
    }
}
