// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import Faults
internal import HostCore
internal import Replication

/// Runs sweeps, which delete unreferenced objects from the bucket.
///
/// A sweep chooses what to delete while no restore point is being made, and then deletes log by
/// log. A deposed controller may continue deleting, since an unreferenced object never becomes
/// referenced again.
final class Sweeper {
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
        case inherited(by: [StoreID])
        /// The logs that have objects in the folder, and the sweep after it has read the retained
        /// restore points.
        case logs([LogID], Sweep)
    }

    private let context: ControlContext
    private let proposals: Proposals
    private let monitor: BucketMonitor
    private(set) var phase = Phase.idle
    /// Whether the last sweep deleted no log objects because other clusters need them; if so, it is
    /// retried after the next restore point.
    private(set) var isHeldByHeirs = false
    /// The archive state of each log when its unreferenced objects were last deleted, so that an
    /// idle log causes no request to the bucket.
    private var cleaned: [LogID: ArchiveState] = [:]
    /// The clusters whose bucket folders the last sweep covered; a change resets `cleaned`.
    private var cleanedClusters: [StoreID] = []
    /// The logs for which the last sweep found objects in the bucket, but no topic.
    ///
    /// Their objects are not deleted until the next sweep. If a running copy of this cluster
    /// uploaded them, that copy will have revealed itself by writing a restore point by then.
    private var orphans: Set<LogID> = []
    /// For each log that has recently lost objects, the number of the last restore point that may
    /// still refer to the lost objects.
    private var pointNumberOfLoss: [LogID: UInt64] = [:]

    init(_ context: ControlContext, _ proposals: Proposals, _ monitor: BucketMonitor) {
        self.context = context
        self.proposals = proposals
        self.monitor = monitor
    }

    /// Begins deleting unreferenced objects after a restore point was made, unless the previous
    /// sweep is still running.
    ///
    /// - Parameter decided: Called once the controller may begin the next restore point.
    func begin(decided: @escaping () -> Void) {
        guard phase == .idle else { return decided() }
        let remote = context.state.remote
        guard !remote.isHolding else {
            end(.success(()))
            return decided()
        }
        phase = .deciding
        let sweep = Sweep(of: context.clusterID, remote)
        context.inBucket { bucket throws(BucketError) in try Self.list(for: sweep, in: bucket) }
            .then { [self] listing, next throws(Fault) in
                try confirm(listing, madeIn: remote, then: next)
            }
            .run { [self] result in
                if case .success(.logs(let logs, let sweep)) = result {
                    delete(logs, by: sweep)
                    decided()
                } else {
                    decided()
                    end(result.map { _ in })
                }
            }
    }

    /// Checks that every log with recorded lost objects is protected from deletions.
    func checkInvariants() {
        for loss in context.state.remote.losses {
            precondition(
                pointNumberOfLoss[loss.log] != nil,
                "the sweeper has missed the loss in \(loss.log.text)")
        }
    }

    /// Deletes the expired restore points, then lists the logs in the bucket; blocks on the bucket.
    private static func list(for sweep: Sweep, in bucket: any Bucket) throws(BucketError) -> Listing
    {
        var sweep = sweep
        let heirs = try sweep.expirePoints(in: bucket)
        guard heirs.isEmpty else { return .inherited(by: heirs) }
        try sweep.readPoints(in: bucket)
        return .logs(try sweep.logs(in: bucket), sweep)
    }

    /// Passes the bucket listing to `completion` if the sweep may go on.
    ///
    /// Fails if the objects are needed by a cluster that the operator has not released. Also fails
    /// if a restore point, a restore or a dispute over the folder has begun since `remote` was
    /// read.
    private func confirm(
        _ listing: Listing, madeIn remote: RemoteState,
        then completion: @escaping Completion<Listing>
    ) throws(Fault) {
        if case .inherited(let heirs) = listing {
            isHeldByHeirs = true
            try requireReleased(heirs, in: remote)
            return completion(.success(listing))
        }
        isHeldByHeirs = false
        // Catch up with the metadata log, so that every topic in the listing is known: a topic that
        // is created later has no objects in the listing.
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
    private func requireReleased(_ heirs: [StoreID], in remote: RemoteState) throws(Fault) {
        guard !heirs.contains(context.clusterID) else {
            throw Fault(
                .storageFailed,
                "nothing is deleted in the bucket since a copy of this cluster has used it; "
                    + "stop the copy, then run cordwood remote adopt")
        }
        let unreleased = heirs.filter { remote.ownership.release(of: $0) == nil }
        guard !unreleased.isEmpty else { return }
        throw Fault(
            .storageFailed,
            "nothing is deleted in the bucket while other clusters use its objects: "
                + unreleased.map(\.text).joined(separator: ", ")
                + "; run cordwood remote release for each that is gone")
    }

    private func delete(_ logs: [LogID], by sweep: Sweep) {
        phase = .deleting
        var topics = sweep.topics.union(context.state.topics.map(\.id))
        if !context.settings.layout.hasPeers { topics.insert(RaftGroupID.consumerGroups.topic) }
        cleaned =
            sweep.clusters == cleanedClusters
            ? cleaned.filter { topics.contains($0.key.topic) } : [:]
        cleanedClusters = sweep.clusters
        let due = logs.filter {
            topics.contains($0.topic)
                ? sweep.bounds[$0]?.lowest != cleaned[$0] : orphans.contains($0)
        }
        orphans = Set(logs.filter { !topics.contains($0.topic) })
        var deletedCount = 0
        var loss: Fault?
        Steps { [self] next in
            forEach(due, then: next) { [self] log, done in
                deleteGarbage(of: log, isOrphan: !topics.contains(log.topic), by: sweep) { result in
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
            end(loss.map { .failure($0) } ?? result)
        }
    }

    /// Deletes the unreferenced objects of a log, or all its objects if its topic no longer exists,
    /// and passes the number of deleted objects to `completion`.
    private func deleteGarbage(
        of log: LogID, isOrphan: Bool, by sweep: Sweep, then completion: @escaping Completion<Int>
    ) {
        guard sweep.mayContinue(in: context.state.remote) else {
            return completion(.failure(.disputed))
        }
        guard isOrphan || !isHeld(log, from: sweep) else { return completion(.success(0)) }
        context.inBucket { bucket throws(BucketError) -> Int? in
            isOrphan ? try sweep.remove(log, in: bucket) : try sweep.clean(log, in: bucket)
        }
        .map { [self] count in
            guard let count else { return 0 }
            cleaned[log] = sweep.bounds[log]?.lowest
            return count
        }
        .run(then: completion)
    }

    /// Whether a log's objects must not be deleted, because the retained restore points may not yet
    /// refer to the replacements of its lost objects.
    private func isHeld(_ log: LogID, from sweep: Sweep) -> Bool {
        pointNumberOfLoss[log].map { sweep.newestNumber <= $0 } ?? false
    }

    /// Tracks which logs have lost objects; every server calls this after each change of the
    /// cluster state.
    func follow() {
        let remote = context.state.remote
        for loss in remote.losses { pointNumberOfLoss[loss.log] = remote.lastNumber + 1 }
        if phase == .idle {
            pointNumberOfLoss = pointNumberOfLoss.filter {
                $0.value >= remote.points.last?.name.number ?? 0
            }
        }
    }

    private func end(_ result: Result<Void, Fault>) {
        phase = .idle
        monitor.recordOutcome(result, of: .sweep)
    }
}
