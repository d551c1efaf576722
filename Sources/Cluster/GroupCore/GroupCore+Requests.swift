// SPDX-License-Identifier: Apache-2.0

internal import Records

/// Passes each request to its handler.
extension GroupCore {
    mutating func perform(_ request: GroupRequest, _ id: RequestID) {
        switch request {
        case .joinGroup(let request): join(request, id)
        case .consumerHeartbeat(let request): heartbeat(request, id)
        case .syncGroup(let body):
            ask(body.groupID, id, request, absent: request.refused(.unknownMemberID)) {
                group, turn in
                group.withClassic(&turn) { $0.sync(id, body, &$1) }
                group.withConsumer(&turn) {
                    $0.journal.hold(id, request, .syncGroup($0.sync(body, &$1)))
                }
            }
        case .heartbeat(let body):
            ask(body.groupID, id, request, absent: request.refused(.unknownMemberID)) {
                group, turn in
                group.withClassic(&turn) { $1.answer(id, .heartbeat($0.heartbeat(body, &$1))) }
                group.withConsumer(&turn) {
                    $0.journal.hold(id, request, .heartbeat($0.heartbeat(body, &$1)))
                }
            }
        case .leaveGroup(let body):
            let outcomes = body.members.map {
                LeaveGroup.Outcome(member: $0, error: .unknownMemberID)
            }
            let absent = GroupResponse.leaveGroup(LeaveGroup.Answer(outcomes: outcomes))
            ask(body.groupID, id, request, absent: absent) { group, turn in
                group.withClassic(&turn) { $1.answer(id, .leaveGroup($0.leave(body, &$1))) }
                group.withConsumer(&turn) {
                    $0.journal.hold(id, request, .leaveGroup($0.leave(body, &$1)))
                }
            }
        case .offsetCommit(let request):
            if let amendment = request.amendment {
                amend(request, id, amendment)
            } else if request.claim == nil {
                commit(request, id, in: nil)
            } else {
                commit(request, id, granted: nil)
            }
        case .offsetFetch(let request):
            let group = groups[request.groupID] ?? Group(id: request.groupID, at: turn.time)
            let offsets = request.isShare ? group.startOffsets(turn.topics) : group.offsets
            var answer = group.fetch(request, from: offsets)
            if request.requiresStable { group.markUnstable(&answer, turn) }
            if request.marksTopicsInUse { group.markTopicsInUse(&answer) }
            turn.answer(id, .offsetFetch(answer))
        case .describeGroups(let request): describe(request, id)
        case .describeConsumerGroups(let request): describe(request, id)
        case .listGroups(let request): list(request, id)
        case .deleteGroups(let request): delete(request, id)
        case .shareState(let body): changeShares(body, id)
        case .offsetDelete(let body):
            ask(body.groupID, id, request, absent: request.refused(.groupIDNotFound)) {
                $0.deleteOffsets(id, body, &$1)
            }
        }
    }

    /// Passes a request to its group, or answers with `absent` if that does not exist.
    private mutating func ask(
        _ groupID: String, _ id: RequestID, _ request: GroupRequest, absent: GroupResponse,
        _ body: (inout Group, inout Turn) -> Void
    ) {
        guard !groupID.isEmpty else { return turn.answer(id, request.refused(.invalidGroupID)) }
        let outcome: Void? = change(groupID) { group, turn in
            guard group.isAvailable else {
                return turn.answer(id, request.refused(.coordinatorNotAvailable))
            }
            body(&group, &turn)
        }
        if outcome == nil { turn.answer(id, absent) }
    }

    private mutating func heartbeat(_ body: ConsumerHeartbeat, _ id: RequestID) {
        if let refusal = body.refusal { return turn.answer(id, .consumerHeartbeat(refusal)) }
        let request = GroupRequest.consumerHeartbeat(body)
        let isNew = body.isJoin && !groups.contains(body.groupID)
        if isNew, !makeGroup(body.groupID) {
            let message =
                "the coordinator has no room for another group: delete unused groups, or raise "
                + "memory.groups"
            return turn.answer(
                id, .consumerHeartbeat(.init(error: .groupMaxSizeReached, message: message)))
        }
        ask(body.groupID, id, request, absent: request.refused(.unknownMemberID)) {
            $0.heartbeat(id, body, &$1)
        }
        // Do not report the removal of a group that existed only for a refused join.
        if isNew, case .observe(.groupRemoved) = turn.effects.last { turn.effects.removeLast() }
    }

