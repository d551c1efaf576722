// SPDX-License-Identifier: Apache-2.0

internal import Records

/// The members and the phase of a group with the classic protocol.
struct ClassicGroup: Sendable {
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

    init(id: String, at time: GroupTime) {
        self.id = id
        phase = .empty(since: time.milliseconds)
        stateTime = time.wallTime.rawValue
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

    /// Checks the member and generation of a commit; `nil` if they are valid.
    func refusal(of request: OffsetCommit) -> GroupError? {
        if let error = refusal(ofMember: request.memberID, instanceID: request.instanceID) {
            return error
        }
        guard request.generation == generation else { return .illegalGeneration }
        // The member has joined the new generation, but does not have its assignment yet.
        if case .completing = phase, request.claim == nil { return .rebalanceInProgress }
        return nil
    }

    /// The topics that members are subscribed to; `nil` if a subscription cannot be decoded.
    var subscribedTopics: Set<String>? {
        var topics: Set<String> = []
        for offer in members.values.lazy.flatMap(\.protocols) {
            guard let subscription = ConsumerSubscription(offer.metadata) else { return nil }
            topics.formUnion(subscription.topics)
        }
        return topics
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

    /// Restores members and phase from the replayed state.
    mutating func revive(_ durable: GroupMetadata, _ turn: inout Turn) {
        generation = durable.generation
        protocolType = durable.protocolType
        stateTime = durable.stateTime
        for stored in durable.members {
            // Our own records never name a member or an instance twice.
            guard !members.contains(stored.memberID),
                stored.instanceID.map({ !instances.contains($0) }) ?? true
            else { continue }
            let deadline = turn.now + stored.sessionTimeout
            insert(Member(stored, sessionDeadline: deadline))
            turn.wake(at: deadline)
        }
        guard !members.isEmpty else { return }
        if let protocolName = durable.protocolName, let leaderID = durable.leaderID,
            members.contains(leaderID), members.values.allSatisfy({ $0.supports(protocolName) })
        {
            let agreement = Phase.Agreement(protocolName: protocolName, leaderID: leaderID)
            phase = .stable(
                Phase.Stable(
                    agreement: agreement, syncDeadline: turn.now, unsynced: SortedMap()))
        } else {
            // The stored generation has no valid protocol and leader: let the members join a new
            // one.
            let deadline = turn.now + rebalanceTimeout
            phase = .preparing(Phase.Preparing(deadline: deadline))
            for index in members.values.indices { assign([], at: index) }
            turn.wake(at: deadline)
        }
    }
}
