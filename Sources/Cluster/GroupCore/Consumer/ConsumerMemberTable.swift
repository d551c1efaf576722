// SPDX-License-Identifier: Apache-2.0

/// The members of a ``ConsumerGroup``, with indexes of their instances, partitions and topics.
struct ConsumerMemberTable: Sendable {
    private var members = SortedMap<String, ConsumerMember>()
    /// The member ids of static members, by instance id.
    private var instances = SortedMap<String, String>()
    private var held: Set<GroupPartition> = []
    private var subscriptionCounts: [String: Int] = [:]
    private(set) var bytes = 0

    /// Sorted by id.
    var all: [ConsumerMember] { members.values }
    var isEmpty: Bool { members.isEmpty }
    var subscribedTopics: Set<String> { Set(subscriptionCounts.keys) }

    subscript(id: String) -> ConsumerMember? { members[id] }

    func holder(of instanceID: String?) -> ConsumerMember? {
        instanceID.flatMap { instances[$0] }.flatMap { members[$0] }
    }

    func isHeld(_ partition: GroupPartition) -> Bool { held.contains(partition) }

    /// Checks the member id and instance id of a request; `nil` if they are valid.
    func refusal(of memberID: String, instanceID: String?) -> GroupError? {
        if let instanceID {
            guard let current = instances[instanceID] else { return .unknownMemberID }
            guard current.isSame(as: memberID) else { return .fencedInstanceID }
        }
        return members.contains(memberID) ? nil : .unknownMemberID
    }

    /// The member that would be replaced by one with its id or instance id.
    func predecessor(of member: ConsumerMember) -> ConsumerMember? {
        members[member.id] ?? holder(of: member.stored.instanceID)
    }

    /// Whether the limits allow a new or changed member; a successor needs no place of its own.
    func hasRoom(for member: ConsumerMember, _ settings: GroupSettings) -> Bool {
        let former = predecessor(of: member)
        return (former != nil || members.count < settings.membersMax)
            && member.size - (former?.size ?? 0) <= max(settings.memberBytesMax - bytes, 0)
    }

    /// Whether the coordinator has the memory for a new or changed member.
    func fitsMemory(_ member: ConsumerMember, _ turn: Turn) -> Bool {
        let former = predecessor(of: member)
        return turn.hasRoom(for: member.size - (former?.size ?? 0), isMember: former != nil)
    }

    /// Adds or updates a member, or removes it for `nil`; returns whether its durable state changed.
    @discardableResult
    mutating func set(_ id: String, _ member: ConsumerMember?) -> Bool {
        let former = if let member { members.set(id, member) } else { members.remove(id) }
        let old = former?.stored
        let new = member?.stored
        guard old != new else { return false }
        bytes += (member?.size ?? 0) - (former?.size ?? 0)
        if let instanceID = old?.instanceID, new == nil { instances.remove(instanceID) }
        if let instanceID = new?.instanceID, old == nil { instances.set(instanceID, id) }
        if old?.held != new?.held {
            for holding in old?.held ?? [] { held.remove(holding.partition) }
            for holding in new?.held ?? [] {
                let isFree = held.insert(holding.partition).inserted
                precondition(isFree, "\(holding.partition) has two owners")
            }
        }
        if old?.subscription != new?.subscription {
            for name in new?.subscription.names ?? [] { subscriptionCounts[name, default: 0] += 1 }
            for name in old?.subscription.names ?? [] {
                subscriptionCounts[name] = subscriptionCounts[name].flatMap {
                    $0 > 1 ? $0 - 1 : nil
                }
            }
        }
        return true
    }

    /// Traps if an index differs from the members.
    func checkInvariants() {
        var rebuilt = ConsumerMemberTable()
        for member in all { rebuilt.set(member.id, member) }
        precondition(rebuilt.members.keys == members.keys, "members have the wrong keys")
        precondition(rebuilt.instances.values == instances.values, "the instances are outdated")
        precondition(rebuilt.held == held, "the held partitions are outdated")
        precondition(rebuilt.subscriptionCounts == subscriptionCounts, "the topics are outdated")
        precondition(rebuilt.bytes == bytes, "\(bytes) bytes, not \(rebuilt.bytes)")
    }
}
