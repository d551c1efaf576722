// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import GRPCCore
internal import GroupCore
internal import LogAPI
internal import Records
internal import SwiftProtobuf

/// cordwood.v1.GroupService: manages consumer groups, and serves their members.
struct GroupServiceProvider: Cordwood_V1_GroupService.ServiceProtocol {
    /// The limit for groups on one page.
    static let pageSizeMax = 1000
    /// The limit for groups on a page with descriptions, which its bytes limit too.
    private static let describedPageSizeMax = 10_000
    /// The number of partitions after which a coordinator describes no further group for a page.
    private static let describedPartitionsMax = 40_000
    /// The possible states of a group.
    static let states = GroupState.allCases.map(\.rawValue)

    let serviceContext: ServiceContext

    var broker: GuardedBroker { serviceContext.broker }
    var relay: Relay { serviceContext.relay }

    init(_ serviceContext: ServiceContext) {
        self.serviceContext = serviceContext
    }

    // MARK: Calls of clients

    func listGroups(
        request: ServerRequest<Cordwood_V1_ListGroupsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListGroupsResponse> {
        try await askCoordinators(request, context)
    }

    func describeGroup(
        request: ServerRequest<Cordwood_V1_DescribeGroupRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_DescribeGroupResponse> {
        try await askCoordinator(
            of: request.message.group, for: .describe, request, context, describe)
    }

    func resetOffsets(
        request: ServerRequest<Cordwood_V1_ResetOffsetsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ResetOffsetsResponse> {
        try await askCoordinator(
            of: request.message.group, for: .read, request, context, reset)
    }

    func deleteOffsets(
        request: ServerRequest<Cordwood_V1_DeleteOffsetsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_DeleteOffsetsResponse> {
        try await askCoordinator(
            of: request.message.group, for: .delete, request, context, deleteOffsets)
    }

    func deleteGroup(
        request: ServerRequest<Cordwood_V1_DeleteGroupRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_DeleteGroupResponse> {
        try await askCoordinator(
            of: request.message.group, for: .delete, request, context, delete)
    }

    func listConfiguredGroups(
        request: ServerRequest<Cordwood_V1_ListConfiguredGroupsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListConfiguredGroupsResponse> {
        let scope = serviceContext.scope(of: request.metadata, context)
        return try await answer {
            try scope.requirePrincipal()
            return .with {
                $0.groups = scope.configuredGroups
                $0.deadLetterPrefix = scope.deadLetterPrefix
            }
        }
    }

    func getGroupSettings(
        request: ServerRequest<Cordwood_V1_GetGroupSettingsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_GetGroupSettingsResponse> {
        let scope = serviceContext.scope(of: request.metadata, context)
        let request = request.message
        return try await answer {
            try RequestChecks.groupName(request.group)
            let settings = try scope.groupSettings(of: request.group)
            return .with { $0.settings = settings.map(Self.message(of:)) }
        }
    }

    func configureGroup(
        request: ServerRequest<Cordwood_V1_ConfigureGroupRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ConfigureGroupResponse> {
        let scope = serviceContext.scope(of: request.metadata, context)
        let request = request.message
        return try await answer {
            try RequestChecks.groupName(request.group)
            try await scope.configureGroup(request.group, set: request.set, reset: request.reset)
            let group = Resource(.group, request.group)
            guard scope.allows(.describeConfigs, on: group, isSilent: true) else { return .init() }
            let settings = try scope.groupSettings(of: request.group)
            return .with { $0.settings = settings.map(Self.message(of:)) }
        }
    }

    func heartbeat(
        request: StreamingServerRequest<Cordwood_V1_HeartbeatRequest>, context: ServerContext
    ) async throws -> StreamingServerResponse<Cordwood_V1_HeartbeatResponse> {
        HeartbeatStream(request: request, context: context, serviceContext: serviceContext).response
    }

    func commitOffsets(
        request: ServerRequest<Cordwood_V1_CommitOffsetsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_CommitOffsetsResponse> {
        try await askCoordinator(
            of: request.message.group, for: .read, request, context, MemberRequests.commit)
    }

    func fetchOffsets(
        request: ServerRequest<Cordwood_V1_FetchOffsetsRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_FetchOffsetsResponse> {
        try await askCoordinator(
            of: request.message.group, for: .describe, request, context, MemberRequests.fetch)
    }

    /// The order of groups in a listing.
    ///
    /// It is the order of `String`, which all releases page by. Bytes break the tie between two
    /// spellings of one name, so that a page that ends with the first does not skip the second.
    static func isListed(_ name: String, before other: String) -> Bool {
        name == other ? name.isBefore(other) : name < other
    }

    // MARK: Answers about groups of this server

    func list(
        _ request: Cordwood_V1_ListGroupsRequest, in scope: RequestScope
    ) async throws -> Cordwood_V1_ListGroupsResponse {
        if let unknown = request.states.first(where: { !Self.states.contains($0) }) {
            throw Fault(
                .invalidArgument, "unknown group state '\(unknown)'",
                hint: "Valid states are \(Self.states.joined(separator: ", ")).")
        }
        guard request.pageSize >= 0 else {
            throw Fault(.invalidArgument, "page size \(request.pageSize) is negative")
        }
        let found = try await scope.listGroups()
            .filter { request.states.isEmpty || request.states.contains($0.state) }
            .filter { request.pageToken.isEmpty || Self.isListed(request.pageToken, before: $0.id) }
            .sorted { Self.isListed($0.id, before: $1.id) }
        let pageSize = Self.pageSize(of: request)
        var response = Cordwood_V1_ListGroupsResponse()
        response.groups = found.prefix(pageSize).map {
            message(
                $0.id, type: $0.type, state: $0.state, protocolType: $0.protocolType,
                memberCount: $0.memberCount)
        }
        if found.count > pageSize { response.nextPageToken = found[pageSize - 1].id }
        if request.describe {
            // `groups` stays complete: an earlier release that merges the pages relies on that.
            response.descriptions = try await describeFirst(response.groups.map(\.name), in: scope)
        }
        return response
    }

    /// Describes as many groups as fit on a page, without those that the caller may not describe.
    private func describeFirst(
        _ ids: [String], in scope: RequestScope
    ) async throws -> [Cordwood_V1_DescribeGroupResponse] {
        let (coordinator, allowed, _) = scope.groups(for: .describe, on: ids)
        let groups = try await coordinator.describeGroups(
            allowed, partitionsMax: Self.describedPartitionsMax)
        var bytes = 0
        return messages(of: groups, in: scope).prefix { description in
            defer { bytes += GroupPage.size(of: description) }
            return bytes < GroupPage.bytesMax
        }
    }

    func describe(
        _ request: Cordwood_V1_DescribeGroupRequest, in scope: RequestScope
    ) async throws -> Cordwood_V1_DescribeGroupResponse {
        let group = try await scope.groups(for: .describe, on: request.group)
            .describeGroup(request.group)
        return messages(of: [group], in: scope)[0]
    }

    func reset(
        _ request: Cordwood_V1_ResetOffsetsRequest, in scope: RequestScope
    ) async throws -> Cordwood_V1_ResetOffsetsResponse {
        let target = try OffsetTarget(request.to, now: serviceContext.broker.clusterTime)
        let plan = try await ResetPlan(request, target, serviceContext, in: scope)
        let groups = try scope.groups(for: .read, on: request.group)
        // Look up all offsets first, so that a refused request changes nothing.
        let reset = try await groups.prepareReset(of: request.group, to: plan.positions)
        let resets = reset.offsets
        if !request.dryRun {
            let change = AuditChange.resetOffsets(
                resets.map { ($0.topic, $0.partition, $0.after.rawValue) })
            try scope.recording(change).require(.read, on: Resource(.group, request.group))
            try await groups.commit(reset)
        }
        var response = Cordwood_V1_ResetOffsetsResponse()
        response.resets = resets.map(Cordwood_V1_OffsetReset.init)
        return response
    }

    func deleteOffsets(
        _ request: Cordwood_V1_DeleteOffsetsRequest, in scope: RequestScope
    ) async throws -> Cordwood_V1_DeleteOffsetsResponse {
        let change = AuditChange.deleteOffsets(request.topics.map { ($0.topic, $0.partitions) })
        let groups = try scope.recording(change).groups(for: .delete, on: request.group)
        let named = try ResetPlan.partitions(of: request.topics, serviceContext, in: scope)
        guard !named.isEmpty else {
            throw Fault(.invalidArgument, "at least one topic is required")
        }
        let group = try await groups.describeGroup(request.group)
        let chosen = group.offsets.filter { offset in
            named.contains {
                $0.topic == offset.topic && $0.partitions?.contains(offset.partition) != false
            }
        }
        if group.type == "share" {
            guard named.allSatisfy({ $0.partitions == nil }) else {
                throw Fault(
                    .invalidArgument,
                    "\(group.id) is a share group, whose offsets are deleted only for whole topics",
                    hint: "Omit the partitions, or reset them instead.")
            }
            let ids = try named.map { try scope.topic($0.topic, for: .read).topicID.number }
            try await groups.forgetShares(in: Set(ids), of: request.group)
        } else {
            try await groups.forget(chosen, of: request.group)
        }
        var response = Cordwood_V1_DeleteOffsetsResponse()
        response.deleted = chosen.map { Cordwood_V1_TopicPartition($0.topic, $0.partition) }
        return response
    }

    func delete(
        _ request: Cordwood_V1_DeleteGroupRequest, in scope: RequestScope
    ) async throws -> Cordwood_V1_DeleteGroupResponse {
        try await scope.recording(.deleteGroup).groups(for: .delete, on: request.group)
            .deleteGroup(request.group)
        return Cordwood_V1_DeleteGroupResponse()
    }

    // MARK: - Helpers

    static func pageSize(of request: Cordwood_V1_ListGroupsRequest) -> Int {
        let limit = request.describe ? describedPageSizeMax : pageSizeMax
        return request.pageSize == 0 ? limit : min(Int(request.pageSize), limit)
    }

    private static func message(of setting: SettingDescription) -> Cordwood_V1_Setting {
        .with {
            $0.name = setting.name
            $0.value = setting.value
            $0.isSet = setting.isSet
        }
    }

    private func message(
        _ name: String, type: String, state: String, protocolType: String, memberCount: Int
    ) -> Cordwood_V1_Group {
        .with {
            $0.name = name
            $0.type = type
            $0.state = state
            $0.protocolType = protocolType
            $0.memberCount = Int32(clamping: memberCount)
            $0.coordinator.nodeID = broker.nodeID
            $0.coordinator.address = serviceContext.settings.advertisedAddress()
        }
    }

    /// The descriptions of groups, as far as the caller may see their topics.
    private func messages(
        of groups: [GroupDescription], in scope: RequestScope
    ) -> [Cordwood_V1_DescribeGroupResponse] {
        groups.map { $0.visible(in: scope) }.map { group in
            var rows = group.offsets.map(Cordwood_V1_GroupOffset.init)
            for var row in group.uncommitted.map(Cordwood_V1_GroupOffset.init) {
                row.clearCommittedOffset()
                row.clearCommitTimeMs()
                rows.append(row)
            }
            var response = Cordwood_V1_DescribeGroupResponse()
            response.group = message(
                group.id, type: group.type, state: group.state, protocolType: group.protocolType,
                memberCount: group.members.count)
            response.protocol = group.protocolName
            response.generation = group.generation
            if let epoch = group.assignmentEpoch { response.assignmentEpoch = epoch }
            response.members = group.members.map(Cordwood_V1_GroupMember.init)
            response.offsets = rows.sorted {
                ($0.partition.topic, $0.partition.partition)
                    < ($1.partition.topic, $1.partition.partition)
            }
            return response
        }
    }
}

extension GroupDescription {
    /// The group without the topics that a caller may not see.
    fileprivate func visible(in scope: RequestScope) -> GroupDescription {
        func sees(_ topic: String) -> Bool {
            scope.allows(.describe, on: Resource(.topic, topic), isSilent: true)
        }
        var group = self
        group.offsets.removeAll { !sees($0.topic) }
        group.uncommitted.removeAll { !sees($0.topic) }
        for member in group.members.indices {
            group.members[member].partitions.removeAll { !sees($0.topic) }
            group.members[member].targetPartitions?.removeAll { !sees($0.topic) }
        }
        return group
    }
}

extension GroupCoordinator {
    /// Deletes the state of a share group in topics.
    fileprivate func forgetShares(in topicIDs: Set<UInt128>, of group: String) async throws(Fault) {
        let request = ShareStateRequest(groupID: group, .delete(topicIDs: topicIDs))
        switch await changeShares(request).error {
        case nil: return
        case .groupIDNotFound: throw Fault(.groupNotFound, "group \(group) does not exist")
        case .nonEmptyGroup: throw Fault(.groupNotEmpty, "group \(group) has active members")
        case let error?: throw Fault(error, forMemberOf: group)
        }
    }

    /// Deletes committed offsets.
    fileprivate func forget(
        _ offsets: [GroupOffsetDescription], of group: String
    ) async throws(Fault) {
        guard !offsets.isEmpty else { return }
        let answer = await offsetDelete(
            OffsetDelete(
                groupID: group,
                entries: offsets.map {
                    .init(topic: $0.topic, partition: Int32(clamping: $0.partition))
                }))
        let refusals = zip(offsets, answer.errors).compactMap { offset, error in
            error.map { (offset.topic, $0) }
        }
        switch (answer.error, refusals.first) {
        case (nil, nil): return
        case (.groupIDNotFound, _): throw Fault(.groupNotFound, "group \(group) does not exist")
        case (.nonEmptyGroup, _): throw Fault(.groupNotEmpty, "group \(group) has active members")
        case (nil, (let topic, .groupSubscribedToTopic)?):
            throw Fault(.groupNotEmpty, "members of \(group) are subscribed to \(topic)")
        case (let error, let refusal):
            let reason = error ?? refusal?.1 ?? .coordinatorNotAvailable
            throw Fault(.overloaded, "the group coordinator is not available: \(reason)")
        }
    }
}

extension Cordwood_V1_TopicPartition {
    /// The message of a partition.
    init(_ topic: String, _ partition: Int) {
        self.init()
        self.topic = topic
        self.partition = Int32(clamping: partition)
    }
}

extension Cordwood_V1_GroupMember {
    /// The message of a member.
    init(_ member: GroupMemberDescription) {
        self.init()
        id = member.id
        if let instance = member.instanceID { instanceID = instance }
        clientID = member.clientID
        clientHost = member.clientHost
        type = member.type
        if let memberEpoch = member.epoch { epoch = memberEpoch }
        targetAssignment = (member.targetPartitions ?? []).sorted().map {
            Cordwood_V1_TopicPartition($0.topic, $0.partition)
        }
        assignment = member.partitions.sorted().map {
            Cordwood_V1_TopicPartition($0.topic, $0.partition)
        }
    }
}

extension Cordwood_V1_GroupOffset {
    /// The message of a committed offset.
    init(_ offset: GroupOffsetDescription) {
        self.init()
        partition = Cordwood_V1_TopicPartition(offset.topic, offset.partition)
        committedOffset = offset.committedOffset.rawValue
        metadata = offset.metadata
        commitTimeMs = offset.commitTime.rawValue
        if let start = offset.logStartOffset { logStartOffset = start.rawValue }
        if let end = offset.highWatermark { highWatermark = end.rawValue }
        if let lag = offset.lag { lagRecords = lag }
        if let lag = offset.lagMilliseconds { lagMs = lag }
        memberID = offset.memberID ?? ""
        guard let state = offset.share else { return }
        clearCommitTimeMs()
        share.inFlight = Int64(state.inFlightCount)
        share.pendingDeadLetters = Int64(state.archivingCount)
        share.rejected = Int64(clamping: state.counts.rejected)
        share.exhausted = Int64(clamping: state.counts.exhausted)
        share.deadLetters = Int64(clamping: state.counts.deadLetters)
    }
}

extension Cordwood_V1_OffsetReset {
    /// The message of a reset.
    init(_ reset: OffsetReset) {
        self.init()
        partition = Cordwood_V1_TopicPartition(reset.topic, reset.partition)
        if let before = reset.before { oldOffset = before.rawValue }
        newOffset = reset.after.rawValue
    }
}
