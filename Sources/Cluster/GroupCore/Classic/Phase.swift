// SPDX-License-Identifier: Apache-2.0

/// The phase of a group, with the state that exists only in it.
///
/// ```
///            a member joins                all have joined, or time is up
///   empty ──────────────────▶ preparing ──────────────────────────────────▶ completing
///     ▲                        ▲  │                                          │      │
///     │      no member is left │  │    a member joins, leaves or dies        │      │ the leader's
///     └────────────────────────┼──┘◀─────────────────────────────────────────┘      │ assignment
///                              └─────────────────────────────── stable ◀────────────┘ is durable
///                                   likewise
/// ```
enum Phase: Sendable {
    /// The group has no members since this monotonic time.
    case empty(since: Int64)
    case preparing(Preparing)
    case completing(Completing)
    case stable(Stable)

    /// A rebalance is running: members must join.
    struct Preparing: Sendable {
        /// The time at which the rebalance ends without the members that have not joined.
        var deadline: Int64
        /// The wait for further members of a group that was empty; `nil` in other rebalances, which
        /// end as soon as all members have joined.
        var initial: Initial?
        /// The leader of the generation before, or the first member.
        var leaderID: String?
    }

    /// The wait of an empty group for further members, extended while members join.
    struct Initial: Sendable {
        /// Milliseconds by which the wait may still be extended, within the rebalance timeout.
        var remaining: Int64
        var hasNewMember: Bool
    }

    /// The protocol and the leader of a generation.
    struct Agreement: Sendable {
        var protocolName: String
        var leaderID: String
    }

    /// All members have joined: the leader must send the assignments.
    struct Completing: Sendable {
        var agreement: Agreement
        /// The time at which the members in ``unsynced`` are removed.
        var syncDeadline: Int64
        /// The members that have not asked for their assignment yet.
        var unsynced: SortedMap<String, Void>
        /// The leader's first assignments by member id, on their way to the log.
        var assignments: SortedMap<String, [UInt8]>?
    }

    /// Every member has an assignment.
    struct Stable: Sendable {
        var agreement: Agreement
        var syncDeadline: Int64
        var unsynced: SortedMap<String, Void>
    }

    var name: GroupState {
        switch self {
        case .empty: .empty
        case .preparing: .preparingRebalance
        case .completing: .completingRebalance
        case .stable: .stable
        }
    }

    var agreement: Agreement? {
        switch self {
        case .completing(let completing): completing.agreement
        case .stable(let stable): stable.agreement
        case .empty, .preparing: nil
        }
    }
}
