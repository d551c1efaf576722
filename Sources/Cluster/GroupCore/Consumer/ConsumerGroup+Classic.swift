// SPDX-License-Identifier: Apache-2.0

/// Requests of classic members, translated into steps of reconciliation.
///
/// JoinGroup reports the owned partitions and names no leader, SyncGroup returns the assignment, and
/// Heartbeat asks for a join when the member has a step to take. The generation is the member's epoch.
extension ConsumerGroup {
    mutating func join(_ request: JoinGroup, _ turn: inout Turn) -> JoinGroup.Answer {
        var answer = JoinGroup.Answer(error: refusal(of: request), memberID: request.memberID)
        guard answer.error == nil else { return answer }
        guard request.protocolType == Self.protocolType, let offer = request.protocols.first,
            let subscription = ConsumerSubscription(translating: offer.metadata)
        else {
            return JoinGroup.Answer(error: .inconsistentGroupProtocol, memberID: request.memberID)
        }
        if request.memberID.isEmpty {
            answer.memberID = turn.makeMemberID(request.instanceID ?? request.clientID)
            if request.requiresKnownMemberID, request.instanceID == nil {
                if issuedIDs.count >= turn.settings.membersMax {
                    issuedIDs = Array(issuedIDs.dropFirst())
                }
                issuedIDs.append(answer.memberID)
                return JoinGroup.Answer(error: .memberIDRequired, memberID: answer.memberID)
            }
        }
        var member =
            members[answer.memberID]
            ?? members.holder(of: request.instanceID)?.successor(id: answer.memberID)
            ?? ConsumerMember(
                id: answer.memberID, ConsumerMemberMetadata(instanceID: request.instanceID))
        member.translate(
            Member(id: member.id, request, sessionDeadline: 0), offer.name, subscription)
        guard members.hasRoom(for: member, turn.settings), members.fitsMemory(member, turn) else {
            return JoinGroup.Answer(error: .groupMaxSizeReached, memberID: request.memberID)
        }
        member = admit(member, &turn)
        member.releaseSurplus(keeping: Set(target.topics.identify(subscription.owned ?? [])))
        reconcile(&member)
        member.touch(mustAct: member.isRevoking, &turn)
        update(member)
        answer.generation = member.stored.epoch
        answer.protocolType = Self.protocolType
        answer.protocolName = offer.name
        return answer
    }

    private func refusal(of request: JoinGroup) -> GroupError? {
        guard !request.memberID.isEmpty else { return nil }
        if request.instanceID == nil, issuedIDs.contains(request.memberID) { return nil }
        // A removed member must learn that it has lost its partitions, or it would commit for them.
        guard members[request.memberID]?.type != .consumer else { return .unknownMemberID }
        return members.refusal(of: request.memberID, instanceID: request.instanceID)
    }

    mutating func sync(_ request: SyncGroup, _ turn: inout Turn) -> SyncGroup.Answer {
        do throws(GroupError) {
            var member = try sender(request.memberID, request.instanceID, request.generation)
            guard request.generation == member.stored.epoch else { throw .rebalanceInProgress }
            let name = member.stored.classicProtocol
            guard request.protocolType ?? Self.protocolType == Self.protocolType,
                request.protocolName ?? name == name
            else { throw .inconsistentGroupProtocol }
            member.touch(mustAct: member.rebalanceDeadline != nil, &turn)
            update(member)
            var answer = SyncGroup.Answer(error: nil)
            answer.protocolType = Self.protocolType
            answer.protocolName = name
            answer.assignment = ConsumerAssignment.encode(
                target.topics.assignments(of: member.assigned))
            return answer
        } catch {
            return SyncGroup.Answer(error: error)
        }
    }

    mutating func heartbeat(_ request: Heartbeat, _ turn: inout Turn) -> GroupError? {
        do {
            var member = try sender(request.memberID, request.instanceID, request.generation)
            let mustJoin =
                request.generation < max(member.stored.epoch, target.epoch) || member.isRevoking
                || !freePartitions(for: member).isEmpty
            member.touch(mustAct: mustJoin, &turn)
            update(member)
            return mustJoin ? .rebalanceInProgress : nil
        } catch {
            return error
        }
    }

    /// Removes members of either protocol: tools remove them with this request too.
    mutating func leave(_ request: LeaveGroup, _ turn: inout Turn) -> LeaveGroup.Answer {
        var answer = LeaveGroup.Answer()
        for leaver in request.members {
            let id =
                leaver.memberID.isEmpty
                ? members.holder(of: leaver.instanceID)?.id ?? "" : leaver.memberID
            let error = members.refusal(of: id, instanceID: leaver.instanceID)
            if error == nil { remove(id, .left, &turn) }
            answer.outcomes.append(LeaveGroup.Outcome(member: leaver, error: error))
        }
        return answer
    }

    private func sender(
        _ id: String, _ instanceID: String?, _ generation: Int32
    ) throws(GroupError) -> ConsumerMember {
        if let error = members.refusal(of: id, instanceID: instanceID) { throw error }
        guard let member = members[id], member.type == .classic else { throw .unknownMemberID }
        guard member.accepts(epoch: generation, owned: nil) else { throw .illegalGeneration }
        return member
    }
}

extension ConsumerMember {
    /// Takes the client, timeouts and subscription of a classic member.
    mutating func translate(
        _ classic: Member, _ protocolName: String, _ subscription: ConsumerSubscription
    ) {
        stored.clientID = classic.clientID
        stored.clientHost = classic.clientHost
        stored.sessionTimeout = Int32(clamping: classic.sessionTimeout)
        stored.rebalanceTimeout = Int32(clamping: classic.rebalanceTimeout)
        stored.classicProtocol = protocolName
        subscribe(ConsumerMemberMetadata.Subscription(topics: Set(subscription.topics).sorted()))
    }
}

extension ConsumerSubscription {
    /// Decodes a subscription; `nil` unless it is complete and within the limits of a heartbeat.
    init?(translating bytes: [UInt8]) {
        self.init(bytes)
        guard let owned, owned.allSatisfy({ Group.allows($0.topic) }),
            topics.count <= ConsumerHeartbeat.topicsMax, topics.allSatisfy(Group.allows)
        else { return nil }
    }
}
