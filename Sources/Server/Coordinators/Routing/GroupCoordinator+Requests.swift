// SPDX-License-Identifier: Apache-2.0

public import GroupCore

// Requests of members and clients. Those about groups of other servers fail with `notCoordinator`.
extension GroupCoordinator {
    /// Joins a group and waits for its next generation.
    public func joinGroup(_ request: JoinGroup) async -> JoinGroup.Answer {
        guard case .joinGroup(let answer) = await perform(.joinGroup(request), of: request.groupID)
        else { mismatch() }
        return answer
    }

    /// Waits for the member's assignment.
    public func syncGroup(_ request: SyncGroup) async -> SyncGroup.Answer {
        guard case .syncGroup(let answer) = await perform(.syncGroup(request), of: request.groupID)
        else { mismatch() }
        return answer
    }

    /// Records that a member is alive.
    public func heartbeat(_ request: Heartbeat) async -> GroupError? {
        guard case .heartbeat(let error) = await perform(.heartbeat(request), of: request.groupID)
        else { mismatch() }
        return error
    }

    /// Handles a heartbeat of the consumer protocol; the caller has checked the feature level.
    package func consumerHeartbeat(_ request: ConsumerHeartbeat) async -> ConsumerHeartbeat.Answer {
        let response = await perform(.consumerHeartbeat(request), of: request.groupID)
        guard case .consumerHeartbeat(let answer) = response else { mismatch() }
        return answer
    }

    /// Removes members from a group.
    public func leaveGroup(_ request: LeaveGroup) async -> LeaveGroup.Answer {
        guard
            case .leaveGroup(let answer) = await perform(.leaveGroup(request), of: request.groupID)
        else { mismatch() }
        return answer
    }

    /// Commits offsets; returns once they are durable.
    public func offsetCommit(_ request: OffsetCommit) async -> OffsetCommit.Answer {
        let response = await perform(.offsetCommit(request), of: request.groupID)
        guard case .offsetCommit(let answer) = response else { mismatch() }
        return answer
    }

    /// Commits offsets; calls back on any thread once they are durable.
    package func offsetCommit(
        _ request: OffsetCommit, then complete: @escaping @Sendable (OffsetCommit.Answer) -> Void
    ) {
        perform(.offsetCommit(request), of: request.groupID) { [self] response in
            guard case .offsetCommit(let answer) = response else { mismatch() }
            complete(answer)
        }
    }

    /// Changes states of a share group; calls back on any thread once that is durable.
    package func changeShares(
        _ request: ShareStateRequest,
        then complete: @escaping @Sendable (ShareStateRequest.Answer) -> Void
    ) {
        perform(.shareState(request), of: request.groupID) { [self] response in
            guard case .shareState(let answer) = response else { mismatch() }
            complete(answer)
        }
    }

    /// Changes states of a share group; before a reset, the caller has checked the feature level.
    package func changeShares(_ request: ShareStateRequest) async -> ShareStateRequest.Answer {
        await withUnsafeContinuation { continuation in
            changeShares(request) { continuation.resume(returning: $0) }
        }
    }

    /// Returns committed offsets; none that another coordinator has replaced meanwhile.
    public func offsetFetch(_ request: OffsetFetch) async -> OffsetFetch.Answer {
        let isConfirmed = await confirmCoordinator(of: request.groupID)
        let response =
            isConfirmed
            ? await perform(.offsetFetch(request), of: request.groupID)
            : GroupRequest.offsetFetch(request).refused(.notCoordinator)
        guard case .offsetFetch(let answer) = response else { mismatch() }
        return answer
    }

    /// Returns the committed offsets at which consumers resume: none of a deleted topic.
    ///
    /// A consumer without an offset resets its position, and an unknown topic may merely be new. So an
    /// offset is left out only after the server's metadata has caught up.
    package func currentOffsets(_ request: OffsetFetch) async -> OffsetFetch.Answer {
        let stored = await offsetFetch(request)
        guard let topics else { return .init(error: stored.error ?? .coordinatorNotAvailable) }
        func current() -> OffsetFetch.Answer {
            var answer = stored
            for (index, topic) in stored.topics.enumerated() {
                for (number, row) in topic.rows.enumerated() {
                    guard let committed = row.committed, !topics.isCurrent(committed, topic.name)
                    else { continue }
                    answer.topics[index].rows[number].committed = nil
                }
            }
            return answer
        }
        if current() == stored { return stored }
        do {
            try await topics.catchUp()
        } catch {
            return .init(error: .coordinatorLoadInProgress)
        }
        return current()
    }

