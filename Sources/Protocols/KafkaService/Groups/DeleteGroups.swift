// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import GroupCore
internal import KafkaProtocol

/// DeleteGroups: deletes groups without members, and their offsets.
extension RequestHandlers {
    func deleteGroups(
        _ request: DeleteGroupsRequest, _ context: RequestContext
    ) async -> DeleteGroupsResponse {
        let (coordinator, groups, refused) = context.scope.recording(.deleteGroup).groups(
            for: .delete, on: request.groupsNames)
        let errors = await coordinator.deleteGroups(DeleteGroups(groupIDs: groups)).errors
        var response = DeleteGroupsResponse()
        response.results = zip(groups, errors).map { group, error in
            var row = DeleteGroupsResponse.DeletableGroupResult()
            row.groupId = group
            row.errorCode = KafkaErrorCode(error)
            return row
        }
        for group in refused {
            var row = DeleteGroupsResponse.DeletableGroupResult()
            row.groupId = group
            row.errorCode = .groupAuthorizationFailed
            response.results.append(row)
        }
        return response
    }
}
