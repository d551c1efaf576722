// SPDX-License-Identifier: Apache-2.0

/// Static members, which keep their place over restarts (KIP-345, KIP-814).
extension ClassicGroup {
    /// Gives a new id to a static member that came back without its id, and fences the old one.
    ///
    /// In a stable group, a member with the same subscription takes over the assignment of its old
    /// id without a rebalance, once the new id is durable. Kafka compares only the protocol that
    /// would be chosen; we also compare the topics, so that a member whose topics changed while it
    /// was down gets the new ones.
    mutating func replace(
        _ oldID: String, by newID: String, _ id: RequestID, _ request: JoinGroup,
        _ turn: inout Turn
    ) {
        guard let old = extract(oldID) else { return }
        Self.answerWaiting(of: old, .fencedInstanceID, &turn)
        turn.observe(.memberRemoved(group: self.id, memberID: oldID, reason: .replaced))
        var member = Member(
            id: newID, request, sessionDeadline: turn.now + turn.settings.newMemberJoinTimeout)
        member.assignment = old.assignment
        member.waiting = .join(id)
        insert(member)
        turn.wait(id, in: self.id)
        turn.wake(at: member.sessionDeadline)
        rename(oldID, to: newID)
        switch phase {
        case .stable(let stable)
        where stable.agreement.protocolName.isSame(as: chosenProtocol())
            && Self.wantsTheSame(old, member, protocolType, stable.agreement.protocolName):
            let replacement = PendingAppend.Replacement(
                group: self.id, generation: generation, request: id, newID: newID,
                replaced: old,
                supportsSkippingAssignment: request.supportsSkippingAssignment)
            turn.append(
                [.group(id: self.id, metadata())], .replacement(replacement))
        case .empty, .preparing, .completing, .stable:
            beginRebalance(.memberRejoined, &turn)
        }
    }

    /// Handles the outcome of storing a static member's new id.
    mutating func endReplacement(
        _ replacement: PendingAppend.Replacement, isDurable: Bool, _ turn: inout Turn
    ) {
        // A rebalance that began meanwhile answers the member, and stores its id.
        guard case .stable = phase, generation == replacement.generation,
            let index = members.index(of: replacement.newID),
            members.values[index].waiting == .join(replacement.request)
        else { return }
        members.values[index].waiting = .nothing
        guard isDurable else {
            _ = extract(replacement.newID)
            var old = replacement.replaced
            old.waiting = .nothing
            insert(old)
            rename(replacement.newID, to: old.id)
            touch(old.id, &turn)
            let answer = JoinGroup.Answer(error: .coordinatorNotAvailable, memberID: "")
            return turn.finish(replacement.request, .joinGroup(answer))
        }
        members.values[index].isNew = false
        touch(at: index, &turn)
        var answer = generationAnswer(for: members.values[index])
        if answer.leaderID == replacement.newID {
            // The leader must not assign again: its assignment still holds. A client that does not
            // know `skipAssignment` is given another leader's id instead.
            answer.skipAssignment = replacement.supportsSkippingAssignment
            if !replacement.supportsSkippingAssignment {
                answer.leaderID = replacement.replaced.id
                answer.members = []
            }
        }
        turn.finish(replacement.request, .joinGroup(answer))
    }

    /// Replaces a member's id in the state of the phase.
    private mutating func rename(_ oldID: String, to newID: String) {
        func renamed(_ unsynced: SortedMap<String, Void>) -> SortedMap<String, Void> {
            var unsynced = unsynced
            if unsynced.remove(oldID) != nil { unsynced.set(newID, ()) }
            return unsynced
        }
        switch phase {
        case .preparing(var preparing):
            if preparing.leaderID == oldID { preparing.leaderID = newID }
            phase = .preparing(preparing)
        case .completing(var completing):
            if completing.agreement.leaderID == oldID { completing.agreement.leaderID = newID }
            completing.unsynced = renamed(completing.unsynced)
            phase = .completing(completing)
        case .stable(var stable):
            if stable.agreement.leaderID == oldID { stable.agreement.leaderID = newID }
            stable.unsynced = renamed(stable.unsynced)
            phase = .stable(stable)
        case .empty: break
        }
    }

    private static func wantsTheSame(
        _ old: Member, _ new: Member, _ protocolType: String, _ protocolName: String
    ) -> Bool {
        let before = old.metadata(for: protocolName)
        let now = new.metadata(for: protocolName)
        guard before != now else { return true }
        // Compare only topics: consumers also list the partitions that they own, which change with
        // each restart.
        guard protocolType == "consumer", let before = ConsumerSubscription(before),
            let now = ConsumerSubscription(now)
        else { return false }
        return before.topics.sorted() == now.topics.sorted()
    }
}
