// SPDX-License-Identifier: Apache-2.0

import KafkaProtocol

/// The ``RequestSamples`` of share groups.
enum ShareSamples {
    private static let group = "workers"

    static func askAsMember(_ key: ApiKey, _ session: inout RequestSamples.Session) async throws
        -> KafkaErrorCode
    {
        switch key {
        case .shareGroupHeartbeat:
            var request = ShareGroupHeartbeatRequest()
            (request.groupId, request.memberId) = (group, "member")
            request.subscribedTopicNames = [RequestSamples.topic]
            return try await RequestSamples.ask(
                key, &session, request, \ShareGroupHeartbeatResponse.errorCode)
        case .shareGroupDescribe:
            var request = ShareGroupDescribeRequest()
            request.groupIds = [group]
            return try await RequestSamples.ask(
                key, &session, request, \ShareGroupDescribeResponse.groups.first?.errorCode)
        case .shareFetch:
            var request = ShareFetchRequest()
            (request.groupId, request.memberId) = (group, "member")
            return try await RequestSamples.ask(
                key, &session, request, \ShareFetchResponse.errorCode)
        default:
            var request = ShareAcknowledgeRequest()
            (request.groupId, request.memberId) = (group, "member")
            return try await RequestSamples.ask(
                key, &session, request, \ShareAcknowledgeResponse.errorCode)
        }
    }

    static func askForOffsets(_ key: ApiKey, _ session: inout RequestSamples.Session) async throws
        -> KafkaErrorCode
    {
        switch key {
        case .describeShareGroupOffsets:
            var (request, topic) = (
                DescribeShareGroupOffsetsRequest(), DescribeShareGroupOffsetsRequest.Topic()
            )
            (topic.topicName, topic.partitions) = (RequestSamples.topic, [0])
            request.groups = [.init()]
            (request.groups[0].groupId, request.groups[0].topics) = (group, [topic])
            return try await RequestSamples.ask(key, &session, request) {
                (response: DescribeShareGroupOffsetsResponse) in
                response.groups.first.map {
                    $0.topics.first?.partitions.first?.errorCode ?? $0.errorCode
                }
            }
        case .alterShareGroupOffsets:
            var (request, topic) = (
                AlterShareGroupOffsetsRequest(), AlterShareGroupOffsetsRequest.Topic()
            )
            (topic.topicName, topic.partitions) = (RequestSamples.topic, [.init()])
            (request.groupId, request.topics) = (group, [topic])
            return try await RequestSamples.ask(key, &session, request) {
                (response: AlterShareGroupOffsetsResponse) in
                response.responses.first?.partitions.first?.errorCode ?? response.errorCode
            }
        default:
            var request = DeleteShareGroupOffsetsRequest()
            request.groupId = group
            return try await RequestSamples.ask(
                key, &session, request, \DeleteShareGroupOffsetsResponse.errorCode)
        }
    }
}