    /// Deletes committed offsets; returns once the deletion is durable.
    public func offsetDelete(_ request: OffsetDelete) async -> OffsetDelete.Answer {
        let response = await perform(.offsetDelete(request), of: request.groupID)
        guard case .offsetDelete(let answer) = response else { mismatch() }
        return answer
    }

    /// Describes groups in the terms of Kafka's protocol.
    public func describeGroups(_ request: DescribeGroups) async -> DescribeGroups.Answer {
        DescribeGroups.Answer(
            groups: await performEach(request.groupIDs) { ids in
                .describeGroups(DescribeGroups(groupIDs: ids))
            } rows: { response in
                guard case .describeGroups(let answer) = response else { return nil }
                return answer.groups
            })
    }

    /// Describes groups of the consumer protocol, or share groups, in the order of their ids.
    package func describeConsumerGroups(_ ids: [String], isShare: Bool = false) async
        -> [DescribeConsumerGroups.Group]
    {
        await performEach(ids) { ids in
            var request = DescribeConsumerGroups(groupIDs: ids)
            request.isShare = isShare
            return .describeConsumerGroups(request)
        } rows: { response in
            guard case .describeConsumerGroups(let answer) = response else { return nil }
            return answer.groups
        }
    }

    /// Deletes groups without members; returns once the deletion is durable.
    public func deleteGroups(_ request: DeleteGroups) async -> DeleteGroups.Answer {
        DeleteGroups.Answer(
            errors: await performEach(request.groupIDs) { ids in
                .deleteGroups(DeleteGroups(groupIDs: ids))
            } rows: { response in
                guard case .deleteGroups(let answer) = response else { return nil }
                return answer.errors
            })
    }

    /// Lists the groups of this server in the terms of Kafka's protocol.
    public func listGroups(_ request: ListGroups) async -> ListGroups.Answer {
        await list(request, evenWhileLoading: false)
    }

    /// The way to the present coordinator of a log, which refuses requests once its term has ended.
    package func port(ofPart part: Int)
        -> (@Sendable (GroupRequest, @escaping @Sendable (GroupResponse) -> Void) -> Void)?
    {
        guard let coordinator = coordinator(ofPart: part) else { return nil }
        return { coordinator.perform($0, then: $1) }
    }

    // MARK: Passing on to coordinators

    func list(_ request: ListGroups, evenWhileLoading: Bool) async -> ListGroups.Answer {
        let coordinators = coordinators
        // An empty list is an answer only if other servers may have the groups.
        if coordinators.isEmpty, layout.absence != .notCoordinator {
            return ListGroups.Answer(error: layout.absence, groups: [])
        }
        var groups: [ListGroups.Group] = []
        for coordinator in coordinators {
            let response = await coordinator.perform(
                .listGroups(request), evenWhileLoading: evenWhileLoading)
            guard case .listGroups(let answer) = response else { mismatch() }
            if answer.error != nil { return answer }
            groups += answer.groups
        }
        return ListGroups.Answer(
            error: nil,
            groups: coordinators.count > 1 ? groups.sorted { $0.groupID < $1.groupID } : groups)
    }

    func perform(
        _ request: GroupRequest, of group: String, evenWhileLoading: Bool = false
    ) async -> GroupResponse {
        guard let coordinator = coordinator(of: group) else {
            return request.refused(layout.absence)
        }
        return await coordinator.perform(request, evenWhileLoading: evenWhileLoading)
    }

    private func perform(
        _ request: GroupRequest, of group: String,
        then respond: @escaping @Sendable (GroupResponse) -> Void
    ) {
        guard let coordinator = coordinator(of: group) else {
            return respond(request.refused(layout.absence))
        }
        coordinator.perform(request, then: respond)
    }

    /// Asks the coordinator of each group, once for all its groups, and returns the rows in order.
    private func performEach<Row>(
        _ groups: [String], request: ([String]) -> GroupRequest, rows: (GroupResponse) -> [Row]?
    ) async -> [Row] {
        var positions: [Int: [Int]] = [:]
        for (index, group) in groups.enumerated() {
            positions[layout.part(of: group), default: []].append(index)
        }
        var found: [(index: Int, row: Row)] = []
        for positions in positions.values {
            let response = await perform(
                request(positions.map { groups[$0] }), of: groups[positions[0]])
            guard let rows = rows(response), rows.count == positions.count else { mismatch() }
            found += zip(positions, rows).map { ($0, $1) }
        }
        return found.sorted { $0.index < $1.index }.map(\.row)
    }

    func mismatch() -> Never { preconditionFailure("an answer to another kind of request") }
}
