// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import GroupCore
internal import KafkaProtocol

/// ShareGroupHeartbeat: joins, stays in or leaves a share group, and returns the assignment (KIP-932).
extension RequestHandlers {
    func shareGroupHeartbeat(_ request: ShareGroupHeartbeatRequest, _ context: RequestContext) async
        -> ShareGroupHeartbeatResponse
    {
        var heartbeat = ConsumerHeartbeat(
            groupID: request.groupId, memberID: request.memberId, memberEpoch: request.memberEpoch,
            rackID: request.rackId,
            clientID: context.clientID ?? "", clientHost: context.clientHost,
            topics: request.subscribedTopicNames)
        heartbeat.isShare = true
        let (answer, code) = await submit(heartbeat, context)
        var response = ShareGroupHeartbeatResponse()
        (response.errorCode, response.errorMessage) = (code, answer.errorMessage)
        guard code == .none else { return response }
        (response.memberId, response.memberEpoch) = (answer.memberID, answer.memberEpoch)
        response.heartbeatIntervalMs = Int32(clamping: answer.heartbeatInterval)
        guard let topics = answer.assignment else { return response }
        response.assignment = ShareGroupHeartbeatResponse.Assignment()
        response.assignment?.topicPartitions = topics.map { topic in
            var row = ShareGroupHeartbeatResponse.TopicPartitions()
            row.topicId = KafkaUUID(TopicID(number: topic.topicID))
            row.partitions = topic.partitions
            return row
        }
        return response
    }
}
