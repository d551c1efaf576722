// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import Bytes
internal import ClusterCore
internal import Completions
internal import Faults
internal import HostCore
internal import Replication

/// Carries out the restoration of the committed state: each server builds its seeds, and the controller
/// then puts them all in place with one event.
///
/// A server that restarts goes on where the state says, and keeps the folders that it has built. A
/// missing or damaged object halts the restore on all servers, until an operator repeats or aborts it.
final class Restorer {
    /// Milliseconds for which seeds are built before the progress is recorded.
    private static let reportInterval: Int64 = 1000
    /// Milliseconds after a failure before the next attempt.
    private static let pause: Int64 = 3000

    private let context: ControlContext
    private let proposals: Proposals
    private let metadata: MetadataLog
    private let watch: BucketWatch
    private let reconciler: ReplicaReconciler
    private let gate: FeatureGate
    /// The time of the next step; `.max` while one runs.
    private var nextStep = Int64.min
    private var source: RestoreSource?

    init(
        _ context: ControlContext, _ proposals: Proposals, _ metadata: MetadataLog,
        _ watch: BucketWatch, _ reconciler: ReplicaReconciler, _ gate: FeatureGate
    ) {
        (self.reconciler, self.gate) = (reconciler, gate)
        (self.context, self.proposals, self.metadata, self.watch) = (
            context, proposals, metadata, watch
        )
    }

    /// Takes the next step of a restoration, if this server has one.
    func keepUp() {
        let attempt = context.state.remote.attemptCount
        guard let restoration = context.state.remote.restoration, restoration.obstacle == nil else {
            source = nil
            return watch.note(nil, of: .restore)
        }
        let own = restoration.seeds.indices.filter {
            restoration.seeds[$0].server == context.own && !restoration.seeds[$0].isBuilt
        }
        let finishes = metadata.isControlling && restoration.builtCount == restoration.seeds.count
        guard context.now.milliseconds >= nextStep, watch.isVerified, !own.isEmpty || finishes
        else {
            return
        }
        nextStep = .max
        let finish: Completion<Void> = { [self] in end(attempt, $0) }
        let loaded = step(of: finish) { [self] (source: RestoreSource) in
            self.source = source
            guard finishes else {
                let deadline = context.now.milliseconds + Self.reportInterval
                return build(
                    own[...], of: restoration, attempt, from: source, until: deadline, then: finish)
            }
            let state = restoration.importsState ? source.importedState(context) : nil
            proposals.submit(
                { _ in [ClusterEvent(.finish(attempt: attempt, imported: state))] },
                then: finishing(finish))
        }
        if let source, source.point.cluster == restoration.source,
            source.point.name == restoration.point
        {
            return loaded(.success(source))
        }
        let (name, cluster) = (restoration.point, restoration.source)
        context.inBucket(
            { bucket throws(BucketError) in
                RestoreSource(try RestorePoint(name, of: cluster, in: bucket))
            },
            then: loaded)
    }

    /// Goes on after a step: at once, after a pause, or not at all if another attempt would fail too.
    private func end(_ attempt: UInt32, _ result: Result<Void, Fault>) {
        guard case .failure(let fault) = result else {
            watch.note(nil, of: .restore)
            nextStep = .min
            return keepUp()
        }
        nextStep = context.now.milliseconds + Self.pause
        guard [.dataLoss, .unsupportedFormat].contains(fault.code),
            gate.level >= ClusterState.lastCopyLevel
        else { return watch.note(result, of: .restore) }
        context.log(.error, "the restore halts", ["reason": fault.message])
        let halt = ClusterEvent(.halt(attempt: attempt, reason: String(fault.message.prefix(1000))))
        // After a failure the next attempt proposes it again.
        proposals.submit({ _ in [halt] }, then: { _ in })
    }

    /// Builds some of the seeds at these places, and records that.
    private func build(
        _ places: ArraySlice<Int>, of restoration: Restoration, _ attempt: UInt32,
        from source: RestoreSource, until deadline: Int64, after built: [UInt32] = [],
        then completion: @escaping Completion<Void>
    ) {
        guard let place = places.first, built.isEmpty || context.now.milliseconds < deadline else {
            return proposals.submit(
                { _ in [ClusterEvent(.built(attempt: attempt, seeds: built))] },
                then: finishing(completion))
        }
        let builder = SeedBuilder(
            seed: restoration.seeds[place], source: source, filtersGroups: restoration.importsState,
            skipsMissing: restoration.skipsMissing, cluster: context.clusterID,
            identity: context.settings.identity, directory: context.directory,
            now: context.now.wall,
            random: context.random.next())
        let next = step(of: completion) { [self] (_: Void) in
            reconciler.noteBuilt(builder.folder)
            build(
                places.dropFirst(), of: restoration, attempt, from: source, until: deadline,
                after: built + [UInt32(place)], then: completion)
        }
        context.run({ bucket throws(Fault) in try builder.run(bucket) }, then: next)
    }
}
