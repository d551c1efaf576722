// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Faults
internal import RaftCore
internal import Records
internal import Replication

/// Changes the members and the leader of Raft groups to those that the control plane has chosen.
///
/// The chosen members and leader are the Raft group's target, a ``RaftGroupTarget``. The reconciler
/// acts only on the Raft groups that this shard leads. It changes the members before the leader.
///
/// If Raft refuses a change that is not possible yet, the reconciler retries at the next tick.
///
/// Invariant: a leader changes the members only toward a target that was current at some time in
/// the leader's term. An older target could undo an earlier leader's change, and bring back
/// replicas that are being deleted.
final class RaftGroupReconciler {
    /// The reconciler's state for an open replica.
    private final class ReplicaState {
        /// The log's sync policy while no other server has a replica of the log.
        var unreplicatedSyncPolicy: SyncPolicy
        /// Whether `unreplicatedSyncPolicy` applies even if the partition has other replicas, as in
        /// benchmarks.
        var relaxesReplication = false
        /// Whether the replica waits to be rebuilt, so that another replica should lead.
        var awaitsRebuild = false
        var changeTracker = ReplicaChangeTracker()
        /// The in-sync voters that were last reported to the control plane, and the term of that
        /// report.
        var inSync: (term: Term, servers: [UInt32])?
        /// When the replica was elected or began a leadership transfer, in milliseconds of the
        /// monotonic clock.
        var lastTransfer: Int64?

        /// The term in which the control plane last confirmed that the Raft group's target is
        /// current.
        var confirmedTerm: Term?

        init(unreplicatedSyncPolicy: SyncPolicy) {
            self.unreplicatedSyncPolicy = unreplicatedSyncPolicy
        }
    }

    /// The most leadership transfers to preferred leaders per second.
    private static let transfersMax = 10
    /// The most leadership transfers per second while this server must give up all its leaderships.
    private static let handoversMax = 100
    /// Milliseconds between two attempts to transfer a leadership that this server must give up.
    private static let handoverDelay: Int64 = 5000

    private let node: ReplicaNode
    /// The permissions to stop for a rebuild that the leaders on this shard have given.
    private let permits: StopPermits
    private let lastCopyGuard: LastCopyGuard
    /// The minimum milliseconds that a leader waits before it transfers the leadership.
    ///
    /// The wait begins at its election, and again at each attempted transfer.
    private let leadershipTransferDelay: Int64
    private var states: [RaftGroupID: ReplicaState] = [:]
    /// The wanted members and leader of each Raft group.
    ///
    /// They are kept apart from `states`, because a target may arrive before its replica opens, and
    /// must survive when the replica is reopened.
    private var targets: [RaftGroupID: RaftGroupTarget] = [:]
    /// The Raft groups whose wanted members may be outdated.
    ///
    /// The next tick asks the control plane to confirm that their targets are current.
    private var unconfirmed: [UnconfirmedTarget] = []
    /// The conditions for leadership transfers; `nil` until the control plane has set them.
    var policy: LeaderPolicy? { didSet { version &+= 1 } }
    /// A counter that is incremented whenever a target or the leader policy changes.
    private var version: UInt64 = 0

    private var localServer: UInt32 { UInt32(truncatingIfNeeded: node.settings.node) }
    /// Whether this server may not lead, and must transfer all its leaderships.
    private var isIneligibleToLead: Bool {
        policy.map { !$0.eligible.contains(localServer) } ?? false
    }

    init(
        _ node: ReplicaNode, permits: StopPermits, lastCopyGuard: LastCopyGuard,
        leadershipTransferDelay: Int64
    ) {
        self.node = node
        self.permits = permits
        self.lastCopyGuard = lastCopyGuard
        self.leadershipTransferDelay = leadershipTransferDelay
    }

    func add(_ replica: Replica, unreplicatedSyncPolicy: SyncPolicy, relaxesReplication: Bool) {
        states[replica.group] = ReplicaState(unreplicatedSyncPolicy: unreplicatedSyncPolicy)
        states[replica.group]?.relaxesReplication = relaxesReplication
        updateSyncPolicy(of: replica)
    }

    func remove(_ group: RaftGroupID) { states[group] = nil }

    func setTarget(_ target: RaftGroupTarget?, of group: RaftGroupID) {
        targets[group] = target
        version &+= 1
    }

    /// Starts the membership changes for targets that the control plane has confirmed as current.
    ///
    /// Skips a Raft group whose leader or term has changed since it asked for the confirmation.
    func confirm(_ targets: [UnconfirmedTarget]) {
        for target in targets {
            guard let replica = node.replica(of: target.group), replica.isReady,
                replica.raft.term == target.term
            else { continue }
            states[target.group]?.confirmedTerm = target.term
            changeMembers(of: replica)
        }
    }

    /// Proposes the membership changes that have waited for a check of the bucket.
    func resumeReassignments(of groups: [RaftGroupID]) {
        for group in groups {
            guard let replica = node.replica(of: group), replica.isReady,
                states[group]?.confirmedTerm == replica.raft.term
            else { continue }
            changeMembers(of: replica)
        }
    }

