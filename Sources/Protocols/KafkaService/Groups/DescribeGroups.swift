// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import GroupCore
internal import KafkaProtocol

/// DescribeGroups: returns groups with their members.
extension RequestHandlers {
    func describeGroups(
        _ request: DescribeGroupsRequest, _ context: RequestContext
    ) async -> DescribeGroupsResponse {
        var response = DescribeGroupsResponse()
        let (coordinator, groups, refused) = context.scope.groups(
            for: .describe, on: request.groups)
        let answer = await coordinator.describeGroups(DescribeGroups(groupIDs: groups))
        response.groups = answer.groups.map { group in
            var row = DescribeGroupsResponse.DescribedGroup()
            row.groupId = group.groupID
            row.groupState = group.state.rawValue
            row.protocolType = group.protocolType
            row.protocolData = group.protocolName
            row.errorCode = KafkaErrorCode(group.error)
            if group.error == .groupIDNotFound {
                // Earlier versions report an unknown group as dead, without an error.
                if context.apiVersion < 6 { row.errorCode = .none }
                row.errorMessage =
                    "group \(group.groupID) does not exist, or uses the consumer protocol"
            }
            if request.includeAuthorizedOperations, group.error == nil {
                row.authorizedOperations = context.scope.operations(onGroup: group.groupID)
            }
            row.members = group.members.map { member in
                var row = DescribeGroupsResponse.DescribedGroupMember()
                row.memberId = member.memberID
                row.groupInstanceId = member.instanceID
                row.clientId = member.clientID
                row.clientHost = member.clientHost
                row.memberMetadata = member.metadata
                row.memberAssignment = member.assignment
                return row
            }
            return row
        }
        for group in refused {
            var row = DescribeGroupsResponse.DescribedGroup()
            row.groupId = group
            row.errorCode = .groupAuthorizationFailed
            response.groups.append(row)
        }
        return response
    }
}
