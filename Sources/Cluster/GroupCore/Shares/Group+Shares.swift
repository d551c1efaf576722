// SPDX-License-Identifier: Apache-2.0

internal import Records

/// A group as a share group (KIP-932), which it stays until it is deleted.
extension Group {
    var isShare: Bool { membership.consumer?.isShare == true }

    /// A share group to replace the membership; `nil` if the group has members or offsets.
    func newShareGroup(_ turn: inout Turn) -> ConsumerGroup? {
        guard isUnused, offsets.isEmpty else { return nil }
        let epoch = membership.consumer?.epoch ?? 0
        return ConsumerGroup(id: id, isShare: true, epoch: epoch, topics: [], members: [], &turn)
    }

    /// Appends the records of a request, which is answered when they are durable.
    mutating func changeShares(
        _ request: RequestID, _ action: ShareStateRequest.Action, _ turn: inout Turn
    ) {
        do throws(GroupError) {
            let (records, loaded) = try decide(action, &turn)
            guard !records.isEmpty else {
                return turn.answer(request, .shareState(.init(error: nil)))
            }
            append(records, .shareState(request, group: id, loaded: loaded), &turn)
        } catch {
            turn.answer(request, .shareState(.init(error: error)))
        }
    }

    private mutating func decide(
        _ action: ShareStateRequest.Action, _ turn: inout Turn
    ) throws(GroupError) -> (records: [GroupRecord], loaded: ShareState?) {
        let present = isShare ? membership.consumer : nil
        switch action {
        case .step(let partition, let step):
            guard let present else { throw .groupIDNotFound }
            let isAssigned = [present.target.topics, turn.topics].allSatisfy {
                $0[id: partition.topicID] != nil
            }
            let state = try shares.state(after: step, of: partition, isAssigned: isAssigned, &turn)
            let records = [GroupRecord.shareState(group: id, partition, state)]
            return if case .load = step { (records, state) } else { (records, nil) }
        case .reset(let starts):
            guard let group = present ?? newShareGroup(&turn) else { throw .groupIDNotFound }
            guard group.members.isEmpty else { throw .nonEmptyGroup }
            // The state of a topic that was deleted a moment ago would stay.
            guard starts.keys.allSatisfy({ turn.topics[id: $0.topicID] != nil }) else {
                throw .coordinatorNotAvailable
            }
            let records = try shares.resets(to: starts, &turn)
            guard !records.isEmpty else { return ([], nil) }
            membership = .consumer(group)
            return ([.consumerGroup(id: id, group.metadata)] + records, nil)
        case .delete(let topicIDs):
            guard let present else { throw .groupIDNotFound }
            guard present.members.isEmpty else { throw .nonEmptyGroup }
            return (shares.deletions(turn, where: topicIDs.contains), nil)
        }
    }

    /// The records that start the partitions that were added to the group's topics at offset 0.
    ///
    /// With `latest`, jobs that reach such a partition before its first fetch would be skipped
    /// (KAFKA-20742). The records are stored with the assignment, so no member fetches before them.
    func statesOfAddedPartitions(in topics: [GroupTopic], _ turn: inout Turn) -> [GroupRecord] {
        let storedTopics = durable.consumer?.topics ?? []
        guard topics != storedTopics else { return [] }
        let states = shares.projectedStates(turn)
        // A group keeps the topics of its members only. The states show the size of the others.
        var knownCounts = Dictionary(
            states.keys.map { ($0.topicID, Int($0.partition) + 1) }, uniquingKeysWith: max)
        for topic in storedTopics { knownCounts[topic.id] = topic.partitionCount }
        var starts: [GroupPartition: Int64] = [:]
        for topic in topics where turn.topics[id: topic.id] != nil {
            guard let knownCount = knownCounts[topic.id] else { continue }
            for number in stride(from: knownCount, to: topic.partitionCount, by: 1) {
                let partition = GroupPartition(topicID: topic.id, partition: Int32(number))
                if states[partition] == nil { starts[partition] = 0 }
            }
        }
        // If the groups' memory is used up, the members keep working in the other partitions.
        return (try? shares.resets(to: starts, &turn)) ?? []
    }

    /// Has the leaders reminded of states that have just become durable, if these need it.
    mutating func scheduleReminders(for records: [GroupRecord], _ turn: inout Turn) {
        for case .shareState(_, _, let state?) in records where state.needsLeader {
            // Only resets and added partitions are stored together with the group.
            shares.scheduleReminder(
                after: records.count > 1 ? 0 : ShareTable.reminderInterval, &turn)
        }
    }

    /// The start offsets in the form of committed offsets, sorted by topic and number.
    func shareCommits(_ topics: GroupTopics) -> [GroupOverview.Commit] {
        zip(shares.states.keys, shares.states.values).compactMap { key, state in
            guard let topic = topics[id: key.topicID] else { return nil }
            var committed = CommittedOffset(
                topicID: key.topicID, offset: Offset(state.start), commitTime: .none)
            committed.importRound = state.importRound
            committed.origin = state.origin
            return GroupOverview.Commit(
                partition: TopicPartition(topic: topic.name, partition: key.partition),
                committed: committed, share: state)
        }.sorted { $0.partition < $1.partition }
    }
}