    /// Returns whether a leader knows that no reassignment of its partition is in progress.
    ///
    /// If the leader's target may be outdated, this method asks the control plane to confirm the
    /// target, and returns `false`.
    ///
    /// Compaction needs the answer before it removes tombstones. A replica that has left the Raft
    /// group keeps its log until the reassignment is complete. Another reassignment can bring that
    /// replica back, and the replica would then miss the removed tombstones.
    func confirmNoReassignment(_ leader: Replica) -> Bool {
        // A standalone server has no targets, because its partitions are never reassigned.
        guard let target = targets[leader.group] else { return true }
        guard leader.isReady, target.members == nil else { return false }
        if states[leader.group]?.confirmedTerm == leader.raft.term { return true }
        unconfirmed.append(UnconfirmedTarget(group: leader.group, term: leader.raft.term))
        return false
    }

    /// Records that a replica was elected, which delays its next leadership transfer.
    func recordElection(of group: RaftGroupID) {
        states[group]?.lastTransfer = node.now.milliseconds
    }

    /// Makes a replica that waits to be rebuilt hand over its leadership.
    ///
    /// The rebuild needs a majority without this replica, and a follower may be waiting for entries
    /// that this replica cannot read.
    func requireHandover(of group: RaftGroupID) {
        states[group]?.awaitsRebuild = true
        states[group]?.changeTracker.requestChecks()
    }

    /// Checks each replica whose state or target may have changed, and moves its Raft group one
    /// step toward the wanted members and leader.
    ///
    /// - Returns: The checked replicas.
    func tick(into reports: inout [ReplicaReport]) -> [Replica] {
        var active: [Replica] = []
        var settled: [CompletedReassignment] = []
        for replica in node.sortedReplicas {
            guard let state = states[replica.group],
                state.changeTracker.isDue(inputCount: replica.inputCount, version: version)
            else { continue }
            active.append(replica)
            updateSyncPolicy(of: replica)
            if hasPendingWork(replica) { state.changeTracker.requestChecks() }
            guard replica.isReady else { continue }
            let group = replica.group
            let term = replica.raft.term
            if let target = targets[group], let wanted = target.members,
                replica.raft.membersAreSettled
            {
                if replica.raft.configuration == wanted {
                    if let assignment = target.assignment {
                        settled.append(CompletedReassignment(group: group, assignment: assignment))
                    }
                } else if group == .metadata || state.confirmedTerm == term {
                    // The metadata log's target needs no confirmation: the log's leader is the
                    // controller, which sets that target.
                    changeMembers(of: replica)
                } else {
                    unconfirmed.append(UnconfirmedTarget(group: group, term: term))
                }
            }
            reportInSyncVoters(of: replica, state, into: &reports)
        }
        transferLeaderships(of: active)
        if !settled.isEmpty { reports.append(.reassignmentsCompleted(settled)) }
        if !unconfirmed.isEmpty { reports.append(.targetsUnconfirmed(unconfirmed)) }
        unconfirmed = []
        return active
    }

    /// Whether a replica needs further checks even if it gets no input.
    private func hasPendingWork(_ replica: Replica) -> Bool {
        let raft = replica.raft
        // A follower that lacks committed entries counts as lagging after some time.
        guard raft.role == .leader else { return raft.commit < raft.announcedCommit }
        guard let target = targets[replica.group] else { return false }
        return target.members != nil || target.leader.map { $0 != localServer } ?? false
            || isIneligibleToLead
    }

    private func reportInSyncVoters(
        of replica: Replica, _ state: ReplicaState, into reports: inout [ReplicaReport]
    ) {
        let raft = replica.raft
        let inSync = (raft.followers.filter { $0.isVoter && $0.isInSync }.map(\.id) + [raft.id])
            .map(\.server).sorted()
        guard state.inSync?.term != raft.term || state.inSync?.servers != inSync else { return }
        state.inSync = (raft.term, inSync)
        reports.append(.inSync(replica.group, term: raft.term, inSync))
    }

    // MARK: Members

    /// Proposes the next Raft membership change toward the members in the target, if it is safe
    /// now.
    private func changeMembers(of replica: Replica) {
        guard let wanted = targets[replica.group]?.members, replica.raft.membersAreSettled else {
            return
        }
        let current = replica.raft.configuration
        // Change no members until the leader's log is synced: new members rely on the entries that
        // the leader reports as durable.
        guard replica.syncing == .always, replica.isSynced,
            let next = MemberPlan.next(
                current: (current.voters, current.learners),
                wanted: (wanted.voters, wanted.learners), caughtUp: Set(current.learners))
        else { return }
        // Wake the Raft group: an idle group sends no heartbeats, so it would not notice that a
        // learner has caught up.
        node.perform(.wake, of: replica.group)
        guard next.voters == current.voters || canCommit(next.voters, replica) else { return }
        let leaving = current.members.filter { !(next.voters + next.learners).contains($0) }
        // The guard is asked last, because each question costs a check of the bucket.
        guard replica.raft.acceptsChange(voters: next.voters, learners: next.learners),
            lastCopyGuard.permitsRemoval(of: leaving, by: replica)
        else { return }
        node.perform(
            .changeMembers(voters: next.voters, learners: next.learners), of: replica.group)
    }

