// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import GroupCore
internal import KafkaProtocol

/// DeleteShareGroupOffsets: deletes the states that a share group without members has in topics.
extension RequestHandlers {
    func deleteShareGroupOffsets(
        _ request: DeleteShareGroupOffsetsRequest, _ context: RequestContext
    ) async -> DeleteShareGroupOffsetsResponse {
        var response = DeleteShareGroupOffsetsResponse()
        let change = AuditChange.deleteShareOffsets(of: request.topics.map(\.topicName))
        guard let groups = context.recording(change).groups(for: .delete, on: request.groupId)
        else {
            response.errorCode = .groupAuthorizationFailed
            return response
        }
        let rows = request.topics.map { topic in
            let (found, error) = find(topic.topicName, in: context.scope)
            var row = DeleteShareGroupOffsetsResponse.Topic()
            row.topicName = topic.topicName
            if let found { row.topicId = KafkaUUID(found.topicID) } else { row.errorCode = error }
            return row
        }
        let ids = rows.filter { $0.errorCode == .none }.map { TopicID($0.topicId).number }
        let answer = await groups.changeShares(
            ShareStateRequest(groupID: request.groupId, .delete(topicIDs: Set(ids))))
        response.errorCode = KafkaErrorCode(answer.error)
        if answer.error == nil { response.responses = rows }
        return response
    }
}
