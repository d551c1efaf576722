// SPDX-License-Identifier: Apache-2.0

internal import KafkaProtocol

/// ShareGroupDescribe: returns share groups with their members, a part of what ConsumerGroupDescribe has.
extension RequestHandlers {
    func shareGroupDescribe(_ request: ShareGroupDescribeRequest, _ context: RequestContext) async
        -> ShareGroupDescribeResponse
    {
        var asked = ConsumerGroupDescribeRequest()
        asked.groupIds = request.groupIds
        asked.includeAuthorizedOperations = request.includeAuthorizedOperations
        var response = ShareGroupDescribeResponse()
        response.groups = await describe(asked, isShare: true, context).groups.map { group in
            var row = ShareGroupDescribeResponse.DescribedGroup()
            (row.errorCode, row.errorMessage) = (group.errorCode, group.errorMessage)
            (row.groupId, row.groupState) = (group.groupId, group.groupState)
            (row.groupEpoch, row.assignmentEpoch) = (group.groupEpoch, group.assignmentEpoch)
            row.assignorName = group.assignorName
            row.authorizedOperations = group.authorizedOperations
            row.members = group.members.map { ShareGroupDescribeResponse.Member($0) }
            return row
        }
        return response
    }
}

extension ShareGroupDescribeResponse.Member {
    fileprivate init(_ member: ConsumerGroupDescribeResponse.Member) {
        self.init()
        (memberId, rackId, memberEpoch) = (member.memberId, member.rackId, member.memberEpoch)
        (clientId, clientHost) = (member.clientId, member.clientHost)
        subscribedTopicNames = member.subscribedTopicNames
        assignment.topicPartitions = member.targetAssignment.topicPartitions.map { topic in
            var row = ShareGroupDescribeResponse.TopicPartitions()
            (row.topicId, row.topicName) = (topic.topicId, topic.topicName)
            row.partitions = topic.partitions
            return row
        }
    }
}
