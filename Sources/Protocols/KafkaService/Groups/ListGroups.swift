// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import GroupCore
internal import KafkaProtocol

/// ListGroups: lists the groups, optionally filtered by state or type.
///
/// Tools ask every server and add up the answers, so each lists the groups that it coordinates.
extension RequestHandlers {
    func listGroups(
        _ request: ListGroupsRequest, _ context: RequestContext
    ) async -> ListGroupsResponse {
        var response = ListGroupsResponse()
        let answer = await context.scope.listGroups(
            ListGroups(states: request.statesFilter, types: request.typesFilter))
        response.errorCode = KafkaErrorCode(answer.error)
        response.groups = answer.groups.map { group in
            var row = ListGroupsResponse.ListedGroup()
            row.groupId = group.groupID
            row.protocolType = group.protocolType
            row.groupState = group.state.rawValue
            row.groupType = group.typeName
            return row
        }
        return response
    }
}
