// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import CommitLog
internal import Disk
package import Faults
internal import RaftCore
internal import Records
package import Replication

/// Repairs the replicas of a host from the replicas on other servers.
///
/// ```
/// a read fails ──▶ check the segment ──damaged frames──▶ rewritten from any replica, in place
///                         │
///                   anything else
///                         ▼
/// a write, a sync or ──▶ stop ──▶ move the old files away ──▶ copy the log ──▶ remove old files
/// the opening fails                                           (without voting)
/// ```
///
/// A replica needs its leader's permission to stop for a rebuild. The leader gives that permission
/// only if the Raft group has a majority without the replica. So a repair never reduces
/// availability more than the damage already has.
package final class ReplicaRepairs {
    /// The repair state of a replica that is damaged or suspected of damage.
    private struct RepairState {
        /// The reason why the replica needs a rebuild; `nil` if it needs none.
        var rebuildReason: String?
        /// Whether the replica's log contradicts the leader's log.
        ///
        /// Such a log is not rebuilt, since it may have the only copy of some records.
        var conflictsWithLeader = false
        /// Whether the replica's log could not be opened.
        var isUnopened = false
        /// Whether the replica is copying its log from the other replicas.
        var isRebuilding = false
        /// The time at which damaged entries were found; `nil` once all are rewritten.
        var damagedSince: Int64?
        /// Whether the event ``RepairEvent/keepsFailing`` was already emitted.
        var isFailingReported = false
        /// The paths of the segment files that wait to be scanned for damage.
        var segmentsToCheck: [String] = []
        /// The time at which each segment file was last scanned for damage.
        var checkTimes: [String: Int64] = [:]
        /// Whether a segment file is being scanned for damage.
        var isChecking = false
    }

    /// The hourly limits on a replica's repairs.
    private struct Budgets {
        /// The limit on repairs that rewrite damaged entries in place.
        var rewrites = RepairBudget(perHour: 100)
        /// The limit on repairs that copy the whole log from the other replicas.
        var rebuilds = RepairBudget(perHour: 3)
    }

    /// Milliseconds before a segment with known damage is checked again.
    private static let recheckDelay: Int64 = 10_000
    /// Milliseconds for which a replica tries to fetch intact copies of damaged entries that are
    /// past their retention.
    ///
    /// The other replicas may have deleted these entries, so after this time the replica asks for a
    /// rebuild instead.
    private static let expiredEntriesTimeout: Int64 = 5000

    private let node: ReplicaNode
    private var states: [RaftGroupID: RepairState] = [:]
    private var budgets: [RaftGroupID: Budgets] = [:]
    /// The actions that the shard's thread has yet to fetch with ``takeWork()``.
    private var work: [RepairWork] = []
    /// Whether the replicas that need a rebuild must be reported to the control plane again.
    private var isReportDue = false

    init(_ node: ReplicaNode) { self.node = node }

    private var now: Int64 { node.now.milliseconds }
    private var hasPeers: Bool { node.settings.isClusterMember }

    /// Removes and returns the actions that the shard's thread must perform.
    package func takeWork() -> [RepairWork] {
        guard !work.isEmpty else { return [] }
        defer { work = [] }
        return work
    }

    // MARK: Replicas

    /// Starts repairs for a replica that was just added to the node, if it needs any.
    func add(_ replica: Replica) {
        guard hasPeers else { return }
        states[replica.group] = replica.isReplacement ? RepairState(isRebuilding: true) : nil
        guard !replica.hasConflict else { return }
        if replica.needsRebuild {
            guard replica.raft.configuration.voters != [replica.id] || replica.raft.isRebuilding
            else { return }
            scheduleRebuild(replica.group, because: lossDescription(of: replica))
            stop([replica.group])
        } else if replica.log.mayHaveOlderStores,
            replica.raft.configuration.voters.count(where: { $0 != replica.id }) >= 2
        {
            scheduleRebuild(
                replica.group, because: "\(replica.log.directory)/cleaned is lost or outdated")
        } else if replica.log.hasDamagedEntries {
            states[replica.group, default: RepairState()].damagedSince = now
        }
    }

    /// Schedules the rebuild of a replica whose log cannot be opened.
    package func recordOpenFailure(_ group: RaftGroupID, because fault: Fault) {
        // Do not rebuild a log that a newer release has written: its files are not damaged.
        guard hasPeers, fault.code != .unsupportedFormat else { return }
        states[group] = RepairState(isUnopened: true)
        scheduleRebuild(group, because: fault.message)
    }

    /// Forgets a replica that has left this server.
    package func forget(_ group: RaftGroupID) {
        states[group] = nil
        budgets[group] = nil
    }

    func handle(_ event: ReplicaEvent, of replica: Replica) {
        switch event {
        case .unreadable(let index):
            reportDamage(in: replica.group, segmentPath: replica.log.storePath(of: index))
        case .repaired: reportIfRepaired(replica)
        case .unrepairable(let index):
            scheduleRebuild(
                replica.group,
                because: "entry \(index) is damaged, and another replica's copy does not fit")
        case .observed(.lostEntries) where replica.raft.hasLostEntries:
            states[replica.group, default: RepairState()].isRebuilding = true
            // Do not mark the replica as incomplete if it has lost pinned entries, which were
            // synced but not known to be committed. The journal already reveals that loss, and
            // `debug repair` can replace these entries.
            if !replica.raft.lacksPinnedEntries { work.append(.markIncomplete(replica.group)) }
        case .roleChanged(let report) where report.leader != nil && replica.needsRebuild:
            // The replica had lost the entries that name the other voters. Now that it knows a
            // leader, it can be rebuilt from that leader.
            guard hasPeers, report.role == .follower else { return }
            scheduleRebuild(replica.group, because: lossDescription(of: replica))
        case .failed(.unusable(let path, let reason)) where replica.raft.lacksPinnedEntries:
            // Rebuild despite the conflict with the leader's log. The replica is known to have lost
            // synced entries, so an outdated copy of a segment file may have caused the conflict.
            scheduleRebuild(replica.group, because: "\(path) \(reason)")
        case .failed(.unusable(let path, let reason)):
            guard hasPeers, states[replica.group]?.rebuildReason == nil else { return }
            states[replica.group] = RepairState(
                rebuildReason: "\(path) \(reason)", conflictsWithLeader: true)
            work.append(.event(replica.group, .conflicts(reason: "\(path) \(reason)")))
        case .failed(let error):
            guard hasPeers, replica.log.failure?.isPassing != true else { return }
            scheduleRebuild(replica.group, because: error.description)
            isReportDue = true
        default: break
        }
    }

    private func lossDescription(of replica: Replica) -> String {
        replica.log.recovery.damages.first?.description ?? "entries are lost"
    }

    /// Schedules the rebuild of a replica.
    ///
    /// The rebuild starts once the leader of the Raft group permits it.
    func scheduleRebuild(_ group: RaftGroupID, because reason: String) {
        guard states[group]?.rebuildReason == nil else { return }
        states[group, default: RepairState()].rebuildReason = reason
        isReportDue = true
        guard node.replica(of: group).map(\.hasCopies) ?? true else { return }
        work.append(.event(group, .rebuildNeeded(reason: reason)))
    }

    // MARK: Checks

    /// Schedules a scan of a segment file for damage, because a read of the file has failed.
    ///
    /// If `path` is `nil`, all segment files of the log are scanned.
    package func reportDamage(in group: RaftGroupID, segmentPath path: String?) {
        guard let replica = node.replica(of: group), replica.hasCopies,
            states[group]?.rebuildReason == nil
        else { return }
        var repair = states[group] ?? RepairState()
        for path in path.map({ [$0] }) ?? replica.log.storePaths {
            let isKnown =
                replica.log.hasDamagedEntries
                && repair.checkTimes[path].map { now - $0 < Self.recheckDelay } == true
            if !isKnown, !repair.segmentsToCheck.contains(path) {
                repair.segmentsToCheck.append(path)
            }
        }
        states[group] = repair
        beginCheck(of: replica)
    }

    /// Starts to scan the replica's next suspect segment file for damage, unless a scan is running.
    private func beginCheck(of replica: Replica) {
        let group = replica.group
        while states[group]?.isChecking == false, let path = states[group]?.segmentsToCheck.first {
            guard let segment = replica.log.check(ofStore: path) else {
                states[group]?.segmentsToCheck.removeFirst()
                continue
            }
            states[group]?.isChecking = true
            work.append(.check(DamageCheck(group: group, path: path, segment: segment)))
        }
    }

    /// Handles the result of scanning a segment for damage.
    package func end(_ check: DamageCheck, _ result: SegmentCheck.Result) {
        let group = check.group
        guard let replica = node.replica(of: group), states[group]?.isChecking == true else {
            return
        }
        states[group]?.isChecking = false
        switch node.apply(result, to: replica) {
        // The next tick scans the segment again.
        case .inconclusive: return
        case .sound: break
        case .beyondRepair(let error): scheduleRebuild(group, because: error.description)
        case .damaged:
            work.append(.event(group, .damageFound(path: check.path)))
            if states[group]?.damagedSince == nil { states[group]?.damagedSince = now }
            budgets[group, default: Budgets()].rewrites.countRepair(at: now)
            if budgets[group]?.rewrites.isExhausted(at: now) == true {
                scheduleRebuild(group, because: "its files are damaged repeatedly")
            }
            reportIfRepaired(replica)
        }
        states[group]?.checkTimes[check.path] = now
        states[group]?.segmentsToCheck.removeAll { $0 == check.path }
        beginCheck(of: replica)
    }

    /// Emits ``RepairEvent/repaired`` once the replica's log has no damaged entries left.
    private func reportIfRepaired(_ replica: Replica) {
        guard !replica.log.hasDamagedEntries, states[replica.group]?.damagedSince != nil else {
            return
        }
        states[replica.group]?.damagedSince = nil
        work.append(.event(replica.group, .repaired))
    }

    // MARK: Rebuilds

    /// Stops the damaged replicas whose leaders have permitted them to stop for a rebuild.
    ///
    /// A permission is ignored if the replica has since seen a later term.
    func stop(by permits: [StopPermit]) {
        let valid = permits.filter { permit in
            node.replica(of: permit.group).map { $0.raft.term <= permit.term } ?? false
        }
        stop(valid.map(\.group))
    }

    /// Stops the damaged replicas that lead these Raft groups, if they still cannot commit.
    func stopStalled(_ groups: [RaftGroupID]) {
        stop(groups.filter { report(of: $0)?.stalledVoters.isEmpty == false })
    }

    /// Stops the replicas that need a rebuild, so that they no longer take part in Raft.
    ///
    /// If such a replica leads, it first chooses its successor.
    private func stop(_ groups: [RaftGroupID]) {
        for group in groups where states[group]?.rebuildReason != nil {
            guard let replica = node.replica(of: group) else { continue }
            node.fail(
                replica, FileError(.read, replica.log.directory, code: 0, reason: .inputOutput))
        }
    }

    /// Starts the rebuilds of stopped replicas.
    func rebuild(_ groups: [RaftGroupID]) {
        for group in groups where report(of: group)?.isStopped == true {
            let replica = node.replica(of: group)
            // Skip a replica whose log is being synced to disk; the control plane repeats the
            // rebuild command.
            guard replica?.isSyncing != true else { continue }
            budgets[group, default: Budgets()].rebuilds.countRepair(at: now)
            states[group] = RepairState(isRebuilding: true)
            work.append(.event(group, .rebuildBegan))
            work.append(.rebuild(group, formerMembers: replica?.raft.configuration.members ?? []))
        }
    }

    /// Whether the replica has reached its hourly limit of rebuilds.
    private func keepsFailing(_ group: RaftGroupID) -> Bool {
        budgets[group]?.rebuilds.isExhausted(at: now) ?? false
    }

    /// Describes a replica that needs a rebuild, for the control plane; `nil` if no rebuild may
    /// start.
    ///
    /// After too many recent rebuilds, a replica is reported only if it leads and cannot commit.
    private func report(of group: RaftGroupID) -> DamagedReplica? {
        guard let repair = states[group], repair.rebuildReason != nil, !repair.conflictsWithLeader,
            node.journalFailure == nil
        else { return nil }
        let replica = node.replica(of: group)
        let stalled = replica.map(stalledVoters) ?? []
        guard replica != nil || repair.isUnopened, !keepsFailing(group) || !stalled.isEmpty
        else { return nil }
        return DamagedReplica(
            group: group, isStopped: replica?.raft.hasFailed ?? true, stalledVoters: stalled)
    }

    /// The Raft group's sets of voters if the replica leads but cannot commit; otherwise empty.
    private func stalledVoters(of replica: Replica) -> [[UInt32]] {
        guard replica.raft.role == .leader else { return [] }
        let sets = replica.quorums
        let inSync = replica.raft.followers.filter(\.isInSync).map(\.id) + [replica.id]
        let canCommit = sets.allSatisfy { 2 * $0.count(where: inSync.contains) > $0.count }
        return canCommit ? [] : sets.map { $0.map(\.server) }
    }

    // MARK: Ticks

    /// Advances the repair of each damaged or suspect replica; called once a second.
    func tick() {
        for group in states.keys.sorted() {
            if let replica = node.replica(of: group) { tick(replica) }
            guard states[group]?.rebuildReason != nil else { continue }
            isReportDue = true
            let isFailing = keepsFailing(group)
            if isFailing, states[group]?.isFailingReported == false {
                work.append(.event(group, .keepsFailing))
            }
            states[group]?.isFailingReported = isFailing
        }
    }

    private func tick(_ replica: Replica) {
        let group = replica.group
        // Retention may have deleted the damaged entries.
        reportIfRepaired(replica)
        beginCheck(of: replica)
        if let since = states[group]?.damagedSince, now - since >= Self.expiredEntriesTimeout,
            replica.log.hasDamageBeforeStart
        {
            scheduleRebuild(group, because: "damaged entries have expired on the other replicas")
        }
        guard let repair = states[group], repair.rebuildReason == nil, !replica.raft.hasLostEntries
        else {
            return
        }
        // Keep the `.damaged` folder while the journal still has the old log's start offset.
        // Without the folder, recovery would apply that offset to the rebuilt log.
        guard !repair.isRebuilding || !replica.hasOutdatedStart else { return }
        if repair.isRebuilding {
            states[group]?.isRebuilding = false
            work += [.removeDamagedLog(group), .event(group, .rebuilt)]
        }
        if repair.damagedSince == nil, repair.segmentsToCheck.isEmpty { states[group] = nil }
    }

    /// The Raft groups whose replicas need a rebuild, ascending.
    var groupsAwaitingRebuild: [RaftGroupID] {
        states.filter { $0.value.rebuildReason != nil }.keys.sorted()
    }

    /// Returns the replicas that need a rebuild, for the control plane; empty unless a report is
    /// due.
    func takeReplicasToRebuild() -> [DamagedReplica] {
        guard isReportDue else { return [] }
        isReportDue = false
        return states.keys.sorted().compactMap(report)
    }

    /// The replicas that are known to be damaged, with the state of their repair.
    package var failures: [ServerReport.Failure] {
        states.sorted { $0.key < $1.key }.compactMap { group, repair in
            let reason: String
            if let rebuildReason = repair.rebuildReason, repair.conflictsWithLeader {
                reason = "\(rebuildReason); \(ServerReport.Failure.isKept)"
            } else if let rebuildReason = repair.rebuildReason {
                reason =
                    keepsFailing(group)
                    ? "\(rebuildReason); \(ServerReport.Failure.keepsFailing)" : rebuildReason
            } else if repair.isRebuilding {
                reason = "the replica is being rebuilt from the other replicas"
            } else if repair.damagedSince != nil {
                reason = "damaged records are being fetched from the other replicas"
            } else {
                return nil
            }
            return ServerReport.Failure(
                topic: group.topic, partition: group.partition, reason: reason)
        }
    }
}
