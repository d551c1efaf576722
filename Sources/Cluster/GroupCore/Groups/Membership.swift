// SPDX-License-Identifier: Apache-2.0

/// The members of a group, by the group's protocol.
enum Membership: Sendable {
    case classic(ClassicGroup)
    /// A group of the consumer protocol, or a share group.
    case consumer(ConsumerGroup)

    var classic: ClassicGroup? { if case .classic(let group) = self { group } else { nil } }
    var consumer: ConsumerGroup? { if case .consumer(let group) = self { group } else { nil } }

    /// Empty for a group that never had members.
    var protocolType: String { classic?.protocolType ?? consumer?.protocolType ?? "" }

    /// Whether the group has no members, and no fact of a member is left to delete.
    var isVacant: Bool { emptySince != nil && consumer?.journal.isIdle != false }

    /// The monotonic time since which the group has no members; `nil` while it has some.
    var emptySince: Int64? {
        switch self {
        case .classic(let group): if case .empty(let since) = group.phase { since } else { nil }
        case .consumer(let group): group.members.isEmpty ? group.emptySince : nil
        }
    }

    /// The wall clock's time at which the phase or epoch began, in milliseconds.
    var stateTime: Int64 {
        switch self {
        case .classic(let group): group.stateTime
        case .consumer(let group): group.stateTime
        }
    }

    /// An estimate of the members' memory in bytes, with their durable copy.
    var footprint: Int {
        let (count, bytes) =
            switch self {
            case .classic(let group):
                (
                    group.members.count + group.pending.count,
                    group.pending.keys.reduce(group.memberBytes) { $0 + $1.utf8.count }
                )
            case .consumer(let group): (group.members.all.count, group.members.bytes)
            }
        return 512 * count + 2 * bytes
    }

    var deadline: Int64? {
        switch self {
        case .classic(let group): group.deadline
        case .consumer(let group): group.deadline
        }
    }

    /// The topics that members are subscribed to; `nil` if that is unknown.
    var subscribedTopics: Set<String>? {
        switch self {
        case .classic(let group): group.subscribedTopics
        case .consumer(let group): group.members.subscribedTopics
        }
    }

    var listing: ListGroups.Group {
        switch self {
        case .classic(let group): group.listing
        case .consumer(let group): group.listing
        }
    }

    /// The group without its offsets.
    var overview: GroupOverview {
        switch self {
        case .classic(let group): group.overview
        case .consumer(let group): group.overview
        }
    }
}

/// The membership that a replay of the durable records would restore; of at most one protocol.
struct DurableMembership: Sendable {
    var classic: GroupMetadata?
    var consumer: ConsumerGroupMetadata?
    var members = SortedMap<String, ConsumerMemberMetadata>()

    var isEmpty: Bool { classic == nil && consumer == nil }

    func records(of group: String) -> [GroupRecord] {
        if let classic { return [.group(id: group, classic)] }
        guard let consumer else { return [] }
        return [.consumerGroup(id: group, consumer)]
            + zip(members.keys, members.values).map { .consumerMember(group: group, id: $0, $1) }
    }
}
