// SPDX-License-Identifier: Apache-2.0

/// Computes the members' targets, and keeps the inputs of the last computation.
struct TargetAssignment: Sendable {
    /// The group epoch for which the targets were computed.
    var epoch: Int32
    /// Whether members share partitions, whatever ``assignor`` is.
    var isShared = false
    var assignor = Assignor.uniform
    /// The subscribed topics, and those of partitions that members still held.
    var topics = GroupTopics()

    var assignorName: String { isShared ? ShareAssignor.name : assignor.rawValue }

    /// Whether a subscribed topic was created, deleted or extended since the computation.
    func hasOutdatedTopics(for members: ConsumerMemberTable, _ turn: Turn) -> Bool {
        members.subscribedTopics.contains { current($0, turn) != topics[name: $0] }
    }

    /// The topic to assign for a name; unconfirmed metadata can only add partitions.
    private func current(_ name: String, _ turn: Turn) -> GroupTopic? {
        let known = turn.topics[name: name]
        guard turn.awaitsTopicConfirmation, let stored = topics[name: name] else { return known }
        guard let known, known.id == stored.id else { return stored }
        return known.partitionCount > stored.partitionCount ? known : stored
    }

    /// Returns all members with new targets.
    mutating func compute(for table: ConsumerMemberTable, _ turn: Turn) -> [ConsumerMember] {
        let heldIDs = Set(table.all.flatMap { $0.stored.held.map(\.partition.topicID) })
        let names = table.subscribedTopics.union(heldIDs.compactMap { topics[id: $0]?.name })
        let updated = GroupTopics(names.compactMap { current($0, turn) })
        let keepsIndexes = updated.all.map(\.id) == topics.all.map(\.id)
        topics = updated
        assignor = Self.preferredAssignor(of: table.all)
        // Static members keep their rank, and so their ranges, over restarts.
        var members = table.all.sorted {
            ($0.stored.instanceID ?? $0.id).precedes($1.stored.instanceID ?? $1.id)
        }
        for index in members.indices where !keepsIndexes || members[index].topicIndexes == nil {
            let subscription = members[index].stored.subscription
            let repeats = index > 0 && members[index - 1].stored.subscription == subscription
            members[index].topicIndexes =
                repeats ? members[index - 1].topicIndexes : indexes(of: subscription)
        }
        let inputs = members.map {
            Assignor.Member(topics: $0.topicIndexes ?? [], current: $0.stored.target)
        }
        let targets =
            isShared
            ? ShareAssignor.assign(topics.all, to: inputs) : assignor.assign(topics.all, to: inputs)
        for index in members.indices {
            members[index].stored.target = targets[index]
            if members[index].stored.hasLeft { members[index].releaseSurplus() }
        }
        return members
    }

    private func indexes(of subscription: ConsumerMemberMetadata.Subscription) -> [Int] {
        let indexes = subscription.names.compactMap(topics.index)
        let mayRepeat = !subscription.topics.isEmpty && !subscription.matches.isEmpty
        return mayRepeat ? Set(indexes).sorted() : indexes
    }

    /// The members' most common choice; the default in a tie.
    private static func preferredAssignor(of members: [ConsumerMember]) -> Assignor {
        func votes(_ assignor: Assignor) -> Int {
            members.count { $0.stored.subscription.assignor == assignor }
        }
        return Assignor.allCases.reduce(.uniform) { votes($1) > votes($0) ? $1 : $0 }
    }
}
