// SPDX-License-Identifier: Apache-2.0

internal import Records

/// A consumer group: its members, its phase and its committed offsets.
///
/// Owned by ``GroupCore``, which processes one input at a time.
struct Group: Sendable {
    let id: String
    /// Counts the generations; 0 before the first.
    var generation: Int32 = 0
    /// The members' protocol type; empty for a group that never had members.
    var protocolType = ""
    var phase: Phase
    /// The wall clock's time at which the phase began, in milliseconds.
    var stateTime: Int64
    var members = SortedMap<String, Member>()
    /// The member ids of static members, by instance id.
    var instances = SortedMap<String, String>()
    /// The ids given to members that have not joined yet, with their deadlines.
    var pending = SortedMap<String, Int64>()
    /// The bytes that are kept for the members.
    var memberBytes = 0
    var offsets = OffsetTable()
    /// The durable offsets of open transactions.
    var pendingOffsets = PendingOffsets()
    /// The generation that a replay of the durable records would restore.
    var durable: GroupMetadata?
    /// The number of pending appends, and the offsets in them.
    var appendsUnderWay = 0
    var offsetsUnderWay = 0
    var offsetBytesUnderWay = 0
    /// The time of the group's next timer; its other ``Deadline``s are obsolete.
    var wakeTime: Int64?

    init(id: String, at time: GroupTime) {
        self.id = id
        phase = .empty(since: time.milliseconds)
        stateTime = time.wallTime.rawValue
    }

    /// The time at which a group without members and offsets is removed; `nil` while it has some.
    func removalTime(_ settings: GroupSettings) -> Int64? {
        guard case .empty(let since) = phase, members.isEmpty, pending.isEmpty, offsets.isEmpty,
            pendingOffsets.isEmpty, appendsUnderWay == 0
        else { return nil }
        return durable == nil ? .min : since + settings.emptyGroupRetention
    }

    // MARK: Members

    /// Checks the member id and instance id of a request; `nil` if they are valid.
    func refusal(ofMember memberID: String, instanceID: String?) -> GroupError? {
        if let instanceID {
            guard let current = instances[instanceID] else { return .unknownMemberID }
            guard current == memberID else { return .fencedInstanceID }
        }
        return members.contains(memberID) ? nil : .unknownMemberID
    }

    /// The longest rebalance timeout of a member; at least 1, so that a deadline lies ahead.
    var rebalanceTimeout: Int64 {
        members.values.reduce(1) { max($0, $1.rebalanceTimeout) }
    }

    var waitingJoinCount: Int {
        members.values.reduce(0) { $0 + ($1.joinRequest == nil ? 0 : 1) }
    }

    mutating func insert(_ member: Member) {
        members.set(member.id, member)
        if let instanceID = member.instanceID { instances.set(instanceID, member.id) }
        memberBytes += member.size
    }

    /// Removes a member, without an answer to it and without a rebalance.
    mutating func extract(_ memberID: String) -> Member? {
        guard let member = members.remove(memberID) else { return nil }
        if let instanceID = member.instanceID, instances[instanceID] == memberID {
            instances.remove(instanceID)
        }
        memberBytes -= member.size
        return member
    }

    /// Restarts a member's session timeout.
    mutating func touch(_ memberID: String, _ turn: inout Turn) {
        guard let index = members.index(of: memberID) else { return }
        touch(at: index, &turn)
    }

    mutating func touch(at index: Int, _ turn: inout Turn) {
        let deadline = turn.now + members.values[index].sessionTimeout
        members.values[index].sessionDeadline = deadline
        turn.wake(at: deadline)
    }

    mutating func assign(_ assignment: [UInt8], at index: Int) {
        memberBytes += assignment.count - members.values[index].assignment.count
        members.values[index].assignment = assignment
    }

    /// Lets a member wait for the next generation; its earlier request fails.
    mutating func waitForJoin(_ request: RequestID, at index: Int, _ turn: inout Turn) {
        answerWaiting(at: index, .rebalanceInProgress, &turn)
        members.values[index].waiting = .join(request)
        turn.wait(request, in: id)
    }

    /// Fails the request that a member waits for.
    mutating func answerWaiting(at index: Int, _ error: GroupError, _ turn: inout Turn) {
        let member = members.values[index]
        members.values[index].waiting = .nothing
        Self.answerWaiting(of: member, error, &turn)
    }

    static func answerWaiting(of member: Member, _ error: GroupError, _ turn: inout Turn) {
        switch member.waiting {
        case .nothing: break
        case .join(let request):
            turn.finish(request, .joinGroup(JoinGroup.Answer(error: error, memberID: member.id)))
        case .sync(let request):
            turn.finish(request, .syncGroup(SyncGroup.Answer(error: error)))
        }
    }

    // MARK: Records

    /// Sends records to the log.
    mutating func append(
        _ records: [GroupRecord], _ purpose: PendingAppend.Purpose, _ turn: inout Turn
    ) {
        appendsUnderWay += 1
        if case .commit = purpose {
            offsetsUnderWay += records.count
            offsetBytesUnderWay += Self.offsetBytes(of: records)
        }
        turn.append(records, purpose)
    }

    /// The approximate size of the offsets in some records, in bytes.
    static func offsetBytes(of records: [GroupRecord]) -> Int {
        records.reduce(0) { size, record in
            guard case .offset(let group, let partition, let committed?) = record else {
                return size
            }
            return size + group.utf8.count + OffsetTable.size(partition.topic, committed.metadata)
        }
    }

    /// The current generation, as a record stores it.
    ///
    /// - Parameter assignments: New assignments by member id; `nil` for those that the members
    ///   have.
    func metadata(assignments: SortedMap<String, [UInt8]>? = nil) -> GroupMetadata {
        GroupMetadata(
            generation: generation, protocolType: protocolType,
            protocolName: phase.agreement?.protocolName, leaderID: phase.agreement?.leaderID,
            stateTime: stateTime,
            members: members.values.map { member in
                var stored = member.stored
                if let assignments { stored.assignment = assignments[member.id] ?? [] }
                return stored
            })
    }

    mutating func enter(_ phase: Phase, _ turn: Turn) {
        self.phase = phase
        stateTime = turn.time.wallTime.rawValue
    }
}
