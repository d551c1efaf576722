// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import Completions
internal import Faults
internal import HostCore
internal import Replication

/// Runs the controller's sweeps: decides between two rounds, and then deletes one log after the other.
///
/// A deposed controller may go on deleting, since garbage stays garbage.
final class Sweeper {
    private typealias Findings = (sweep: Sweep, logs: [LogID], heirs: [StoreID])

    private let context: ControlContext
    private let proposals: Proposals
    private let watch: BucketWatch
    private var isRunning = false
    /// Whether the last sweep has found heirs, so that the next round looks again.
    private(set) var isHeldByHeirs = false
    /// The state by which each log was last cleaned, so that an idle one causes no request.
    private var cleaned: [LogID: ArchiveState] = [:]
    private var cleanedClusters: [StoreID] = []
    /// The folders that the last sweep has found without a topic.
    ///
    /// Only the next one removes them. Had a copy of this cluster made one, it would have a point by then.
    private var orphans: Set<LogID> = []
    /// The number of the point whose round may have been under way when a log last had a recorded loss.
    private var lastLosses: [LogID: UInt64] = [:]

    init(_ context: ControlContext, _ proposals: Proposals, _ watch: BucketWatch) {
        (self.context, self.proposals, self.watch) = (context, proposals, watch)
    }

    /// Begins a sweep after a round, unless the last one is still deleting.
    ///
    /// - Parameter decided: Called once the next round may begin.
    func begin(decided: @escaping () -> Void) {
        guard !isRunning else { return decided() }
        let remote = context.state.remote
        guard !remote.isHolding else {
            end(.success(()))
            return decided()
        }
        isRunning = true
        let failed: Completion<Void> = { [self] result in
            decided()
            end(result)
        }
        let listed = step(of: failed) { [self] (found: Findings) throws(Fault) in
            isHeldByHeirs = !found.heirs.isEmpty
            guard !found.heirs.contains(context.clusterID) else {
                throw Fault(
                    .storageFailed,
                    "nothing is deleted in the bucket since a copy of this cluster has used it; "
                        + "stop the copy, then run cordwood remote adopt")
            }
            guard !isHeldByHeirs else {
                let heirs = found.heirs.filter { remote.ownership.release(of: $0) == nil }
                guard !heirs.isEmpty else { return failed(.success(())) }
                throw Fault(
                    .storageFailed,
                    "nothing is deleted in the bucket while other clusters use its objects: "
                        + heirs.map(\.text).joined(separator: ", ")
                        + "; run cordwood remote release for each that is gone")
            }
            // A topic that is created after this state has no folder in the listing.
            proposals.catchUp(
                then: step(of: failed) { [self] () throws(Fault) in
                    let present = context.state.remote
                    guard present.lastNumber == remote.lastNumber, !present.isDisputed,
                        present.attemptCount == remote.attemptCount
                    else { throw Proposals.noController }
                    delete(found.logs, by: found.sweep)
                    decided()
                })
        }
        let sweep = Sweep(of: context.clusterID, remote)
        context.run({ bucket throws(Fault) in try Self.prepare(sweep, in: bucket) }, then: listed)
    }

    private static func prepare(_ sweep: Sweep, in bucket: any Bucket) throws(Fault)
        -> Findings
    {
        var sweep = sweep
        return try onBucket { () throws(BucketError) in
            let heirs = try sweep.expirePoints(in: bucket)
            guard heirs.isEmpty else { return (sweep, [], heirs) }
            try sweep.readPoints(in: bucket)
            return (sweep, try sweep.logs(in: bucket), [])
        }
    }

    private func delete(_ logs: [LogID], by sweep: Sweep) {
        var topics = sweep.topics.union(context.state.topics.map(\.id))
        if !context.settings.layout.hasPeers { topics.insert(GroupID.consumerGroups.topic) }
        cleaned =
            sweep.clusters == cleanedClusters
            ? cleaned.filter { topics.contains($0.key.topic) } : [:]
        cleanedClusters = sweep.clusters
        let due = logs.filter {
            topics.contains($0.topic)
                ? sweep.bounds[$0]?.lowest != cleaned[$0] : orphans.contains($0)
        }
        orphans = Set(logs.filter { !topics.contains($0.topic) })
        var (count, loss) = (0, Fault?.none)
        let finish: Completion<Void> = { [self] result in
            if count > 0 {
                context.log(.notice, "deleted objects in the bucket", ["count": "\(count)"])
            }
            end(loss.map { .failure($0) } ?? result)
        }
        forEach(due[...], then: finish) { [self] log, done in
            guard sweep.mayContinue(in: context.state.remote) else {
                return done(.failure(.disputed))
            }
            let isGone = !topics.contains(log.topic)
            guard isGone || !isHeld(log, from: sweep) else { return done(.success(())) }
            context.inBucket { bucket throws(BucketError) -> Int? in
                isGone ? try sweep.remove(log, in: bucket) : try sweep.clean(log, in: bucket)
            } then: { [self] result in
                if case .failure(let fault) = result, fault.code == .dataLoss {
                    // The other logs do not depend on this one's manifest.
                    loss = fault
                    return done(.success(()))
                }
                done(
                    result.map { deleted in
                        count += deleted ?? 0
                        if deleted != nil { cleaned[log] = sweep.bounds[log]?.lowest }
                    })
            }
        }
    }

    /// Whether a log has lost objects, or had so lately that the points may not name their substitutes.
    private func isHeld(_ log: LogID, from sweep: Sweep) -> Bool {
        lastLosses[log].map { sweep.newestNumber <= $0 } ?? false
    }

    /// Notes the recorded losses; every server does so after each change of the state.
    func follow() {
        let remote = context.state.remote
        for loss in remote.losses { lastLosses[loss.log] = remote.lastNumber + 1 }
        if !isRunning {
            lastLosses = lastLosses.filter { $0.value >= remote.points.last?.name.number ?? 0 }
        }
    }

    private func end(_ result: Result<Void, Fault>) {
        isRunning = false
        watch.note(result, of: .sweep)
    }
}
