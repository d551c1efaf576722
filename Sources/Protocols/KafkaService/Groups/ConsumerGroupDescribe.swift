// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import GroupCore
internal import KafkaProtocol

/// ConsumerGroupDescribe: returns groups of the consumer protocol with their assignments.
///
/// Clients fall back to DescribeGroups after GROUP_ID_NOT_FOUND and UNSUPPORTED_VERSION.
extension RequestHandlers {
    func consumerGroupDescribe(
        _ request: ConsumerGroupDescribeRequest, _ context: RequestContext
    ) async -> ConsumerGroupDescribeResponse {
        await describe(request, isShare: false, context)
    }

    /// Describes groups of the consumer protocol, or share groups.
    func describe(
        _ request: ConsumerGroupDescribeRequest, isShare: Bool, _ context: RequestContext
    ) async -> ConsumerGroupDescribeResponse {
        var response = ConsumerGroupDescribeResponse()
        // Deduplicate groups: repeats would inflate the response.
        var seen: Set<[UInt8]> = []
        let ids = request.groupIds.filter { seen.insert(Array($0.utf8)).inserted }
        guard broker.featureLevel >= ClusterState.consumerGroupsLevel else {
            response.groups = ids.map { DescribedGroup($0, .unsupportedVersion) }
            return response
        }
        let (coordinator, allowed, refused) = context.scope.groups(for: .describe, on: ids)
        for group in await coordinator.describeConsumerGroups(allowed, isShare: isShare) {
            var row = DescribedGroup(group, in: context.scope)
            if request.includeAuthorizedOperations, row.errorCode == .none {
                row.authorizedOperations = context.scope.operations(onGroup: group.groupID)
            }
            response.groups.append(row)
        }
        response.groups += refused.map { DescribedGroup($0, .groupAuthorizationFailed) }
        return response
    }
}

private typealias DescribedGroup = ConsumerGroupDescribeResponse.DescribedGroup

extension ConsumerGroupDescribeResponse.DescribedGroup {
    fileprivate init(_ id: String, _ code: KafkaErrorCode) {
        self.init()
        groupId = id
        errorCode = code
    }

    fileprivate init(_ group: DescribeConsumerGroups.Group, in scope: RequestScope) {
        self.init(group.groupID, KafkaErrorCode(group.error))
        if group.error == .groupIDNotFound {
            errorMessage = "the group does not exist, or uses another protocol"
        }
        guard group.error == nil else { return }
        let assigned: [TopicAssignment] = group.members.flatMap { $0.assignment + $0.target }
        let isVisible = Set(assigned.map(\.name)).allSatisfy {
            scope.allows(.describe, on: Resource(.topic, $0), isSilent: true)
        }
        guard isVisible else {
            errorCode = .topicAuthorizationFailed
            errorMessage = "the group consumes topics that the client may not describe"
            return
        }
        groupState = group.state.rawValue
        groupEpoch = group.groupEpoch
        assignmentEpoch = group.assignmentEpoch
        assignorName = group.assignor
        members = group.members.map { ConsumerGroupDescribeResponse.Member($0) }
    }
}

extension ConsumerGroupDescribeResponse.Member {
    fileprivate init(_ member: DescribeConsumerGroups.Member) {
        self.init()
        memberId = member.memberID
        instanceId = member.instanceID
        rackId = member.rackID
        memberEpoch = member.memberEpoch
        clientId = member.clientID
        clientHost = member.clientHost
        subscribedTopicNames = member.topics
        subscribedTopicRegex = member.pattern
        assignment.topicPartitions = member.assignment.map(Self.row)
        targetAssignment.topicPartitions = member.target.map(Self.row)
        memberType = member.type == .classic ? 0 : 1
    }

    private static func row(_ topic: TopicAssignment)
        -> ConsumerGroupDescribeResponse.TopicPartitions
    {
        var row = ConsumerGroupDescribeResponse.TopicPartitions()
        row.topicId = KafkaUUID(TopicID(number: topic.topicID))
        row.topicName = topic.name
        row.partitions = topic.partitions
        return row
    }
}
