// SPDX-License-Identifier: Apache-2.0

/// Rebalances: the way from one generation to the next.
extension ClassicGroup {
    /// Starts a rebalance, unless one is running; ends it at once if all members have joined.
    mutating func beginRebalance(_ reason: RebalanceReason, _ turn: inout Turn) {
        let deadline: Int64
        var initial: Phase.Initial?
        var leaderID: String?
        switch phase {
        case .preparing: return endRebalanceIfAllJoined(&turn)
        case .empty:
            let delay = turn.settings.initialRebalanceDelay
            deadline = turn.now + delay
            leaderID = members.keys.first
            if delay > 0 {
                initial = Phase.Initial(
                    remaining: max(rebalanceTimeout - delay, 0), hasNewMember: false)
            }
        case .completing, .stable:
            deadline = turn.now + rebalanceTimeout
            leaderID = phase.agreement?.leaderID
            for index in members.values.indices {
                assign([], at: index)
                if members.values[index].syncRequest != nil {
                    answerWaiting(at: index, .rebalanceInProgress, &turn)
                    touch(at: index, &turn)
                }
            }
        }
        turn.wake(at: deadline)
        enter(
            .preparing(
                Phase.Preparing(deadline: deadline, initial: initial, leaderID: leaderID)), turn)
        turn.observe(.rebalanceBegan(group: id, generation: generation, reason: reason))
        endRebalanceIfAllJoined(&turn)
    }

    private mutating func endRebalanceIfAllJoined(_ turn: inout Turn) {
        guard case .preparing(let preparing) = phase, preparing.initial == nil, pending.isEmpty,
            members.values.allSatisfy({ $0.joinRequest != nil })
        else { return }
        endRebalance(&turn)
    }

    /// Handles the deadline of a rebalance.
    mutating func expireRebalance(_ turn: inout Turn) {
        guard case .preparing(var preparing) = phase else { return }
        if var initial = preparing.initial, initial.hasNewMember, initial.remaining > 0 {
            let delay = min(turn.settings.initialRebalanceDelay, initial.remaining)
            initial.hasNewMember = false
            initial.remaining -= delay
            preparing.initial = initial
            preparing.deadline = turn.now + delay
            phase = .preparing(preparing)
            turn.wake(at: preparing.deadline)
        } else {
            endRebalance(&turn)
        }
    }

    /// Begins the next generation with those that have joined, and static members that have not.
    private mutating func endRebalance(_ turn: inout Turn) {
        guard case .preparing(var preparing) = phase else { return }
        for member in members.values where member.joinRequest == nil && !member.isStatic {
            turn.observe(
                .memberRemoved(group: id, memberID: member.id, reason: .rebalanceTimeout))
            _ = extract(member.id)
        }
        guard !members.isEmpty else { return becomeEmpty(&turn) }
        let former = preparing.leaderID.flatMap { members[$0] }
        guard
            let leader = former?.joinRequest != nil
                ? former : members.values.first(where: { $0.joinRequest != nil })
        else {
            // All members are static and absent: keep them until their sessions time out.
            preparing.initial = nil
            preparing.deadline = turn.now + rebalanceTimeout
            phase = .preparing(preparing)
            return turn.wake(at: preparing.deadline)
        }
        advanceGeneration()
        var unsynced = SortedMap<String, Void>()
        for member in members.values where member.joinRequest != nil { unsynced.set(member.id, ()) }
        let agreement = Phase.Agreement(protocolName: chosenProtocol(), leaderID: leader.id)
        let deadline = turn.now + rebalanceTimeout
        enter(
            .completing(
                Phase.Completing(
                    agreement: agreement, syncDeadline: deadline, unsynced: unsynced)), turn)
        turn.wake(at: deadline)
        turn.observe(
            .generationBegan(
                group: id, generation: generation, memberCount: members.count,
                protocolName: agreement.protocolName))
        for index in members.values.indices {
            guard let request = members.values[index].joinRequest else { continue }
            members.values[index].waiting = .nothing
            members.values[index].isNew = false
            touch(at: index, &turn)
            turn.finish(request, .joinGroup(generationAnswer(for: members.values[index])))
        }
    }

    private mutating func becomeEmpty(_ turn: inout Turn) {
        advanceGeneration()
        enter(.empty(since: turn.now), turn)
        turn.observe(.becameEmpty(group: id, generation: generation))
        turn.append([.group(id: id, metadata())], .emptiness(group: id))
    }

    private mutating func advanceGeneration() {
        generation = generation == .max ? 1 : generation + 1
    }

