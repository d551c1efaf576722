// SPDX-License-Identifier: Apache-2.0

/// Converts a classic group, in any phase, to the consumer protocol.
///
/// The generation becomes the epoch. Each member holds every partition that its client may be using:
/// its last assignment, and the partitions that a cooperative member owned when it last joined.
struct GroupConversion {
    private let classic: ClassicGroup
    /// The last assignments that members can have received, by instance id or else member id.
    private var storedAssignments = SortedMap<String, [UInt8]>()

    init(_ classic: ClassicGroup, stored: GroupMetadata?) {
        self.classic = classic
        for member in stored?.members ?? [] {
            storedAssignments.set(member.instanceID ?? member.memberID, member.assignment)
        }
    }

    func result(_ turn: inout Turn) throws(HeartbeatRefusal) -> ConsumerGroup {
        guard classic.members.isEmpty || classic.protocolType == ConsumerGroup.protocolType else {
            throw unsupported("its protocol type is \(classic.protocolType)")
        }
        let epoch = min(max(classic.generation, 0), ConsumerGroup.epochMax)
        // Members may have released partitions by joining. The next epoch fences commits for those.
        let nextEpoch = classic.phase.name == .preparingRebalance ? epoch + 1 : epoch
        var members: [ConsumerMember] = []
        var reports: [[GroupPartition]] = []
        var held: Set<GroupPartition> = []
        for old in classic.members.values {
            let name = classic.phase.agreement?.protocolName ?? old.protocols.first?.name ?? ""
            guard let subscription = ConsumerSubscription(translating: old.metadata(for: name))
            else {
                throw unsupported("a subscription is malformed")
            }
            var member = ConsumerMember(
                id: old.id, ConsumerMemberMetadata(epoch: epoch, instanceID: old.instanceID))
            member.translate(old, name, subscription)
            member.stored.target = try assignment(of: old, turn).filter { held.insert($0).inserted }
                .sorted()
            member.stored.held = member.stored.target.map {
                .init(partition: $0, sinceEpoch: epoch)
            }
            member.enter(nextEpoch)
            members.append(member)
            reports.append(try identify(subscription.owned ?? [], turn))
        }
        for (index, owned) in reports.enumerated() {
            for partition in owned where held.insert(partition).inserted {
                members[index].stored.held.append(
                    .init(partition: partition, sinceEpoch: epoch, isRevoking: true))
            }
            members[index].stored.held.sort { $0.partition < $1.partition }
        }
        let topics = Set(held.map(\.topicID)).sorted().compactMap { turn.topics[id: $0] }
        return ConsumerGroup(
            id: classic.id, epoch: nextEpoch, topics: topics, members: members, &turn)
    }

    private func assignment(of member: Member, _ turn: Turn) throws(HeartbeatRefusal)
        -> [GroupPartition]
    {
        let bytes = storedAssignments[member.instanceID ?? member.id] ?? []
        guard !bytes.isEmpty else { return [] }
        guard let assignment = ConsumerAssignment(bytes),
            assignment.partitions.allSatisfy({ Group.allows($0.topic) })
        else { throw unsupported("an assignment is malformed") }
        // librdkafka's sticky assignor returns the user data of each subscription, and needs none.
        let isSticky = member.protocols.map(\.name) == ["cooperative-sticky"]
        guard isSticky || !assignment.hasUserData else {
            throw unsupported("its assignor uses custom user data")
        }
        return try identify(assignment.partitions, turn)
    }

    /// Fails for unknown partitions, which would get a second owner once this server learns of them.
    ///
    /// The client retries until then, or until the classic members have dropped a deleted topic.
    private func identify(_ partitions: [TopicPartition], _ turn: Turn) throws(HeartbeatRefusal)
        -> [GroupPartition]
    {
        let identified = turn.topics.identify(partitions)
        guard identified.count == partitions.count else {
            throw HeartbeatRefusal(
                .coordinatorLoadInProgress,
                "classic members own partitions that are unknown to the coordinator")
        }
        return identified
    }

    private func unsupported(_ reason: String) -> HeartbeatRefusal {
        HeartbeatRefusal(
            .groupIDNotFound,
            "cannot convert classic group \(classic.id) to the consumer protocol: \(reason)")
    }
}
