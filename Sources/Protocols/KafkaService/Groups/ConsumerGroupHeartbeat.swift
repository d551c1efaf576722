// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import GroupCore
internal import KafkaProtocol

/// ConsumerGroupHeartbeat: joins, stays in or leaves a group, and returns the assignment (KIP-848).
extension RequestHandlers {
    func consumerGroupHeartbeat(
        _ request: ConsumerGroupHeartbeatRequest, _ context: RequestContext
    ) async -> ConsumerGroupHeartbeatResponse {
        var response = ConsumerGroupHeartbeatResponse()
        let (answer, code) = await submit(ConsumerHeartbeat(request, context), context)
        (response.errorCode, response.errorMessage) = (code, answer.errorMessage)
        guard code == .none else { return response }
        response.memberId = answer.memberID
        response.memberEpoch = answer.memberEpoch
        response.heartbeatIntervalMs = Int32(clamping: answer.heartbeatInterval)
        response.assignment = answer.assignment.map {
            ConsumerGroupHeartbeatResponse.Assignment($0)
        }
        return response
    }

    /// Passes the heartbeat of a consumer or of a share consumer to its coordinator.
    func submit(
        _ heartbeat: ConsumerHeartbeat, _ context: RequestContext
    ) async -> (answer: ConsumerHeartbeat.Answer, code: KafkaErrorCode) {
        // From version 1 on, clients generate their member ids (KIP-1082).
        var refusal = Refusal(.invalidRequest, "the member id must not be empty")
        if context.apiVersion == 0 || !heartbeat.memberID.isEmpty {
            do throws(HeartbeatRefusal) {
                var answer = try await context.scope.consumerHeartbeat(heartbeat)
                let code = KafkaErrorCode(answer.error)
                // A refusal truncates messages that quote long input.
                answer.errorMessage = answer.errorMessage.map { Refusal(code, $0).message }
                return (answer, code)
            } catch {
                refusal = Refusal(error)
            }
        }
        note(refusal, of: heartbeat.groupID, context)
        return (ConsumerHeartbeat.Answer(error: nil, message: refusal.message), refusal.code)
    }
}

extension Refusal {
    init(_ refusal: HeartbeatRefusal) {
        self.init(refusal.fault)
        switch refusal.reason {
        case .groupAccess: code = .groupAuthorizationFailed
        case .topicAccess: code = .topicAuthorizationFailed
        case .featureLevel: code = .unsupportedVersion
        case .pattern: code = .invalidRegularExpression
        }
    }
}

extension ConsumerHeartbeat {
    fileprivate init(_ request: ConsumerGroupHeartbeatRequest, _ context: RequestContext) {
        let owned = request.topicPartitions?.flatMap { topic -> [GroupPartition] in
            let id = TopicID(topic.topicId).number
            return topic.partitions.map { GroupPartition(topicID: id, partition: $0) }
        }
        let timeout = Int64(request.rebalanceTimeoutMs)
        self.init(
            groupID: request.groupId, memberID: request.memberId, memberEpoch: request.memberEpoch,
            instanceID: request.instanceId, rackID: request.rackId,
            clientID: context.clientID ?? "", clientHost: context.clientHost,
            rebalanceTimeout: timeout == -1 ? nil : timeout, topics: request.subscribedTopicNames,
            pattern: request.subscribedTopicRegex, assignor: request.serverAssignor, owned: owned)
    }
}

extension ConsumerGroupHeartbeatResponse.Assignment {
    fileprivate init(_ topics: [TopicAssignment]) {
        self.init()
        topicPartitions = topics.map { topic in
            var row = ConsumerGroupHeartbeatResponse.TopicPartitions()
            row.topicId = KafkaUUID(TopicID(number: topic.topicID))
            row.partitions = topic.partitions
            return row
        }
    }
}