    /// The protocol that most members prefer among those that all members support.
    ///
    /// Ties are broken by the order of the first member.
    func chosenProtocol() -> String {
        guard let first = members.values.first else { return "" }
        let candidates = first.protocols.map(\.name).filter { name in
            members.values.allSatisfy { $0.supports(name) }
        }
        var votes = [Int](repeating: 0, count: candidates.count)
        for member in members.values {
            let vote = member.protocols.lazy.compactMap { offer in
                candidates.firstIndex { $0.isSame(as: offer.name) }
            }.first
            if let vote { votes[vote] += 1 }
        }
        let most = votes.max() ?? 0
        // Replayed members may share no protocol. Each of them is refused when it joins again, so
        // that the empty name is never used.
        return zip(candidates, votes).first { $0.1 == most }?.0 ?? ""
    }

    // MARK: Removing members

    /// Removes members, and starts a rebalance so that the others get their partitions.
    mutating func remove(
        _ memberIDs: [String], _ reason: MemberRemovalReason, _ error: GroupError,
        _ turn: inout Turn
    ) {
        var removedCount = 0
        for memberID in memberIDs {
            guard let member = extract(memberID) else { continue }
            Self.answerWaiting(of: member, error, &turn)
            turn.observe(.memberRemoved(group: id, memberID: memberID, reason: reason))
            removedCount += 1
        }
        guard removedCount > 0 else { return }
        switch reason {
        case .left, .connectionClosed: beginRebalance(.memberLeft, &turn)
        case .syncTimeout: beginRebalance(.memberDidNotSync, &turn)
        case .sessionTimeout, .rebalanceTimeout, .replaced, .groupFull, .epochOverflow:
            beginRebalance(.memberExpired, &turn)
        }
    }

    /// Removes the id of a member that has not joined.
    mutating func removePending(_ memberID: String, _ turn: inout Turn) {
        pending.remove(memberID)
        endRebalanceIfAllJoined(&turn)
    }

    /// Handles a waiting request whose caller has given up.
    mutating func abandon(_ request: RequestID, _ turn: inout Turn) {
        guard
            let index = members.values.firstIndex(where: {
                $0.joinRequest == request || $0.syncRequest == request
            })
        else { return }
        let member = members.values[index]
        members.values[index].waiting = .nothing
        if member.isNew, !member.isStatic {
            // A member that does not know its id comes back under a new one. A member that does
            // know it learns by an error that it must join again.
            remove([member.id], .connectionClosed, .unknownMemberID, &turn)
        } else {
            members.values[index].isNew = false
            touch(at: index, &turn)
        }
    }

    // MARK: Time

    /// Handles all deadlines that have passed, and schedules the next one.
    mutating func expire(_ turn: inout Turn) {
        for memberID in pending.keys where (pending[memberID] ?? .max) <= turn.now {
            removePending(memberID, &turn)
        }
        let silent = members.values.filter { ($0.deadline ?? .max) <= turn.now }.map(\.id)
        remove(silent, .sessionTimeout, .unknownMemberID, &turn)
        switch phase {
        case .preparing(let preparing) where preparing.deadline <= turn.now:
            expireRebalance(&turn)
        case .completing(let completing) where completing.syncDeadline <= turn.now:
            expire(unsynced: completing.unsynced.keys, &turn)
        case .stable(let stable) where stable.syncDeadline <= turn.now && !stable.unsynced.isEmpty:
            expire(unsynced: stable.unsynced.keys, &turn)
        case .preparing, .completing, .stable, .empty: break
        }
        // Some timers that were set on the way may be obsolete.
        turn.wakeTime = deadline
    }

    private mutating func expire(unsynced: [String], _ turn: inout Turn) {
        if case .completing(var completing) = phase, unsynced.isEmpty {
            // All members have synced and wait for the log: extend the deadline.
            completing.syncDeadline = turn.now + rebalanceTimeout
            phase = .completing(completing)
            return
        }
        remove(unsynced, .syncTimeout, .unknownMemberID, &turn)
    }

    /// The group's earliest deadline, or `nil`.
    var deadline: Int64? {
        var earliest = pending.values.min()
        func include(_ time: Int64) { earliest = min(earliest ?? time, time) }
        for member in members.values {
            if let deadline = member.deadline { include(deadline) }
        }
        switch phase {
        case .preparing(let preparing): include(preparing.deadline)
        case .completing(let completing): include(completing.syncDeadline)
        case .stable(let stable) where !stable.unsynced.isEmpty: include(stable.syncDeadline)
        case .stable, .empty: break
        }
        return earliest
    }
}
