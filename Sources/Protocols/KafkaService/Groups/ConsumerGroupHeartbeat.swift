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
        let answer: ConsumerHeartbeat.Answer
        do throws(Refusal) {
            answer = try await submit(request, context)
        } catch {
            response.errorCode = error.code
            response.errorMessage = error.message
            note(error, of: request.groupId, context)
            return response
        }
        guard answer.error == nil else {
            let code = KafkaErrorCode(answer.error)
            response.errorCode = code
            // A refusal truncates messages that quote long input.
            response.errorMessage = answer.errorMessage.map { Refusal(code, $0).message }
            return response
        }
        response.memberId = answer.memberID
        response.memberEpoch = answer.memberEpoch
        response.heartbeatIntervalMs = Int32(clamping: answer.heartbeatInterval)
        response.assignment = answer.assignment.map {
            ConsumerGroupHeartbeatResponse.Assignment($0)
        }
        return response
    }

    private func submit(
        _ request: ConsumerGroupHeartbeatRequest, _ context: RequestContext
    ) async throws(Refusal) -> ConsumerHeartbeat.Answer {
        // From version 1 on, clients generate their member ids (KIP-1082).
        guard context.apiVersion == 0 || !request.memberId.isEmpty else {
            throw Refusal(.invalidRequest, "the member id must not be empty")
        }
        do throws(HeartbeatRefusal) {
            return try await context.scope.consumerHeartbeat(ConsumerHeartbeat(request, context))
        } catch {
            var refusal = Refusal(error.fault)
            switch error.reason {
            case .groupAccess: refusal.code = .groupAuthorizationFailed
            case .topicAccess: refusal.code = .topicAuthorizationFailed
            case .featureLevel: refusal.code = .unsupportedVersion
            case .pattern: refusal.code = .invalidRegularExpression
            }
            throw refusal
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
