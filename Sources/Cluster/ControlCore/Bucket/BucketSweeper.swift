// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import Faults
internal import HostCore
internal import Replication

/// Collects the bucket's garbage: each run, called a sweep, deletes unreferenced objects.
///
/// A sweep first chooses what to delete; no restore point is made during that time. The sweep then
/// deletes objects, one log at a time. A deposed controller may continue deleting, since an
/// unreferenced object never becomes referenced again.
final class BucketSweeper {
    enum Phase {
        case idle
        /// The sweep is listing the bucket and choosing what to delete; no restore point may be
        /// made meanwhile.
        case deciding
        case deleting
    }

    /// The result of listing the cluster's folder in the bucket.
    private enum Listing {
        /// These clusters use objects in the folder, so nothing may be deleted.
        case usedByOthers([StoreID])
        /// These logs have objects in the folder. The `BucketSweep` has read the retained restore
        /// points, so it is ready to delete.
        case logs([LogID], BucketSweep)
    }

    private let context: ControlContext
    private let proposals: Proposals
    private let monitor: BucketMonitor
    private(set) var phase = Phase.idle
    /// Whether the last sweep was blocked because other clusters need this cluster's objects.
    ///
    /// A blocked sweep is retried after the next restore point.
    private(set) var isBlockedByOtherClusters = false
    /// For each log, its oldest archive state in the retained restore points, as of the log's last
    /// sweep.
    ///
    /// A log is skipped while that state is unchanged, so an idle log causes no bucket requests.
    private var lastSweptStates: [LogID: ArchiveState] = [:]
    /// The clusters whose bucket folders the last sweep covered; a change resets `lastSweptStates`.
    private var lastSweptClusters: [StoreID] = []
    /// The logs that had objects in the bucket during the last sweep, but belonged to no known
    /// topic.
    ///
    /// Their objects are not deleted until the next sweep, because a running clone of this cluster
    /// may have uploaded them. Such a clone writes a restore point in the meantime. This cluster
    /// then notices the clone, and stops all deletions.
    private var orphans: Set<LogID> = []
    /// The orphans that two scheduled sweeps have found, until their objects are deleted.
    private var expiredOrphans: Set<LogID> = []
    /// For each log that has recently lost objects, the number of the last restore point that may
    /// still refer to the lost objects.
    private var lastPointWithLoss: [LogID: UInt64] = [:]

    init(_ context: ControlContext, _ proposals: Proposals, _ monitor: BucketMonitor) {
        self.context = context
        self.proposals = proposals
        self.monitor = monitor
    }

    /// Begins a sweep, unless the previous sweep is still running.
    ///
    /// - Parameters:
    ///   - isScheduled: False for a retry, which neither notes nor expires ``orphans``: that would
    ///     shorten the time for which they are kept.
    ///   - decided: Called once the sweep has chosen what to delete, or has been skipped or has
    ///     failed. The controller may then begin the next restore point.
    func beginSweep(isScheduled: Bool, decided: @escaping () -> Void) {
        guard phase == .idle else { return decided() }
        let remote = context.state.remote
        guard !remote.isHolding else {
            endSweep(.success(()))
            return decided()
        }
        phase = .deciding
        let sweep = BucketSweep(of: context.clusterID, remote)
        context.withBucket { bucket throws(BucketError) in
            try Self.expirePointsAndListLogs(for: sweep, in: bucket)
        }
        .then { [self] listing, next throws(Fault) in
            try checkMayDelete(listing, stateAtStart: remote, then: next)
        }
        .run { [self] result in
            if case .success(.logs(let logs, let sweep)) = result {
                sweepLogs(logs, isScheduled: isScheduled, by: sweep)
                decided()
            } else {
                decided()
                endSweep(result.map { _ in })
            }
        }
    }

    /// Asserts that deletions are suspended for every log that has lost objects.
    func checkInvariants() {
        for loss in context.state.remote.losses {
            precondition(
                lastPointWithLoss[loss.log] != nil,
                "the sweeper has missed the loss in \(loss.log.text)")
        }
    }

    /// Deletes the expired restore points, then lists the logs in the bucket; blocks on the bucket.
    private static func expirePointsAndListLogs(for sweep: BucketSweep, in bucket: any Bucket)
        throws(BucketError) -> Listing
    {
        var sweep = sweep
        let dependents = try sweep.expirePoints(in: bucket)
        guard dependents.isEmpty else { return .usedByOthers(dependents) }
        try sweep.readPoints(in: bucket)
        return .logs(try sweep.logs(in: bucket), sweep)
    }

    /// Checks that the sweep may go on, and passes the bucket listing to `completion`.
    ///
    /// If other clusters need this cluster's objects, the sweep deletes nothing. The check still
    /// succeeds if the operator has declared all those clusters gone.
    ///
    /// The check fails if:
    ///
    /// - the objects are needed by a copy of this cluster, or by a cluster that the operator has
    ///   not declared gone;
    /// - this server cannot catch up with the metadata log;
    /// - another cluster now uses or claims this cluster's folder; or
    /// - a new restore point or a restore has begun during the sweep.
    private func checkMayDelete(
        _ listing: Listing, stateAtStart remote: RemoteState,
        then completion: @escaping Completion<Listing>
    ) throws(Fault) {
        if case .usedByOthers(let dependents) = listing {
            isBlockedByOtherClusters = true
            try requireReleased(dependents, in: remote)
            return completion(.success(listing))
        }
        isBlockedByOtherClusters = false
        // Catch up with the metadata log, so that no new topic in the listing is mistaken for a
        // deleted one. A topic that is created after the catch-up cannot have objects in the
        // listing.
        Steps(proposals.catchUp)
            .map { [context] _ throws(Fault) in
                let present = context.state.remote
                guard present.lastNumber == remote.lastNumber, !present.isDisputed,
                    present.attemptCount == remote.attemptCount
                else { throw Proposals.noController }
                return listing
            }
            .run(then: completion)
    }

