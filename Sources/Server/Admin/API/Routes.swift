// SPDX-License-Identifier: Apache-2.0

internal import HTTPTypes
internal import LogAPI

extension Route {
    /// The paths below `/api/v1` that are methods of the gRPC services.
    static let all: [Route] =
        cluster + topics + groups + transactions + schemas + access + telemetry

    private static let cluster: [Route] = [
        Route(.get, "/cluster", Cordwood_V1_GetClusterStatusRequest.self),
        Route(.get, "/servers", Cordwood_V1_ListServersRequest.self),
        Route(.get, "/clients", Cordwood_V1_ListClientsRequest.self),
        Route(.get, "/mirrors", Cordwood_V1_ListMirrorsRequest.self),
        Route(.get, "/members", Cordwood_V1_ListMembersRequest.self),
    ]

    private static let topics: [Route] = [
        Route(.get, "/topics", Cordwood_V1_ListTopicsRequest.self),
        Route(.post, "/topics", Cordwood_V1_CreateTopicRequest.self),
        Route(
            .get, "/topics/{topic}", Cordwood_V1_DescribeTopicRequest.self, names: ["topic": "name"]
        ),
        Route(
            .patch, "/topics/{topic}", Cordwood_V1_ConfigureTopicRequest.self,
            names: ["topic": "name"]),
        Route(
            .post, "/topics/{topic}/preview", Cordwood_V1_PreviewTopicSettingsRequest.self,
            names: ["topic": "name"]),
        Route(
            .delete, "/topics/{topic}", Cordwood_V1_DeleteTopicRequest.self,
            names: ["topic": "name"]),
        Route(.get, "/topics/{topic}/storage", Cordwood_V1_DescribeStorageRequest.self),
        Route(.get, "/topic-defaults", Cordwood_V1_GetTopicDefaultsRequest.self),
        Route(.patch, "/topic-defaults", Cordwood_V1_ConfigureTopicDefaultsRequest.self),
        Route(.post, "/topic-defaults/preview", Cordwood_V1_PreviewTopicDefaultsRequest.self),
        Route(
            .post, "/records", Cordwood_V1_ProduceRequest.self,
            check: { try RouteChecks.auditProduce($0, in: $1) }),
    ]

    private static let groups: [Route] = [
        Route(.get, "/groups", Cordwood_V1_ListGroupsRequest.self),
        Route(.get, "/groups/{group}", Cordwood_V1_DescribeGroupRequest.self),
        Route(.delete, "/groups/{group}", Cordwood_V1_DeleteGroupRequest.self),
        Route(.post, "/groups/{group}/reset-offsets", Cordwood_V1_ResetOffsetsRequest.self),
        Route(.get, "/groups/{group}/settings", Cordwood_V1_GetGroupSettingsRequest.self),
        Route(.patch, "/groups/{group}/settings", Cordwood_V1_ConfigureGroupRequest.self),
    ]

    private static let transactions: [Route] = [
        Route(.get, "/transactions", Cordwood_V1_ListTransactionsRequest.self),
        Route(.get, "/transactions/{id}", Cordwood_V1_DescribeTransactionRequest.self),
        Route(.post, "/transactions/{id}/abort", Cordwood_V1_AbortTransactionRequest.self),
    ]

    private static let schemas: [Route] = [
        Route(.get, "/subjects", Cordwood_V1_ListSubjectsRequest.self),
        Route(.get, "/subjects/{subject}", Cordwood_V1_DescribeSubjectRequest.self),
        Route(.get, "/subjects/{subject}/versions/{version}", Cordwood_V1_GetSchemaRequest.self),
        Route(.post, "/subjects/{subject}/versions", Cordwood_V1_RegisterSchemaRequest.self),
    ]

    private static let access: [Route] = [
        Route(.get, "/access/rules", Cordwood_V1_ListAccessRulesRequest.self),
        Route(.post, "/access/rules", Cordwood_V1_AddAccessRulesRequest.self),
        Route(
            .post, "/access/rules/remove", Cordwood_V1_RemoveAccessRulesRequest.self,
            check: { request, _ in try RouteChecks.requireFilter(request) }),
        Route(.get, "/access/check", Cordwood_V1_CheckAccessRequest.self),
        Route(.get, "/users", Cordwood_V1_ListUsersRequest.self),
        Route(.put, "/users/{user}", Cordwood_V1_SetUserCredentialsRequest.self),
        Route(.delete, "/users/{user}", Cordwood_V1_RemoveUserRequest.self),
        Route(.get, "/quotas", Cordwood_V1_ListQuotasRequest.self),
        Route(.patch, "/quotas", Cordwood_V1_SetQuotasRequest.self),
        Route(.get, "/refused-keys", Cordwood_V1_ListRefusedKeysRequest.self),
    ]

    private static let telemetry: [Route] = [
        Route(.get, "/figures", Cordwood_V1_GetFiguresRequest.self),
        Route(.get, "/traces/{trace_id}", Cordwood_V1_GetTraceRequest.self),
        Route(.put, "/log-level", Cordwood_V1_SetLogLevelRequest.self),
    ]

    /// The method behind the paths that read records.
    static let consume = Cordwood_V1_LogService.Method.Consume.descriptor
}