    private mutating func changeShares(_ body: ShareStateRequest, _ id: RequestID) {
        let request = GroupRequest.shareState(body)
        if case .reset = body.action, !groups.contains(body.groupID) {
            guard !body.groupID.isEmpty, Group.allows(body.groupID) else {
                return turn.answer(id, request.refused(.invalidGroupID))
            }
            guard makeGroup(body.groupID) else {
                return turn.answer(id, request.refused(.groupMaxSizeReached))
            }
        }
        ask(body.groupID, id, request, absent: request.refused(.groupIDNotFound)) {
            $0.changeShares(id, body.action, &$1)
        }
    }

    private mutating func join(_ request: JoinGroup, _ id: RequestID) {
        if let error = ClassicGroup.refusal(of: request, turn.settings) ?? refusalOfNew(request) {
            let answer = JoinGroup.Answer(error: error, memberID: request.memberID)
            return turn.answer(id, .joinGroup(answer))
        }
        change(request.groupID) { $0.join(id, request, &$1) }
    }

    /// Creates a missing group for a new member; returns an error if that is refused.
    private mutating func refusalOfNew(_ request: JoinGroup) -> GroupError? {
        if let group = groups[request.groupID] {
            if group.isShare { return .inconsistentGroupProtocol }
            return group.isAvailable ? nil : .coordinatorNotAvailable
        }
        guard request.memberID.isEmpty else { return .unknownMemberID }
        return makeGroup(request.groupID) ? nil : .groupMaxSizeReached
    }

    mutating func commit(
        _ request: OffsetCommit, _ id: RequestID, in transaction: TransactionIdentity?
    ) {
        if let error = refusalOfOutdated(request) ?? refusalOfNew(request) {
            return turn.answer(id, GroupRequest.offsetCommit(request).refused(error))
        }
        change(request.groupID) { group, turn in
            if request.isShare, let round = request.importRound {
                group.importShares(id, request, round: round, &turn)
            } else {
                group.commit(id, request, in: transaction, &turn)
            }
        }
        if request.retention != nil { scheduleRetentionCheck() }
    }

    /// Amends the positions of a group; a missing group has none.
    private mutating func amend(_ body: OffsetCommit, _ id: RequestID, _ amendment: MirrorAmendment)
    {
        let request = GroupRequest.offsetCommit(body)
        guard let group = groups[body.groupID] else {
            return turn.answer(id, .offsetCommit(.init(errors: body.entries.map { _ in nil })))
        }
        guard group.isAvailable else {
            return turn.answer(id, request.refused(.coordinatorNotAvailable))
        }
        change(body.groupID) { $0.amend(id, body, amendment, &$1) }
    }

    /// Refuses a commit that may be for the deleted predecessor of the topic whose offset it replaces.
    ///
    /// A server that lacks metadata takes a name for the earlier topic. The client retries until the
    /// server has caught up, or has deleted the offset that is in the way.
    private func refusalOfOutdated(_ request: OffsetCommit) -> GroupError? {
        guard !unknownTopics.isEmpty, let group = groups[request.groupID] else { return nil }
        let isInDoubt = request.entries.contains { entry in
            let partition = TopicPartition(topic: entry.topic, partition: entry.partition)
            guard let stored = group.offsets[partition]?.topicID else { return false }
            return stored != entry.topicID && unknownTopics.contains(stored)
        }
        return isInDoubt ? .coordinatorNotAvailable : nil
    }

    /// Creates a missing group for a commit from outside; returns an error if that is refused.
    private mutating func refusalOfNew(_ request: OffsetCommit) -> GroupError? {
        guard !groups.contains(request.groupID) else { return nil }
        guard !request.hasGeneration else { return .illegalGeneration }
        guard request.groupID.utf8.count <= Group.textSizeMax else { return .invalidGroupID }
        guard !(request.isShare && request.groupID.isEmpty) else { return .invalidGroupID }
        return makeGroup(request.groupID) ? nil : .invalidCommitOffsetSize
    }

    /// Creates a group; returns `false` if there are too many.
    ///
    /// No group is evicted, since its offsets would be lost. Callers answer with errors that clients
    /// report instead of retrying.
    private mutating func makeGroup(_ id: String) -> Bool {
        guard !refusesNewGroups else { return false }
        groups.insert(Group(id: id, at: turn.time))
        return true
    }

