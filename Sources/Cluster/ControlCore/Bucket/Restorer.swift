// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import Bytes
internal import ClusterCore
internal import Completions
internal import Faults
internal import HostCore
internal import Replication

/// Runs the restore that the committed cluster state describes.
///
/// Each restored partition is assigned to one server, which builds the partition's initial log (its
/// seed). The controller then commits one event that turns all these logs into replicas.
///
/// A restarted server resumes from the committed progress, and keeps the replica directories that
/// it has built. A missing or damaged object halts the restore on all servers, until an operator
/// repeats or aborts the restore.
final class Restorer {
    private enum Phase {
        case ready
        /// A step is running.
        case working
        /// A step has failed, and is retried at this time of the monotonic clock.
        case backingOff(until: Int64)
    }

    /// Milliseconds for which a server builds restored logs before it commits its progress.
    private static let progressInterval: Int64 = 1000
    /// Milliseconds after a failure before the next attempt.
    private static let retryDelay: Int64 = 3000

    private let context: ControlContext
    private let proposals: Proposals
    private let metadata: MetadataLog
    private let monitor: BucketMonitor
    private let reconciler: ReplicaReconciler
    /// Tells which features the cluster's feature level allows.
    private let gate: FeatureGate
    private var phase = Phase.ready
    /// The restore point of the running restore, once it has been read from the bucket.
    private var source: RestoreSource?

    init(
        _ context: ControlContext, _ proposals: Proposals, _ metadata: MetadataLog,
        _ monitor: BucketMonitor, _ reconciler: ReplicaReconciler, _ gate: FeatureGate
    ) {
        self.reconciler = reconciler
        self.gate = gate
        self.context = context
        self.proposals = proposals
        self.metadata = metadata
        self.monitor = monitor
    }

    /// Starts the next step of a restore, if this server has work to do.
    func tick() {
        let attempt = context.state.remote.attemptCount
        guard let restoration = context.state.remote.restoration, restoration.obstacle == nil else {
            source = nil
            return monitor.recordOutcome(nil, of: .restore)
        }
        let localSeeds = restoration.seeds.indices.filter {
            restoration.seeds[$0].server == context.localServer && !restoration.seeds[$0].isBuilt
        }
        let shouldCommitCompletion =
            metadata.isActiveController && restoration.builtCount == restoration.seeds.count
        guard isReady, monitor.isVerified, !localSeeds.isEmpty || shouldCommitCompletion else {
            return
        }
        phase = .working
        Steps { [self] next in loadSource(of: restoration, then: next) }
            .then { [self] source, next in
                if shouldCommitCompletion {
                    commitCompletion(restoration, attempt, from: source, then: next)
                } else {
                    let deadline = context.now.milliseconds + Self.progressInterval
                    buildLogs(
                        localSeeds[...], of: restoration, attempt, from: source, until: deadline,
                        then: next)
                }
            }
            .run { [self] result in handleStepResult(attempt, result) }
    }

    /// Checks that a restore builds each log on one server only.
    func checkInvariants() {
        guard let seeds = context.state.remote.restoration?.seeds else { return }
        let logCount = Set(seeds.map(\.log)).count
        precondition(
            logCount == seeds.count, "a restore has \(seeds.count) seeds for \(logCount) logs")
    }

    /// Whether the next step may start: no step is running, and any retry delay has passed.
    private var isReady: Bool {
        switch phase {
        case .ready: true
        case .working: false
        case .backingOff(let retryTime): context.now.milliseconds >= retryTime
        }
    }

    /// Passes the restore point to `completion`; reads it from the bucket only the first time.
    private func loadSource(
        of restoration: Restoration, then completion: @escaping Completion<RestoreSource>
    ) {
        let name = restoration.point
        let cluster = restoration.source
        if let source, source.point.cluster == cluster, source.point.name == name {
            return completion(.success(source))
        }
        context.withBucket { bucket throws(BucketError) in
            RestoreSource(try RestorePoint(name, of: cluster, in: bucket))
        }
        .map { [self] loaded in
            source = loaded
            return loaded
        }
        .run(then: completion)
    }

    /// As the controller, commits the event that turns all restored logs into replicas.
    private func commitCompletion(
        _ restoration: Restoration, _ attempt: UInt32, from source: RestoreSource,
        then completion: @escaping Completion<Void>
    ) {
        let state = restoration.importsState ? source.importedState(context) : nil
        proposals.propose(then: completion) { _ in
            [ClusterEvent(.finish(attempt: attempt, imported: state))]
        }
    }

    /// Handles the result of one step of the restore.
    ///
    /// A success starts the next step. A transient failure is retried after a delay, and a
    /// permanent failure halts the restore.
    private func handleStepResult(_ attempt: UInt32, _ result: Result<Void, Fault>) {
        guard case .failure(let fault) = result else {
            monitor.recordOutcome(nil, of: .restore)
            phase = .ready
            return tick()
        }
        phase = .backingOff(until: context.now.milliseconds + Self.retryDelay)
        guard [.dataLoss, .unsupportedFormat].contains(fault.code),
            gate.level >= ClusterState.lastCopyLevel
        else { return monitor.recordOutcome(result, of: .restore) }
        context.log(.error, "the restore halts", ["reason": fault.message])
        let halt = ClusterEvent(.halt(attempt: attempt, reason: String(fault.message.prefix(1000))))
        // If this proposal fails, the next attempt repeats it.
        proposals.submit({ _ in [halt] }, then: { _ in })
    }

    /// Builds restored logs until the deadline, then commits which logs are built.
    ///
    /// - Parameter indexes: The positions in `restoration.seeds` of the logs to build.
    private func buildLogs(
        _ indexes: ArraySlice<Int>, of restoration: Restoration, _ attempt: UInt32,
        from source: RestoreSource, until deadline: Int64, after built: [UInt32] = [],
        then completion: @escaping Completion<Void>
    ) {
        guard let index = indexes.first, built.isEmpty || context.now.milliseconds < deadline else {
            return proposals.propose(then: completion) { _ in
                [ClusterEvent(.built(attempt: attempt, seeds: built))]
            }
        }
        let builder = RestoredLogBuilder(
            seed: restoration.seeds[index], source: source, filtersGroups: restoration.importsState,
            skipsMissing: restoration.skipsMissing, cluster: context.clusterID,
            identity: context.settings.identity, directory: context.directory,
            now: context.now.wall,
            random: context.random.next())
        context.inBackground { bucket throws(Fault) in try builder.build(from: bucket) }
            .then { [self] _, next in
                reconciler.trackRestoredFolder(builder.folder)
                buildLogs(
                    indexes.dropFirst(), of: restoration, attempt, from: source, until: deadline,
                    after: built + [UInt32(index)], then: next)
            }
            .run(then: completion)
    }
}
