// SPDX-License-Identifier: Apache-2.0

internal import Positions

// Restoring a group that has lost the majority of its voters for good.
//
// Raft cannot do this: no majority confirms the new members. The caller vouches for it. It has
// separated the survivors from the lost replicas, and has found this replica's log to be the newest.
// Then this log has every entry that any survivor has committed (see Survivors).
extension Raft {
    /// The replica as one of those that are left of its group.
    public var survivor: Survivor {
        var survivor = Survivor(
            id: id, lastIndex: lastIndex, lastTerm: entries.lastTerm, term: term,
            configuration: configuration, votes: !hasFailed && !hasLostEntries,
            canLead: !hasFailed && !hasLostEntries && !damaged.preventsLeading && installing == nil)
        survivor.isLeaving = isNeededAsVoter && !configuration.isVoter(id) && !isRemoved
        return survivor
    }

    /// Makes this replica the only voter, and its leader.
    ///
    /// The new members are an entry of the log, as always. If a crash loses it before it is synced,
    /// the replica has its old members again, and can be restored again.
    mutating func restore(
        learners: [ReplicaID], in newTerm: Term, into effects: inout [Effect]
    ) {
        guard survivor.canLead, newTerm > term, newTerm < .max else { return }
        wake(into: &effects)
        isRemoved = false
        becomeFollower(in: newTerm, of: nil, because: .quorumLost, into: &effects)
        let members = Configuration(voters: [id], learners: learners)
        let info = EntryInfo(
            term: term, size: Self.controlEntrySize + 16 * members.members.count,
            kind: .configuration(members))
        effects.append(
            .append(
                AppendRequest(
                    first: lastIndex.next, entries: [info], truncates: false,
                    skippedOfMessage: nil, epoch: epoch)))
        note([info], into: &effects)
        campaign(into: &effects)
    }
}