    /// Whether a majority of the given voters is in sync and not about to stop.
    ///
    /// Without such a majority, making them the Raft group's voters would stall the group. The
    /// stall is permanent if a voter needs a leader for its rebuild.
    private func canCommit(_ voters: [ReplicaID], _ leader: Replica) -> Bool {
        let inSync = (leader.raft.followers.filter(\.isInSync).map(\.id) + [leader.id])
            .filter { !permits.isHeld(by: $0, from: leader) }
        return 2 * voters.count(where: inSync.contains) > voters.count
    }

    // MARK: Syncing

    /// Sets the sync policy that a log uses while no other server has a replica of it.
    func setUnreplicatedSyncPolicy(_ syncing: SyncPolicy, of group: RaftGroupID) {
        states[group]?.unreplicatedSyncPolicy = syncing
    }

    /// A log's sync policy, which is `.always` while other servers have, or will get, replicas of
    /// the log.
    ///
    /// With a weaker policy, the other servers could hold records that this replica loses in a
    /// power cut.
    func syncPolicy(of replica: Replica) -> SyncPolicy {
        let isAlone =
            !replica.hasCopies && replica.raft.membersAreSettled
            && targets[replica.group]?.members == nil
        guard let state = states[replica.group], isAlone || state.relaxesReplication else {
            return .always
        }
        return state.unreplicatedSyncPolicy
    }

    private func updateSyncPolicy(of replica: Replica) {
        let syncing = syncPolicy(of: replica)
        if syncing != replica.syncing { node.setSyncing(syncing, of: replica) }
    }

    // MARK: Leaders

    /// Transfers leaderships to the preferred leaders, once no replicas are being moved in the
    /// cluster.
    ///
    /// A server in maintenance or with a full disk transfers all its leaderships, even while
    /// replicas are being moved. A replica that waits to be rebuilt also gives up its leadership
    /// without waiting for the moves.
    private func transferLeaderships(of replicas: [Replica]) {
        guard let policy else { return }
        let now = node.now.milliseconds
        var transfersLeft =
            (isIneligibleToLead ? Self.handoversMax : Self.transfersMax) / node.commons.shardCount
        for replica in replicas where transfersLeft > 0 && replica.isReady {
            guard let state = states[replica.group] else { continue }
            let mustHandOver = isIneligibleToLead || state.awaitsRebuild
            let pause =
                mustHandOver
                ? min(Self.handoverDelay, leadershipTransferDelay) : leadershipTransferDelay
            // On a slow disk a failed transfer holds appends back for longer; they get the whole pause.
            let grace = Int64(replica.raft.settings.graceTicks) * node.settings.tickMilliseconds
            let preferred = targets[replica.group]?.leader
            guard mustHandOver || (!policy.isMoving && preferred != localServer),
                state.lastTransfer.map({ now - $0 - grace >= pause }) ?? true
            else { continue }
            let raft = replica.raft
            let candidates = raft.followers.filter { follower in
                follower.isVoter && follower.isActive
                    && policy.eligible.contains(follower.id.server)
                    && (follower.closeTicks >= raft.settings.electionTicks
                        || follower.match == raft.lastIndex)
                    && (mustHandOver || follower.id.server == preferred && follower.isInSync)
            }
            guard let successor = candidates.max(by: { ($0.match, $0.id) < ($1.match, $1.id) })
            else {
                continue
            }
            state.lastTransfer = now
            transfersLeft -= 1
            node.perform(.transfer(to: successor.id), of: replica.group)
        }
    }

    /// Begins to transfer the leadership of a Raft group to the given server.
    func transfer(_ group: RaftGroupID, to server: UInt32) throws(Fault) {
        guard let replica = node.replica(of: group), replica.isReady else {
            throw Fault(.notLeader, "another server leads the Raft group")
        }
        let successor = replica.raft.followers.first { $0.isVoter && $0.id.server == server }
        guard let successor else { throw Fault(.overloaded, "server \(server) is not a voter yet") }
        node.perform(.transfer(to: successor.id), of: group)
    }

    /// Begins to transfer each of this shard's leaderships to a responding voter.
    ///
    /// Returns the Raft groups whose transfer has begun.
    func handOverLeaderships() -> [RaftGroupID] {
        node.sortedReplicas.filter { $0.raft.role == .leader }.compactMap { replica in
            let voters = replica.raft.configuration.voters
            let successor = replica.raft.followers
                .filter { $0.isActive && voters.contains($0.id) }
                .max { ($0.match, $0.id) < ($1.match, $1.id) }
            guard let successor else { return nil }
            node.perform(.transfer(to: successor.id), of: replica.group)
            return replica.group
        }
    }
}