    /// Throws an error for the operator unless `cordwood remote release` was already run for each
    /// cluster that needs this cluster's objects.
    private func requireReleased(_ dependents: [StoreID], in remote: RemoteState) throws(Fault) {
        guard !dependents.contains(context.clusterID) else {
            throw Fault(
                .storageFailed,
                "nothing is deleted in the bucket since a copy of this cluster has used it; "
                    + "stop the copy, then run cordwood remote adopt")
        }
        let unreleased = dependents.filter { remote.ownership.release(of: $0) == nil }
        guard !unreleased.isEmpty else { return }
        throw Fault(
            .storageFailed,
            "nothing is deleted in the bucket while other clusters use its objects: "
                + unreleased.map(\.text).joined(separator: ", ")
                + "; run cordwood remote release for each that is gone")
    }

    /// Deletes the unreferenced objects of the logs that may have any, and then ends the sweep.
    private func sweepLogs(_ logs: [LogID], isScheduled: Bool, by sweep: BucketSweep) {
        phase = .deleting
        var topics = sweep.topics.union(context.state.topics.map(\.id))
        if !context.settings.layout.hasPeers { topics.insert(RaftGroupID.consumerGroups.topic) }
        lastSweptStates =
            sweep.clusters == lastSweptClusters
            ? lastSweptStates.filter { topics.contains($0.key.topic) } : [:]
        lastSweptClusters = sweep.clusters
        if isScheduled {
            expiredOrphans = orphans
            orphans = Set(logs.filter { !topics.contains($0.topic) })
        }
        let due = logs.filter {
            topics.contains($0.topic)
                ? sweep.retainedStates[$0]?.oldest != lastSweptStates[$0]
                : expiredOrphans.contains($0)
        }
        expiredOrphans.formIntersection(due)
        var deletedCount = 0
        var loss: Fault?
        Steps { [self] next in
            forEach(due, then: next) { [self] log, done in
                deleteUnreferencedObjects(of: log, isOrphan: !topics.contains(log.topic), by: sweep)
                { result in
                    guard let fault = result.failure, fault.code == .dataLoss else {
                        return done(result.map { deletedCount += $0 })
                    }
                    // A lost manifest affects only its own log, so the sweep continues.
                    loss = fault
                    done(.success(()))
                }
            }
        }
        .run { [self] result in
            if deletedCount > 0 {
                context.log(.notice, "deleted objects in the bucket", ["count": "\(deletedCount)"])
            }
            endSweep(loss.map { .failure($0) } ?? result)
        }
    }

    /// Deletes the unreferenced objects of a log, and passes their count to `completion`.
    ///
    /// - Parameter isOrphan: Whether the log's topic no longer exists, so that all its objects are
    ///   deleted.
    private func deleteUnreferencedObjects(
        of log: LogID, isOrphan: Bool, by sweep: BucketSweep,
        then completion: @escaping Completion<Int>
    ) {
        guard sweep.mayContinue(in: context.state.remote) else {
            return completion(.failure(.disputed))
        }
        guard isOrphan || !isSuspendedAfterLoss(log, during: sweep) else {
            return completion(.success(0))
        }
        context.withBucket { bucket throws(BucketError) -> Int? in
            isOrphan
                ? try sweep.deleteAllObjects(of: log, in: bucket)
                : try sweep.deleteUnreferencedObjects(of: log, in: bucket)
        }
        .map { [self] count in
            guard let count else { return 0 }
            expiredOrphans.remove(log)
            lastSweptStates[log] = sweep.retainedStates[log]?.oldest
            return count
        }
        .run(then: completion)
    }

    /// Whether deletions are suspended for a log because it has recently lost objects.
    ///
    /// Deletions resume once a restore point refers to the objects that replace the lost ones.
    private func isSuspendedAfterLoss(_ log: LogID, during sweep: BucketSweep) -> Bool {
        lastPointWithLoss[log].map { !sweep.knowsPoint(after: $0) } ?? false
    }

    /// Tracks which logs have lost objects; every server calls this after each change of the
    /// cluster state.
    func trackLostObjects() {
        let remote = context.state.remote
        for loss in remote.losses { lastPointWithLoss[loss.log] = remote.lastNumber + 1 }
        if phase == .idle {
            lastPointWithLoss = lastPointWithLoss.filter {
                $0.value >= remote.points.last?.name.number ?? 0
            }
        }
    }

    /// Ends the sweep, and reports its result to the bucket monitor.
    private func endSweep(_ result: Result<Void, Fault>) {
        phase = .idle
        monitor.recordOutcome(result, of: .sweep)
    }
}
