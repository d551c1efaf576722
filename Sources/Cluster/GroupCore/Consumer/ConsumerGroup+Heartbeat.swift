// SPDX-License-Identifier: Apache-2.0

/// The answer to a heartbeat that has no effect.
struct HeartbeatRefusal: Error {
    var answer: ConsumerHeartbeat.Answer

    init(_ error: GroupError, _ message: String? = nil, patternToResolve: String? = nil) {
        answer = ConsumerHeartbeat.Answer(error: error, message: message)
        answer.patternToResolve = patternToResolve
    }
}

/// Requests of members with the consumer protocol.
extension ConsumerGroup {
    mutating func heartbeat(_ request: ConsumerHeartbeat, _ turn: inout Turn)
        -> ConsumerHeartbeat.Answer
    {
        var member: ConsumerMember
        do {
            guard request.memberEpoch >= 0 else { return try leave(request, &turn) }
            member = try updatedMember(for: request, &turn)
        } catch {
            return error.answer
        }
        let isNew = members[member.id].map { $0.stored.hasLeft || $0.type == .classic } ?? true
        member = admit(member, &turn)
        // A request with another epoch may be a delayed one. It only repeats the last answer.
        let isCurrent = isNew || request.memberEpoch == member.stored.epoch
        if isCurrent, isShare {
            member.enter(target.epoch)
        } else if isCurrent {
            if isNew { releaseInherited(of: &member) }
            member.endRevocation(owned: request.owned)
            reconcile(&member)
        }
        if let owned = request.isJoin ? [] : request.owned { member.acknowledge(owned) }
        member.touch(mustAct: member.isRevoking || member.exceedsTarget, &turn)
        update(member)
        return answer(to: request, of: member, turn.settings)
    }

    /// Releases the partitions that a successor is not to have; its client does not use them yet.
    private func releaseInherited(of member: inout ConsumerMember) {
        guard !member.stored.held.isEmpty else { return }
        let subscribed = Set(
            member.stored.subscription.names.compactMap { target.topics[name: $0]?.id })
        member.release { !subscribed.contains($0.partition.topicID) }
        member.releaseSurplus()
    }

    private func answer(
        to request: ConsumerHeartbeat, of member: ConsumerMember, _ settings: GroupSettings
    ) -> ConsumerHeartbeat.Answer {
        var answer = ConsumerHeartbeat.Answer(error: nil)
        answer.memberID = member.id
        answer.memberEpoch = member.stored.epoch
        answer.sessionTimeout = Int64(member.stored.sessionTimeout)
        let isSettled = !isAssigning && (isShare || member.isReconciled(to: target.epoch))
        answer.heartbeatInterval = min(
            request.heartbeatInterval ?? settings.consumerHeartbeatInterval,
            answer.sessionTimeout / 3, isSettled ? .max : settings.reconcilingHeartbeatInterval)
        guard !isShare else {
            // These members do not acknowledge their assignment, so each answer has it.
            answer.assignment = target.topics.assignments(of: freePartitions(for: member))
            return answer
        }
        // Clients send all fields after an error, when they may have missed an answer.
        let isFull = request.rebalanceTimeout != nil && request.owned != nil
        if isFull || request.memberEpoch != member.stored.epoch || !member.hasAcknowledged
            || request.owned.map({ $0.sorted() != member.assigned }) == true
        {
            answer.assignment = target.topics.assignments(of: member.assigned)
        }
        return answer
    }

    private mutating func leave(
        _ request: ConsumerHeartbeat, _ turn: inout Turn
    ) throws(HeartbeatRefusal) -> ConsumerHeartbeat.Answer {
        var member = try sender(of: request)
        if request.memberEpoch == ConsumerHeartbeat.leaveEpoch {
            remove(member.id, .left, &turn)
        } else if member.stored.instanceID == nil {
            throw HeartbeatRefusal(.invalidRequest, "only a static member can leave with epoch -2")
        } else if !member.stored.hasLeft {
            member.stored.hasLeft = true
            member.releaseSurplus()
            member.touch(mustAct: false, &turn)
            update(member)
        }
        var answer = ConsumerHeartbeat.Answer(error: nil)
        answer.memberID = member.id
        answer.memberEpoch = request.memberEpoch
        return answer
    }

    // MARK: Checks

