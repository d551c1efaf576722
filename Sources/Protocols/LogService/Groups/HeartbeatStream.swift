// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import GRPCCore
internal import GroupCore
internal import LogAPI

/// The heartbeats of a group member.
///
/// Each one is routed and authorized by itself, so the stream follows a coordinator that moves, and
/// ends when its caller loses a right.
struct HeartbeatStream: Sendable {
    private typealias Response = Cordwood_V1_HeartbeatResponse

    private static let rebalanceTimeoutDefault: Int64 = 300_000

    let request: StreamingServerRequest<Cordwood_V1_HeartbeatRequest>
    let context: ServerContext
    let serviceContext: ServiceContext

    var response: StreamingServerResponse<Cordwood_V1_HeartbeatResponse> {
        let lifetime = CallLifetime(drain: serviceContext.drain, metadata: request.metadata)
        let scope = serviceContext.scope(of: request.metadata, context)
        let call = PassedCall(context, request.metadata, in: scope)
        return StreamingServerResponse(metadata: [:]) { writer in
            try await withStatus {
                try await lifetime.run {
                    for try await message in request.messages {
                        try await route(message, call, in: scope, to: writer)
                    }
                }
            }
            return [:]
        }
    }

    private func route(
        _ message: Cordwood_V1_HeartbeatRequest, _ call: PassedCall, in scope: RequestScope,
        to writer: RPCWriter<Response>
    ) async throws {
        guard
            let server = try serviceContext.broker.remoteCoordinator(
                of: message.group, for: .read, request.metadata, in: scope)
        else { return try await writer.write(perform(message, in: scope)) }
        try await serviceContext.relay.read(message, call, from: server) { (response: Response) in
            try await writer.write(response)
        }
    }

    private func perform(
        _ message: Cordwood_V1_HeartbeatRequest, in scope: RequestScope
    ) async throws(Fault) -> Response {
        let groups = try scope.groups(for: .read, on: message.group)
        let heartbeat = try Self.heartbeat(message, from: scope.caller.host)
        // A deposed coordinator must not renew a lease while its successor's session timer runs.
        guard await groups.confirmCoordinator(of: message.group) else {
            throw Fault(.notCoordinator, forMemberOf: message.group)
        }
        let result: ConsumerHeartbeat.Answer
        do throws(HeartbeatRefusal) {
            result = try await scope.consumerHeartbeat(heartbeat)
        } catch {
            throw error.fault
        }
        if let error = result.error {
            throw Fault(error, forMemberOf: message.group, detail: result.errorMessage)
        }
        var response = Response()
        response.memberEpoch = result.memberEpoch
        response.heartbeatIntervalMs = Int32(clamping: result.heartbeatInterval)
        response.sessionTimeoutMs = Int32(clamping: result.sessionTimeout)
        // A request with all fields always gets the assignment, unless it leaves.
        response.assignment = (result.assignment ?? []).map { assigned in
            var topic = Cordwood_V1_AssignedTopic()
            topic.topicID = TopicID(number: assigned.topicID).text
            topic.topic = assigned.name
            topic.partitions = assigned.partitions
            return topic
        }
        return response
    }

    private static func heartbeat(
        _ message: Cordwood_V1_HeartbeatRequest, from host: String
    ) throws(Fault) -> ConsumerHeartbeat {
        guard !message.memberID.isEmpty else {
            throw Fault(.invalidArgument, "the member id is required")
        }
        for name in message.topics { try RequestChecks.topicName(name) }
        try MemberRequests.limit(message.owned.reduce(0) { $0 + $1.partitions.count })
        var owned: [GroupPartition] = []
        for topic in message.owned {
            let id = try MemberRequests.topicID(topic.topicID).number
            owned += topic.partitions.map { GroupPartition(topicID: id, partition: $0) }
        }
        let timeout = Int64(message.rebalanceTimeoutMs)
        return ConsumerHeartbeat(
            groupID: message.group, memberID: message.memberID, memberEpoch: message.memberEpoch,
            instanceID: message.hasInstanceID ? message.instanceID : nil,
            clientID: message.clientID, clientHost: host,
            rebalanceTimeout: timeout == 0 ? rebalanceTimeoutDefault : timeout,
            topics: message.topics, pattern: message.topicPattern,
            assignor: message.assignor.isEmpty ? nil : message.assignor, owned: owned)
    }
}