    /// Schedules a check for expired offsets, unless one is scheduled.
    mutating func scheduleRetentionCheck() {
        nextRetentionCheck =
            nextRetentionCheck ?? turn.now + max(turn.settings.offsetRetentionCheckInterval, 1)
    }

    private mutating func describe(_ request: DescribeGroups, _ id: RequestID) {
        var seen: Set<HashedID> = []
        let described = request.groupIDs.map { groupID in
            // Describe each group once: repeats would inflate the response.
            let isNew = seen.insert(HashedID(groupID)).inserted
            if isNew, let group = groups[groupID], var found = group.membership.classic?.description
            {
                if group.isDead { found.state = .dead }
                return found
            }
            return DescribeGroups.Group(
                groupID: groupID, error: isNew ? .groupIDNotFound : .invalidRequest, state: .dead,
                protocolType: "", protocolName: "", members: [])
        }
        turn.answer(id, .describeGroups(DescribeGroups.Answer(groups: described)))
    }

    private mutating func describe(_ request: DescribeConsumerGroups, _ id: RequestID) {
        var seen: Set<HashedID> = []
        let described = request.groupIDs.map { groupID in
            let isNew = seen.insert(HashedID(groupID)).inserted
            if isNew, let group = groups[groupID], group.isShare == request.isShare,
                var found = group.membership.consumer?.description
            {
                if group.isDead { found.state = .dead }
                return found
            }
            return DescribeConsumerGroups.Group(
                groupID: groupID, error: isNew ? .groupIDNotFound : .invalidRequest)
        }
        turn.answer(id, .describeConsumerGroups(DescribeConsumerGroups.Answer(groups: described)))
    }

    private mutating func list(_ request: ListGroups, _ id: RequestID) {
        let states = Set(request.states.map { $0.lowercased() })
        let types = Set(request.types.map { $0.lowercased() })
        let listed = groups.ids.compactMap { groups[$0]?.listing }.filter {
            (states.isEmpty || states.contains($0.state.rawValue.lowercased()))
                && (types.isEmpty || types.contains($0.typeName))
        }
        turn.answer(id, .listGroups(ListGroups.Answer(error: nil, groups: listed)))
    }

    private mutating func delete(_ request: DeleteGroups, _ id: RequestID) {
        var deletion = Deletion(errors: [], waitingCount: 0)
        for (row, groupID) in request.groupIDs.enumerated() {
            let error: GroupError? =
                if let group = groups[groupID] { group.refusalOfDeletion(turn) } else {
                    .groupIDNotFound
                }
            if error == nil {
                deletion.waitingCount += 1
                change(groupID) { $0.delete(.deletion(id, group: groupID, row: row), &$1) }
            }
            deletion.errors.append(error)
        }
        if deletion.waitingCount == 0 {
            turn.answer(id, .deleteGroups(DeleteGroups.Answer(errors: deletion.errors)))
        } else {
            deletions[id] = deletion
        }
    }

    /// Deletes the committed offsets and the share states of a topic.
    mutating func deleteTopic(_ topicID: UInt128) {
        guard topicID != CommittedOffset.unknownTopicID else { return }
        for id in groups.ids {
            if let group = groups[id], group.isShare || !group.shares.isEmpty {
                let records = group.shares.deletions(turn) { $0 == topicID }
                if !records.isEmpty { turn.append(records, .topicDeletion(topicID)) }
            }
            let pending =
                groups[id]?.projectedPending(turn).all.filter {
                    $0.offset.committed.topicID == topicID
                } ?? []
            if !pending.isEmpty {
                turn.append(
                    pending.map {
                        .pending(group: id, $0.key.partition, producerID: $0.key.producerID, nil)
                    },
                    .topicDeletion(topicID))
            }
            var gone = groups[id]?.offsets.partitions { $0.topicID == topicID } ?? []
            let committed = Set(gone)
            gone += turn.partitionsUnderWay(in: id) { $0.topicID == topicID }
                .filter { !committed.contains($0) }
            // A pending commit for a new topic with the same name replaces the offset, and a deletion
            // behind it in the log would remove that commit.
            let replaced = Set(turn.partitionsUnderWay(in: id) { $0.topicID != topicID })
            gone.removeAll(where: replaced.contains)
            guard !gone.isEmpty else { continue }
            turn.append(gone.map { .offset(group: id, $0, nil) }, .topicDeletion(topicID))
            // Delete them at once: a new topic with the same name must start without offsets.
            change(id) { group, _ in
                for partition in gone { group.offsets.set(partition, nil) }
            }
        }
    }
}
