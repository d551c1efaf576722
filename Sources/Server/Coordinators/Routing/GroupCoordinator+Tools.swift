// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
public import Faults
public import GroupCore
public import PartitionRuntime
internal import Records
internal import Threading

extension GroupCoordinator {
    /// The groups that this server coordinates, by id.
    ///
    /// - Throws: ``Faults/ErrorCode/overloaded`` when too many requests wait,
    ///   ``Faults/ErrorCode/shuttingDown``.
    public func listGroups() async throws(Fault) -> [GroupListing] {
        let answer = await list(ListGroups(), evenWhileLoading: true)
        if let error = answer.error { throw Fault(error, group: "") }
        return answer.groups.map {
            GroupListing(
                id: $0.groupID, state: $0.state.rawValue, protocolType: $0.protocolType,
                memberCount: $0.memberCount, type: $0.typeName)
        }
    }

    /// Describes a group: its members, committed offsets and lag.
    ///
    /// - Throws: ``Faults/ErrorCode/groupNotFound``.
    public func describeGroup(_ id: String) async throws(Fault) -> GroupDescription {
        guard let overview = try await overview(of: id) else {
            throw Fault(.groupIDNotFound, group: id)
        }
        guard let topics else { throw .stopping }
        let group = description(of: overview, topics)
        return await GroupBatchDescriber(topics: topics).addingLags(to: [group])[0]
    }

    private func overview(of group: String) async throws(Fault) -> GroupOverview? {
        guard let coordinator = coordinator(of: group) else {
            throw layout.absence == .notCoordinator
                ? Fault(.notCoordinator, group: group) : .stopping
        }
        return try await coordinator.inspect().overview(of: group)
    }

    /// Whether a committed offset belongs to the present topic of this name.
    ///
    /// A commit may have been in flight while its topic was deleted and created anew.
    public func isCurrent(_ committed: CommittedOffset, _ topic: String) -> Bool {
        topics?.isCurrent(committed, topic) ?? (committed.topicID == 0)
    }

    // MARK: Changes

    /// Resets the committed offsets of a group without members, or the start offsets of a share group.
    ///
    /// - Parameters:
    ///   - topic: The topic; the group need not have committed offsets in it.
    ///   - partitions: The partition numbers; `nil` for all.
    ///   - target: The new position. An offset outside a partition is clamped to its bounds.
    ///   - validateOnly: Return the result without changing anything.
    /// - Returns: The offsets before and after, by partition.
    /// - Throws: ``Faults/ErrorCode/groupNotEmpty``, ``Faults/ErrorCode/invalidGroup``,
    ///   ``Faults/ErrorCode/topicNotFound``, ``Faults/ErrorCode/partitionNotFound``.
    public func resetOffsets(
        of group: String, topic: String, partitions: [Int]?, to target: OffsetQuery,
        validateOnly: Bool = false
    ) async throws(Fault) -> [OffsetReset] {
        let positions = ResetPositions(topic: topic, partitions: partitions, query: target)
        let reset = try await prepareReset(of: group, to: [positions])
        if !validateOnly { try await commit(reset) }
        return reset.offsets
    }

    /// Looks up the offsets of a reset, and changes nothing.
    package func prepareReset(
        of group: String, to positions: [ResetPositions]
    ) async throws(Fault) -> PreparedReset {
        guard !group.isEmpty else { throw Fault(.invalidGroupID, group: group) }
        guard let topics else { throw .stopping }
        // A reset of no partitions succeeds even while the group has members.
        if positions.isEmpty { return PreparedReset(group: group, isShare: false, topics: []) }
        let lookup = try ResetLookup(positions, in: topics)
        let overview = try await overview(of: group)
        if let overview, !overview.members.isEmpty { throw Fault(.nonEmptyGroup, group: group) }
        return PreparedReset(
            group: group, isShare: overview?.isShare == true,
            topics: try await lookup.resets(from: overview?.commits ?? []))
    }

    /// Stores the offsets of a reset, with one request for each topic.
    package func commit(_ reset: PreparedReset) async throws(Fault) {
        for topic in reset.topics {
            let error =
                reset.isShare
                ? await resetShares(of: reset.group, in: topic)
                : await commitOffsets(of: reset.group, in: topic)
            if let error { throw Fault(error, group: reset.group) }
        }
    }

    private func commitOffsets(of group: String, in topic: PreparedReset.Topic) async -> GroupError?
    {
        let request = OffsetCommit(
            groupID: group,
            entries: topic.offsets.map {
                OffsetCommit.Entry(
                    topic: $0.topic, topicID: topic.id.number, partition: Int32($0.partition),
                    offset: $0.after)
            })
        let response = await perform(.offsetCommit(request), of: group, evenWhileLoading: true)
        guard case .offsetCommit(let answer) = response else { mismatch() }
        return answer.errors.compactMap { $0 }.first
    }

    private func resetShares(of group: String, in topic: PreparedReset.Topic) async -> GroupError? {
        let starts = topic.offsets.map {
            (
                GroupPartition(topicID: topic.id.number, partition: Int32($0.partition)),
                $0.after.rawValue
            )
        }
        let request = ShareStateRequest(groupID: group, .reset(Dictionary(starts) { $1 }))
        return await changeShares(request).error
    }

    /// Deletes a group without members, and its offsets.
    ///
    /// - Throws: ``Faults/ErrorCode/groupNotFound``, ``Faults/ErrorCode/groupNotEmpty``.
    public func deleteGroup(_ id: String) async throws(Fault) {
        let response = await perform(
            .deleteGroups(DeleteGroups(groupIDs: [id])), of: id, evenWhileLoading: true)
        guard case .deleteGroups(let answer) = response else { mismatch() }
        guard let error = answer.errors.compactMap({ $0 }).first else { return }
        if error == .nonEmptyGroup, try await overview(of: id)?.members.isEmpty == true {
            throw Fault(
                .groupNotEmpty, "the group \(id) has offsets in an open transaction",
                hint: "Wait until it ends; cordwood transaction list shows it.")
        }
        throw Fault(error, group: id)
    }
}

extension Fault {
    /// The fault that tools get for an error of the coordinator.
    fileprivate init(_ error: GroupError, group: String) {
        switch error {
        case .groupIDNotFound:
            self.init(.groupNotFound, "group \(group) does not exist")
        case .invalidGroupID:
            self.init(.invalidGroup, "the group id must not be empty")
        case .nonEmptyGroup, .unknownMemberID, .illegalGeneration, .rebalanceInProgress,
            .fencedInstanceID:
            self.init(.groupNotEmpty, "group \(group) has active members")
        case .notCoordinator:
            self.init(.notLeader, "this server is not the coordinator of group \(group)")
        case .coordinatorLoadInProgress, .coordinatorNotAvailable:
            self.init(.overloaded, "the group coordinator is not available")
        default:
            self.init(.invalidGroup, "the request for group \(group) was rejected: \(error)")
        }
    }
}
