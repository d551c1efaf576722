// SPDX-License-Identifier: Apache-2.0

internal import HTTPTypes
internal import LogAPI

extension Route {
    private typealias Access = Cordwood_V1_AccessService.Method
    private typealias Cluster = Cordwood_V1_ClusterService.Method
    private typealias Groups = Cordwood_V1_GroupService.Method
    private typealias Logs = Cordwood_V1_LogService.Method
    private typealias Members = Cordwood_V1_MemberService.Method
    private typealias Schemas = Cordwood_V1_SchemaService.Method
    private typealias Telemetry = Cordwood_V1_TelemetryService.Method
    private typealias Topics = Cordwood_V1_TopicService.Method
    private typealias Transactions = Cordwood_V1_TransactionService.Method

    /// The paths below `/api/v1` that are methods of the gRPC services.
    static let all: [Route] =
        cluster + topics + groups + transactions + schemas + access + telemetry

    private static let cluster: [Route] = [
        Route(
            .get, "/cluster", Cluster.GetClusterStatus.descriptor,
            Cluster.GetClusterStatus.Input.self, Cluster.GetClusterStatus.Output.self),
        Route(
            .get, "/servers", Cluster.ListServers.descriptor, Cluster.ListServers.Input.self,
            Cluster.ListServers.Output.self),
        Route(
            .get, "/clients", Cluster.ListClients.descriptor, Cluster.ListClients.Input.self,
            Cluster.ListClients.Output.self),
        Route(
            .get, "/mirrors", Cluster.ListMirrors.descriptor, Cluster.ListMirrors.Input.self,
            Cluster.ListMirrors.Output.self),
        Route(
            .get, "/members", Members.ListMembers.descriptor, Members.ListMembers.Input.self,
            Members.ListMembers.Output.self),
    ]

    private static let topics: [Route] = [
        Route(
            .get, "/topics", Topics.ListTopics.descriptor, Topics.ListTopics.Input.self,
            Topics.ListTopics.Output.self),
        Route(
            .post, "/topics", Topics.CreateTopic.descriptor, Topics.CreateTopic.Input.self,
            Topics.CreateTopic.Output.self),
        Route(
            .get, "/topics/{topic}", Topics.DescribeTopic.descriptor,
            Topics.DescribeTopic.Input.self, Topics.DescribeTopic.Output.self,
            names: ["topic": "name"]),
        Route(
            .patch, "/topics/{topic}", Topics.ConfigureTopic.descriptor,
            Topics.ConfigureTopic.Input.self, Topics.ConfigureTopic.Output.self,
            names: ["topic": "name"]),
        Route(
            .post, "/topics/{topic}/preview", Topics.PreviewTopicSettings.descriptor,
            Topics.PreviewTopicSettings.Input.self, Topics.PreviewTopicSettings.Output.self,
            names: ["topic": "name"]),
        Route(
            .delete, "/topics/{topic}", Topics.DeleteTopic.descriptor,
            Topics.DeleteTopic.Input.self, Topics.DeleteTopic.Output.self,
            names: ["topic": "name"]),
        Route(
            .get, "/topics/{topic}/storage", Telemetry.DescribeStorage.descriptor,
            Telemetry.DescribeStorage.Input.self, Telemetry.DescribeStorage.Output.self),
        Route(
            .get, "/topic-defaults", Topics.GetTopicDefaults.descriptor,
            Topics.GetTopicDefaults.Input.self, Topics.GetTopicDefaults.Output.self),
        Route(
            .patch, "/topic-defaults", Topics.ConfigureTopicDefaults.descriptor,
            Topics.ConfigureTopicDefaults.Input.self, Topics.ConfigureTopicDefaults.Output.self),
        Route(
            .post, "/topic-defaults/preview", Topics.PreviewTopicDefaults.descriptor,
            Topics.PreviewTopicDefaults.Input.self, Topics.PreviewTopicDefaults.Output.self),
        Route(
            .post, "/records", Logs.Produce.descriptor, Logs.Produce.Input.self,
            Logs.Produce.Output.self, check: { try RouteChecks.auditProduce($0, in: $1) }),
    ]

