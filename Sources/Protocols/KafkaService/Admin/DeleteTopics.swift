// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import KafkaProtocol
internal import Logging

/// DeleteTopics: deletes topics and their records, by name or by id.
extension RequestHandlers {
    func deleteTopics(
        _ request: DeleteTopicsRequest, _ context: RequestContext
    ) async -> DeleteTopicsResponse {
        var asked = request.topics
        if context.apiVersion < 6 {
            asked = request.topicNames.map { name in
                var topic = DeleteTopicsRequest.DeleteTopicState()
                topic.name = name
                return topic
            }
        }
        let repeatedNames = asked.compactMap(\.name).repeated
        let repeatedIDs = asked.map(\.topicId).filter { $0 != .zero }.repeated
        let deadline = RequestDeadline(milliseconds: request.timeoutMs)
        var response = DeleteTopicsResponse()
        for topic in asked {
            var row = DeleteTopicsResponse.DeletableTopicResult()
            row.name = topic.name
            row.topicId = topic.topicId
            row.errorMessage = nil
            do throws(Refusal) {
                if let name = topic.name, repeatedNames.contains(name) {
                    throw .twice("topic", name)
                }
                if repeatedIDs.contains(topic.topicId) {
                    throw .twice("topic id", TopicID(topic.topicId).text)
                }
                try deadline.check()
                let deleted = try await delete(topic, in: context.scope)
                row.name = deleted.name
                row.topicId = KafkaUUID(deleted.topicID)
            } catch {
                row.errorCode = error.code
                row.errorMessage = error.message
                note(error, of: topic.name ?? TopicID(topic.topicId).text, context)
            }
            response.responses.append(row)
        }
        return response
    }

    private func delete(
        _ asked: DeleteTopicsRequest.DeleteTopicState, in scope: RequestScope
    ) async throws(Refusal) -> TopicDescription {
        guard (asked.name == nil) != (asked.topicId == .zero) else {
            throw Refusal(.invalidRequest, "specify either a topic name or a topic id")
        }
        do throws(Fault) {
            let topic =
                if let name = asked.name { try scope.topic(name, for: .delete) } else {
                    try scope.topic(id: TopicID(asked.topicId), for: .delete)
                }
            try await scope.recording(.deleteTopic).admin(ofTopic: topic.name, for: .delete)
                .delete(id: topic.topicID)
            logger.info("deleted a topic", metadata: ["topic": "\(topic.name)"])
            return topic
        } catch {
            var refusal = Refusal(error)
            if error.code == .topicNotFound, asked.name == nil { refusal.code = .unknownTopicId }
            throw refusal
        }
    }
}