    /// Checks a heartbeat, and returns its member with the request's fields applied.
    func updatedMember(
        for request: ConsumerHeartbeat, _ turn: inout Turn
    ) throws(HeartbeatRefusal) -> ConsumerMember {
        var member = request.isJoin ? try joiner(request, &turn) : try sender(of: request)
        guard request.isJoin || member.accepts(epoch: request.memberEpoch, owned: request.owned)
        else {
            throw HeartbeatRefusal(
                .fencedMemberEpoch,
                "member epoch \(request.memberEpoch) is fenced; release all partitions and rejoin")
        }
        if request.owned == nil, !request.isJoin, member.mustListPartitions {
            // After this error, clients send all fields.
            throw HeartbeatRefusal(.coordinatorNotAvailable, "list the owned partitions again")
        }
        try Self.updateSubscription(of: &member, request, turn)
        member.stored.classicProtocol = nil
        if request.isJoin {
            member.stored.clientID = request.clientID
            member.stored.clientHost = request.clientHost
        }
        if request.isJoin || request.rackID != nil { member.stored.rackID = request.rackID }
        if let timeout = request.rebalanceTimeout {
            member.stored.rebalanceTimeout = Int32(clamping: timeout)
        }
        member.stored.sessionTimeout = Int32(
            clamping: max(request.sessionTimeout ?? turn.settings.consumerSessionTimeout, 1))
        guard members.hasRoom(for: member, turn.settings) else {
            throw HeartbeatRefusal(
                .groupMaxSizeReached,
                "a group is limited to \(turn.settings.membersMax) members and "
                    + "\(turn.settings.memberBytesMax) bytes of subscriptions")
        }
        guard members.fitsMemory(member, turn) else {
            throw HeartbeatRefusal(.groupMaxSizeReached, "the groups have used up memory.groups")
        }
        return member
    }

    private func sender(of request: ConsumerHeartbeat) throws(HeartbeatRefusal) -> ConsumerMember {
        let error = members.refusal(of: request.memberID, instanceID: request.instanceID)
        guard error == nil, let member = members[request.memberID], member.type == .consumer else {
            throw HeartbeatRefusal(error ?? .unknownMemberID)
        }
        return member
    }

    private func joiner(
        _ request: ConsumerHeartbeat, _ turn: inout Turn
    ) throws(HeartbeatRefusal) -> ConsumerMember {
        let id = request.memberID.isEmpty ? turn.makeMemberID("member") : request.memberID
        let known = members[id]
        if let known,
            known.stored.instanceID.map(HashedID.init) != request.instanceID.map(HashedID.init)
        {
            throw HeartbeatRefusal(.fencedInstanceID, "member \(id) has a different instance id")
        }
        guard let former = known ?? members.holder(of: request.instanceID) else {
            return ConsumerMember(id: id, ConsumerMemberMetadata(instanceID: request.instanceID))
        }
        if former.stored.hasLeft || former.type == .classic { return former.successor(id: id) }
        guard let known else {
            throw HeartbeatRefusal(
                .unreleasedInstanceID, "the instance id is in use by member \(former.id)")
        }
        return known
    }

    private static func updateSubscription(
        of member: inout ConsumerMember, _ request: ConsumerHeartbeat, _ turn: Turn
    ) throws(HeartbeatRefusal) {
        let old = member.stored.subscription
        var new = request.isJoin ? ConsumerMemberMetadata.Subscription(matches: old.matches) : old
        if let topics = request.topics { new.topics = Set(topics).sorted() }
        if let pattern = request.pattern { new.pattern = pattern.isEmpty ? nil : pattern }
        if let name = request.assignor { new.assignor = Assignor(rawValue: name) }
        // Unconfirmed metadata may lack topics that the pattern has matched before.
        let isOutdated =
            member.resolvedVersion != request.metadataVersion && !turn.awaitsTopicConfirmation
        if new.pattern == nil {
            new.matches = []
        } else if new.pattern != old.pattern || isOutdated {
            guard let resolution = request.resolution, resolution.pattern == new.pattern else {
                throw HeartbeatRefusal(.coordinatorLoadInProgress, patternToResolve: new.pattern)
            }
            new.matches = Set(resolution.topics).sorted()
            member.resolvedVersion = request.metadataVersion
        }
        member.subscribe(new)
    }

    /// Checks the member that asks for offsets, if the request names one; `nil` if it is valid.
    func refusal(of request: OffsetFetch) -> GroupError? {
        let memberID = request.memberID ?? ""
        guard !memberID.isEmpty || request.memberEpoch >= 0 else { return nil }
        guard let member = members[memberID] else { return .unknownMemberID }
        return member.type == .classic || request.memberEpoch == member.stored.epoch
            ? nil : .staleMemberEpoch
    }
}