    private static let groups: [Route] = [
        Route(
            .get, "/groups", Groups.ListGroups.descriptor, Groups.ListGroups.Input.self,
            Groups.ListGroups.Output.self),
        Route(
            .get, "/groups/{group}", Groups.DescribeGroup.descriptor,
            Groups.DescribeGroup.Input.self, Groups.DescribeGroup.Output.self),
        Route(
            .delete, "/groups/{group}", Groups.DeleteGroup.descriptor,
            Groups.DeleteGroup.Input.self, Groups.DeleteGroup.Output.self),
        Route(
            .post, "/groups/{group}/reset-offsets", Groups.ResetOffsets.descriptor,
            Groups.ResetOffsets.Input.self, Groups.ResetOffsets.Output.self),
        Route(
            .get, "/groups/{group}/settings", Groups.GetGroupSettings.descriptor,
            Groups.GetGroupSettings.Input.self, Groups.GetGroupSettings.Output.self),
        Route(
            .patch, "/groups/{group}/settings", Groups.ConfigureGroup.descriptor,
            Groups.ConfigureGroup.Input.self, Groups.ConfigureGroup.Output.self),
    ]

    private static let transactions: [Route] = [
        Route(
            .get, "/transactions", Transactions.ListTransactions.descriptor,
            Transactions.ListTransactions.Input.self, Transactions.ListTransactions.Output.self),
        Route(
            .get, "/transactions/{id}", Transactions.DescribeTransaction.descriptor,
            Transactions.DescribeTransaction.Input.self,
            Transactions.DescribeTransaction.Output.self),
        Route(
            .post, "/transactions/{id}/abort", Transactions.AbortTransaction.descriptor,
            Transactions.AbortTransaction.Input.self, Transactions.AbortTransaction.Output.self),
    ]

    private static let schemas: [Route] = [
        Route(
            .get, "/subjects", Schemas.ListSubjects.descriptor, Schemas.ListSubjects.Input.self,
            Schemas.ListSubjects.Output.self),
        Route(
            .get, "/subjects/{subject}", Schemas.DescribeSubject.descriptor,
            Schemas.DescribeSubject.Input.self, Schemas.DescribeSubject.Output.self),
        Route(
            .get, "/subjects/{subject}/versions/{version}", Schemas.GetSchema.descriptor,
            Schemas.GetSchema.Input.self, Schemas.GetSchema.Output.self),
    ]

    private static let access: [Route] = [
        Route(
            .get, "/access/rules", Access.ListAccessRules.descriptor,
            Access.ListAccessRules.Input.self, Access.ListAccessRules.Output.self),
        Route(
            .post, "/access/rules", Access.AddAccessRules.descriptor,
            Access.AddAccessRules.Input.self, Access.AddAccessRules.Output.self),
        Route(
            .post, "/access/rules/remove", Access.RemoveAccessRules.descriptor,
            Access.RemoveAccessRules.Input.self, Access.RemoveAccessRules.Output.self,
            check: { request, _ in try RouteChecks.requireFilter(request) }),
        Route(
            .get, "/access/check", Access.CheckAccess.descriptor, Access.CheckAccess.Input.self,
            Access.CheckAccess.Output.self),
        Route(
            .get, "/users", Access.ListUsers.descriptor, Access.ListUsers.Input.self,
            Access.ListUsers.Output.self),
        Route(
            .put, "/users/{user}", Access.SetUserCredentials.descriptor,
            Access.SetUserCredentials.Input.self, Access.SetUserCredentials.Output.self),
        Route(
            .delete, "/users/{user}", Access.RemoveUser.descriptor, Access.RemoveUser.Input.self,
            Access.RemoveUser.Output.self),
        Route(
            .get, "/quotas", Access.ListQuotas.descriptor, Access.ListQuotas.Input.self,
            Access.ListQuotas.Output.self),
        Route(
            .patch, "/quotas", Access.SetQuotas.descriptor, Access.SetQuotas.Input.self,
            Access.SetQuotas.Output.self),
        Route(
            .get, "/refused-keys", Access.ListRefusedKeys.descriptor,
            Access.ListRefusedKeys.Input.self, Access.ListRefusedKeys.Output.self),
    ]

    private static let telemetry: [Route] = [
        Route(
            .get, "/figures", Telemetry.GetFigures.descriptor, Telemetry.GetFigures.Input.self,
            Telemetry.GetFigures.Output.self),
        Route(
            .get, "/traces/{trace_id}", Telemetry.GetTrace.descriptor,
            Telemetry.GetTrace.Input.self, Telemetry.GetTrace.Output.self),
        Route(
            .put, "/log-level", Telemetry.SetLogLevel.descriptor,
            Telemetry.SetLogLevel.Input.self, Telemetry.SetLogLevel.Output.self),
    ]

    /// The method behind the paths that read records.
    static let consume = Logs.Consume.descriptor
    /// The method that finds offsets.
    static let listOffsets = Logs.ListOffsets.descriptor
}
