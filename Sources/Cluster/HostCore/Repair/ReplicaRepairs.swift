// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import CommitLog
internal import Disk
package import Faults
internal import RaftCore
internal import Records
package import Replication

/// Heals the replicas of a host from those on other servers.
///
/// ```
/// a read fails ──▶ check the segment ──damaged frames──▶ rewritten from any replica, in place
///                         │
///                   anything else
///                         ▼
/// a write, a sync or ──▶ stop ──▶ set the files aside ──▶ copy the log, without a vote ──▶ remove them
/// the opening fails
/// ```
///
/// The group's leader allows the stop and the copy once the group has a majority without the replica. So a
/// repair never takes more from a group than the damage has.
package final class ReplicaRepairs {
    /// A replica that is not known to be sound.
    private struct Case {
        /// The reason why the replica has to be copied anew.
        var flaw: String?
        /// Whether its log contradicts the leader's, so that it may be the only one with some records.
        var isContradicted = false
        var isUnopened = false
        var isRebuilding = false
        /// When entries were found to be damaged that are not rewritten yet.
        var damagedSince: Int64?
        var isFailingReported = false
        /// The stores to check, and when each store's last check began.
        var suspects: [String] = []
        var checkTimes: [String: Int64] = [:]
        var isChecking = false
    }

    private struct Budgets {
        var rewrites = RepairBudget(perHour: 100)
        var rebuilds = RepairBudget(perHour: 3)
    }

    /// Milliseconds before a segment with known damage is checked again.
    private static let recheckPause: Int64 = 10_000
    /// Milliseconds for which entries are requested that the other replicas may have removed.
    private static let expiredPatience: Int64 = 5000

    private let node: ReplicaNode
    private var cases: [GroupID: Case] = [:]
    private var budgets: [GroupID: Budgets] = [:]
    private var work: [RepairWork] = []
    /// Whether a replica has become unsound since the last report.
    private var hasNews = false

    init(_ node: ReplicaNode) { self.node = node }

    private var now: Int64 { node.now.milliseconds }
    private var hasPeers: Bool { node.settings.cluster != 0 }

    /// Removes and returns the owner's work.
    package func takeWork() -> [RepairWork] {
        guard !work.isEmpty else { return [] }
        defer { work = [] }
        return work
    }

    // MARK: Replicas

    /// Takes a replica that was just added to the node.
    func add(_ replica: Replica) {
        guard hasPeers else { return }
        cases[replica.group] = replica.isReplacement ? Case(isRebuilding: true) : nil
        if replica.needsRebuild {
            guard replica.raft.configuration.voters != [replica.id] || replica.raft.isRebuilding
            else { return }
            condemn(replica.group, because: lossDescription(of: replica))
            stop([replica.group])
        } else if replica.log.mayHaveOlderStores,
            replica.raft.configuration.voters.count(where: { $0 != replica.id }) >= 2
        {
            condemn(replica.group, because: "\(replica.log.directory)/cleaned is lost or outdated")
        } else if replica.log.hasDamagedEntries {
            cases[replica.group, default: Case()].damagedSince = now
        }
    }

    /// Notes a replica whose log cannot be opened.
    package func noteUnopened(_ group: GroupID, because fault: Fault) {
        // The files of a newer release are not damaged.
        guard hasPeers, fault.code != .unsupportedFormat else { return }
        cases[group] = Case(isUnopened: true)
        condemn(group, because: fault.message)
    }

    /// Forgets a replica that has left this server.
    package func forget(_ group: GroupID) { (cases[group], budgets[group]) = (nil, nil) }

    func note(_ event: ReplicaEvent, of replica: Replica) {
        switch event {
        case .unreadable(let index):
            suspect(replica.group, store: replica.log.storePath(of: index))
        case .repaired: endRewrite(of: replica)
        case .unrepairable(let index):
            condemn(
                replica.group,
                because: "entry \(index) is damaged, and another replica's copy does not fit")
        case .observed(.lostEntries) where replica.raft.hasLostEntries:
            cases[replica.group, default: Case()].isRebuilding = true
            // The journal is the mark of lost pinned entries, and `debug repair` can make up for them.
            if !replica.raft.lacksPinnedEntries { work.append(.mark(replica.group)) }
        case .roleChanged(let report) where report.leader != nil && replica.needsRebuild:
            // The lost entries have named the other voters.
            guard hasPeers, report.role == .follower else { return }
            condemn(replica.group, because: lossDescription(of: replica))
        case .failed(.unusable(let path, let reason)) where replica.raft.lacksPinnedEntries:
            // Its store is known to be damaged, and may be an older copy with replaced entries.
            condemn(replica.group, because: "\(path) \(reason)")
        case .failed(.unusable(let path, let reason)):
            guard hasPeers, cases[replica.group]?.flaw == nil else { return }
            cases[replica.group] = Case(flaw: "\(path) \(reason)", isContradicted: true)
        case .failed(let error):
            guard hasPeers, replica.log.failure?.isPassing != true else { return }
            condemn(replica.group, because: error.description)
            hasNews = true
        default: break
        }
    }

    private func lossDescription(of replica: Replica) -> String {
        replica.log.recovery.damages.first?.description ?? "entries are lost"
    }

    /// Has a replica copied anew, once its group allows that.
    func condemn(_ group: GroupID, because reason: String) {
        guard cases[group]?.flaw == nil else { return }
        cases[group, default: Case()].flaw = reason
        hasNews = true
        guard node.replica(of: group).map(\.hasCopies) ?? true else { return }
        work.append(.event(group, .rebuildNeeded(reason: reason)))
    }

    // MARK: Checks

    /// Has a store checked in which a read has failed; all stores of the log if `path` is `nil`.
    package func suspect(_ group: GroupID, store path: String?) {
        guard let replica = node.replica(of: group), replica.hasCopies, cases[group]?.flaw == nil
        else { return }
        var found = cases[group] ?? Case()
        for path in path.map({ [$0] }) ?? replica.log.storePaths {
            let isKnown =
                replica.log.hasDamagedEntries
                && found.checkTimes[path].map { now - $0 < Self.recheckPause } == true
            if !isKnown, !found.suspects.contains(path) { found.suspects.append(path) }
        }
        cases[group] = found
        beginCheck(of: replica)
    }

    private func beginCheck(of replica: Replica) {
        let group = replica.group
        while cases[group]?.isChecking == false, let path = cases[group]?.suspects.first {
            guard let segment = replica.log.check(ofStore: path) else {
                cases[group]?.suspects.removeFirst()
                continue
            }
            cases[group]?.isChecking = true
            work.append(.check(DamageCheck(group: group, path: path, segment: segment)))
        }
    }

    /// Takes the result of a check.
    package func end(_ check: DamageCheck, _ result: SegmentCheck.Result) {
        let group = check.group
        guard let replica = node.replica(of: group), cases[group]?.isChecking == true else {
            return
        }
        cases[group]?.isChecking = false
        switch node.apply(result, to: replica) {
        // The next look repeats it.
        case .inconclusive: return
        case .sound: break
        case .beyondRepair(let error): condemn(group, because: error.description)
        case .damaged:
            work.append(.event(group, .damageFound(path: check.path)))
            if cases[group]?.damagedSince == nil { cases[group]?.damagedSince = now }
            budgets[group, default: Budgets()].rewrites.spend(at: now)
            if budgets[group]?.rewrites.isSpent(at: now) == true {
                condemn(group, because: "its files are damaged repeatedly")
            }
            endRewrite(of: replica)
        }
        cases[group]?.checkTimes[check.path] = now
        cases[group]?.suspects.removeAll { $0 == check.path }
        beginCheck(of: replica)
    }

    private func endRewrite(of replica: Replica) {
        guard !replica.log.hasDamagedEntries, cases[replica.group]?.damagedSince != nil else {
            return
        }
        cases[replica.group]?.damagedSince = nil
        work.append(.event(replica.group, .repaired))
    }

    // MARK: Rebuilds

    /// Stops the replicas whose permits are still valid.
    func stop(by permits: [StopPermit]) {
        let valid = permits.filter { permit in
            node.replica(of: permit.group).map { $0.raft.term <= permit.term } ?? false
        }
        stop(valid.map(\.group))
    }

    /// Stops the leaders that still cannot commit.
    func stopStalled(_ groups: [GroupID]) {
        stop(groups.filter { state(of: $0)?.stalledVoters.isEmpty == false })
    }

    /// Takes unsound replicas out of their groups; a leader among them names its successor.
    private func stop(_ groups: [GroupID]) {
        for group in groups where cases[group]?.flaw != nil {
            guard let replica = node.replica(of: group) else { continue }
            node.fail(
                replica, FileError(.read, replica.log.directory, code: 0, reason: .inputOutput))
        }
    }

    /// Has stopped replicas copied anew.
    func rebuild(_ groups: [GroupID]) {
        for group in groups where state(of: group)?.isStopped == true {
            let replica = node.replica(of: group)
            // The control plane repeats the command.
            guard replica?.isSyncing != true else { continue }
            budgets[group, default: Budgets()].rebuilds.spend(at: now)
            cases[group] = Case(isRebuilding: true)
            work.append(.event(group, .rebuildBegan))
            work.append(.rebuild(group, formerMembers: replica?.raft.configuration.members ?? []))
        }
    }

    private func keepsFailing(_ group: GroupID) -> Bool {
        budgets[group]?.rebuilds.isSpent(at: now) ?? false
    }

    /// A replica that has to be copied anew, if it may be or if it stalls its group.
    private func state(of group: GroupID) -> UnsoundReplica? {
        guard let found = cases[group], found.flaw != nil, !found.isContradicted,
            node.journalFailure == nil
        else { return nil }
        let replica = node.replica(of: group)
        let stalled = replica.map(stalledVoters) ?? []
        guard replica != nil || found.isUnopened, !keepsFailing(group) || !stalled.isEmpty
        else { return nil }
        return UnsoundReplica(
            group: group, isStopped: replica?.raft.hasFailed ?? true, stalledVoters: stalled)
    }

    private func stalledVoters(of replica: Replica) -> [[UInt32]] {
        guard replica.raft.role == .leader else { return [] }
        let sets = replica.quorums
        let inSync = replica.raft.followers.filter(\.isInSync).map(\.id) + [replica.id]
        let canCommit = sets.allSatisfy { 2 * $0.count(where: inSync.contains) > $0.count }
        return canCommit ? [] : sets.map { $0.map(\.server) }
    }

    // MARK: Looks

    /// Takes the next step with each replica that is not known to be sound.
    func tend() {
        for group in cases.keys.sorted() {
            if let replica = node.replica(of: group) { tend(replica) }
            guard cases[group]?.flaw != nil else { continue }
            hasNews = true
            let isFailing = keepsFailing(group)
            if isFailing, cases[group]?.isFailingReported == false {
                work.append(.event(group, .keepsFailing))
            }
            cases[group]?.isFailingReported = isFailing
        }
    }

    private func tend(_ replica: Replica) {
        let group = replica.group
        // Retention may have removed the damage.
        endRewrite(of: replica)
        beginCheck(of: replica)
        if let since = cases[group]?.damagedSince, now - since >= Self.expiredPatience,
            replica.log.hasDamageBeforeStart
        {
            condemn(group, because: "damaged entries have expired on the other replicas")
        }
        guard let found = cases[group], found.flaw == nil, !replica.raft.hasLostEntries else {
            return
        }
        // Without the mark of the rebuild, the journal's start of the earlier copy would count.
        guard !found.isRebuilding || !replica.hasOutdatedStart else { return }
        if found.isRebuilding {
            cases[group]?.isRebuilding = false
            work += [.removeAside(group), .event(group, .rebuilt)]
        }
        if found.damagedSince == nil, found.suspects.isEmpty { cases[group] = nil }
    }

    /// The replicas that have to be copied anew.
    var condemned: [GroupID] { cases.filter { $0.value.flaw != nil }.keys.sorted() }

    /// The replicas to report to the control plane, if that is due.
    func takeUnsound() -> [UnsoundReplica] {
        guard hasNews else { return [] }
        hasNews = false
        return cases.keys.sorted().compactMap(state)
    }

    /// The replicas that are known to be unsound, with the state of their repair.
    package var failures: [ServerReport.Failure] {
        cases.sorted { $0.key < $1.key }.compactMap { group, found in
            let reason: String
            if let flaw = found.flaw, found.isContradicted {
                reason = "\(flaw); \(ServerReport.Failure.isKept)"
            } else if let flaw = found.flaw {
                reason =
                    keepsFailing(group) ? "\(flaw); \(ServerReport.Failure.keepsFailing)" : flaw
            } else if found.isRebuilding {
                reason = "the replica is being rebuilt from the other replicas"
            } else if found.damagedSince != nil {
                reason = "damaged records are being fetched from the other replicas"
            } else {
                return nil
            }
            return ServerReport.Failure(
                topic: group.topic, partition: group.partition, reason: reason)
        }
    }
}
