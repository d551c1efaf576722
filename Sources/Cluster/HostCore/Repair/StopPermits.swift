// SPDX-License-Identifier: Apache-2.0

internal import RaftCore
package import Records
package import Replication

/// A leader's permission for a damaged replica to stop for a rebuild.
///
/// The permission becomes invalid once the replica knows a later term.
package struct StopPermit: Sendable, Equatable {
    package var group: RaftGroupID
    package var term: Term

    package init(group: RaftGroupID, term: Term) {
        self.group = group
        self.term = term
    }
}

/// Decides which damaged replicas may stop for a rebuild, in the Raft groups that this shard leads.
///
/// Invariant: a leader gives a voter permission to stop only if the remaining in-sync voters that
/// have no such permission form a majority. Once a leader has given a replica permission, the
/// leader counts that replica as absent for the rest of the term. This holds even if the permission
/// was never delivered. A later leader counts only the replicas that have responded in the new
/// term. These replicas know the new term, so their old permissions are invalid. Safety does not
/// depend on any clock.
///
/// A permission that is never used would keep the other voters from stopping. To revoke such a
/// permission, the leader ends its term by transferring the leadership.
final class StopPermits {
    /// The permissions to stop that a leader has given in one term.
    private struct TermPermits {
        let term: Term
        /// For each server whose replica may stop, the time by which the replica should have
        /// stopped.
        var deadlines: [UInt32: Int64] = [:]
        /// The number of leadership transfers that the leader has tried in order to end this term.
        var transferCount = 0
    }

    /// Milliseconds after which a leader revokes an unused permission to stop.
    ///
    /// The time must suffice for the replica to stop, and for the leader to notice.
    private static let permitTimeout: Int64 = 10_000

    private let node: ReplicaNode
    private var permitsByGroup: [RaftGroupID: TermPermits] = [:]

    init(_ node: ReplicaNode) { self.node = node }

    /// Whether the leader has permitted a member to stop in this term, so that the member may stop
    /// at any moment.
    func isHeld(by member: ReplicaID, from leader: Replica) -> Bool {
        guard let permits = permitsByGroup[leader.group], permits.term == leader.raft.term else {
            return false
        }
        return permits.deadlines[member.server] != nil
    }

    /// Permits a server's replica to stop for a rebuild.
    ///
    /// Returns `nil` unless this shard leads the Raft group, and the group has a majority without
    /// that replica.
    func grant(_ group: RaftGroupID, to server: UInt32) -> StopPermit? {
        guard let leader = node.replica(of: group), leader.isReady else { return nil }
        let raft = leader.raft
        guard let member = raft.configuration.members.first(where: { $0.server == server }),
            !raft.configuration.isVoter(member) || hasMajority(leader, without: member)
        else { return nil }
        if permitsByGroup[group]?.term != raft.term {
            permitsByGroup[group] = TermPermits(term: raft.term)
        }
        if permitsByGroup[group]?.deadlines[server] == nil {
            permitsByGroup[group]?.deadlines[server] = node.now.milliseconds + Self.permitTimeout
        }
        return StopPermit(group: group, term: raft.term)
    }

    /// Whether the Raft group keeps an in-sync majority if `member` stops.
    ///
    /// Replicas that already have permission to stop do not count.
    private func hasMajority(_ leader: Replica, without member: ReplicaID) -> Bool {
        let raft = leader.raft
        // Count only followers that have been in sync for a while: a rebuilt replica votes only
        // after a heartbeat has told it the commit index. An idle Raft group that has stopped
        // ticking has already sent that heartbeat.
        let steady = raft.followers.filter {
            $0.isInSync && (raft.isQuiet || $0.closeTicks >= raft.settings.electionTicks / 2)
        }
        let staying = (steady.map(\.id) + [leader.id]).filter {
            $0 != member && !isHeld(by: $0, from: leader)
        }
        return (leader.quorums + [raft.configuration.voters]).allSatisfy {
            2 * $0.count(where: staying.contains) > $0.count
        }
    }

    /// Revokes the permissions of replicas that have not stopped in time; called once a second.
    func tick() {
        for (group, permits) in permitsByGroup.sorted(by: { $0.key < $1.key }) {
            guard let leader = node.replica(of: group), leader.raft.term == permits.term else {
                permitsByGroup[group] = nil
                continue
            }
            for follower in leader.raft.followers where follower.isInSync {
                guard let deadline = permits.deadlines[follower.id.server],
                    node.now.milliseconds >= deadline
                else { continue }
                revoke(from: follower, by: leader)
            }
        }
    }

    /// Revokes a follower's unused permission to stop; for a voter, this needs a leadership
    /// transfer.
    private func revoke(from holder: FollowerReport, by leader: Replica) {
        let group = leader.group
        // Revoke a learner's permission without a leadership transfer. This is safe because no
        // majority depends on a learner. A transfer might also be impossible, since the leader may
        // be the only voter.
        guard holder.isVoter else {
            permitsByGroup[group]?.deadlines[holder.id.server] = nil
            return
        }
        // Try the damaged replica as the next leader first: as the leader, it can give itself
        // permission to stop without using the network. Then try the other voters.
        let others = leader.raft.followers.filter { $0.isVoter && $0.isInSync }.map(\.id)
        let successors = [holder.id] + others.filter { $0 != holder.id }
        let attempt = permitsByGroup[group]?.transferCount ?? 0
        permitsByGroup[group]?.transferCount += 1
        permitsByGroup[group]?.deadlines[holder.id.server] =
            node.now.milliseconds + Self.permitTimeout
        node.perform(.transfer(to: successors[attempt % successors.count]), of: group)
    }
}

extension Replica {
    /// The sets of voters that decide commits and elections.
    ///
    /// This leader, or the next leader, needs a majority in each set.
    var quorums: [[ReplicaID]] {
        let members = raft.configuration
        return members.isJoint
            ? [members.voters, members.outgoing] : [members.voters.filter(raft.hasSettledVote)]
    }
}
