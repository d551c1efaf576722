// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
package import Completions
package import Faults
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// Handles an operator's requests to restore this cluster from a restore point, or to abort the
/// restore.
package final class RestoreChanges {
    /// Milliseconds to wait for the servers to report whether they have records.
    private static let responseTimeout: Int64 = 5000

    private let context: ControlContext
    private let proposals: Proposals
    private let monitor: BucketMonitor
    /// Tells which features the cluster's feature level allows.
    private let gate: FeatureGate

    init(
        _ context: ControlContext, _ proposals: Proposals, _ monitor: BucketMonitor,
        _ gate: FeatureGate
    ) {
        self.context = context
        self.proposals = proposals
        self.monitor = monitor
        self.gate = gate
    }

    /// Previews a restore from a restore point, and begins the restore if the request is confirmed.
    ///
    /// The cluster state shows the progress in ``ClusterCore/RemoteState/restoration``.
    package func restore(
        _ request: RestoreRequest, then completion: @escaping Completion<RestorePlan>
    )
        throws(Fault)
    {
        try context.settings.layout.requireCluster()
        try monitor.requireVerified()
        guard request.cluster != context.clusterID else {
            throw Fault(
                .invalidArgument,
                "\(request.cluster.text) is this cluster; only a new one can restore it")
        }
        if request.skipsMissing {
            try gate.require(
                ClusterState.lastCopyLevel, for: "skipping missing objects", else: .invalidArgument)
        }
        Steps(proposals.catchUp)
            .then { [self] _, next throws(Fault) in try checkClusterIsEmpty(then: next) }
            .then { [self] _, next in buildPreview(request, then: next) }
            .then { [self] planned, next in
                guard request.isConfirmed else { return next(.success(planned.plan)) }
                proposals.submit { [self] state throws(Fault) in
                    try startEvents(planned.source, request, in: state)
                } then: { result in
                    next(result.map { _ in planned.plan })
                }
            }
            .run(then: completion)
    }

    /// Aborts the running restore, and tells `completion` whether a restore was running.
    package func abortRestore(then completion: @escaping Completion<Bool>) throws(Fault) {
        try gate.require(
            ClusterState.lastCopyLevel, for: "aborting a restore", else: .invalidArgument)
        Steps(proposals.catchUp)
            .then { [self] _, next in commitAbort(then: next) }
            .then { [self] wasRestoring, next in
                removeDependentMarkers { next($0.map { wasRestoring }) }
            }
            .run(then: completion)
    }

    /// Commits the abort of the running restore, if any, and tells `completion` whether a restore
    /// was running.
    private func commitAbort(then completion: @escaping Completion<Bool>) {
        let remote = context.state.remote
        let isRestoring = remote.restoration != nil
        proposals.submit { _ in
            isRestoring ? [ClusterEvent(.abort(attempt: remote.attemptCount))] : []
        } then: { result in
            completion(result.map { _ in isRestoring })
        }
    }

    /// After an aborted restore, tells other clusters that this cluster no longer needs their
    /// objects.
    ///
    /// A restore writes a marker object into each bucket folder that it reads from. While the
    /// marker exists, the cluster that owns the folder deletes no objects. This method removes the
    /// markers from all folders whose objects this cluster does not need.
    private func removeDependentMarkers(then completion: @escaping Completion<Void>) {
        guard monitor.isVerified else { return completion(.success(())) }
        let dependent = context.clusterID
        let needed = context.state.remote.ancestors + [dependent]
        context.withBucket { bucket throws(BucketError) in
            for cluster in try ClusterFolder.clusters(in: bucket)
            where !needed.contains(cluster) {
                let folder = ClusterFolder(of: cluster, in: bucket)
                if try folder.dependentClusters().contains(dependent) {
                    try folder.removeMarker(ofDependent: dependent)
                }
            }
        }
        .run(then: completion)
    }

    /// Reads the restore point, and builds the preview of the restore.
    ///
    /// One request checks only a limited number of logs for lost objects; the restore checks each
    /// log again when it builds that log. A confirmed request also protects the restore point's
    /// objects from deletion.
    private func buildPreview(
        _ request: RestoreRequest,
        then completion: @escaping Completion<(source: RestoreSource, plan: RestorePlan)>
    ) {
        let state = context.state
        let now = context.now.wall
        let dependent = context.clusterID
        let level = gate.level
        let pending = state.remote.restoration.flatMap {
            $0.source == request.cluster ? $0.point : nil
        }
        context.inBackground { bucket throws(Fault) in
            let source = try Self.readRestorePoint(
                request.point ?? pending?.number, of: request.cluster, in: bucket)
            for topic in source.point.state.topics {
                try ClusterState.Topic.check(
                    partitionCount: topic.partitionCount, featureLevel: level)
            }
            var plan = RestorePlan(source, replacing: state)
            try convertingBucketError { () throws(BucketError) in
                try plan.findLostRecords(source, from: request.checkStart, in: bucket, now: now)
            }
            guard request.isConfirmed else { return (source, plan) }
            if !request.skipsMissing { try plan.requireNoLoss() }
            try convertingBucketError { () throws(BucketError) in
                try Self.protectObjects(source, for: dependent, in: bucket)
            }
            return (source, plan)
        }
        .run(then: completion)
    }

    /// Fails if any user topic has ever had a record.
    private func checkClusterIsEmpty(then completion: @escaping Completion<Void>) throws(Fault) {
        try context.state.checkIsRestorable()
        let servers = context.state.servers.map(\.number)
        let state = context.state
        context.gather(
            ListReplicasCall(lost: [], fencesLostServers: false), from: servers,
            atMost: Self.responseTimeout
        ) { responses in
            let used = responses.values.flatMap(\.replicas).filter { $0.end > .zero }
                .compactMap { state.topic(id: $0.group.topic)?.name }.filter {
                    !TopicName.isInternal($0)
                }
            if let name = used.min() {
                let message = "only a new cluster can be restored, and topic \(name) has records"
                return completion(.failure(Fault(.invalidArgument, message)))
            }
            let silent = servers.first { responses[$0] == nil }
            let hasUserTopics = state.topics.contains { !TopicName.isInternal($0.name) }
            guard let silent, hasUserTopics else { return completion(.success(())) }
            completion(
                .failure(
                    Fault(.unreachable, "server \(silent) does not answer, and may have records")))
        }
    }

    /// Reads a cluster's restore point with the given number, or its newest if `number` is `nil`.
    private static func readRestorePoint(
        _ number: UInt64?, of cluster: StoreID, in bucket: any Bucket
    )
        throws(Fault) -> RestoreSource
    {
        let folder = ClusterFolder(of: cluster, in: bucket)
        let names = try convertingBucketError { () throws(BucketError) in try folder.points() }
        guard let name = names.last(where: { $0.number == number ?? $0.number }) else {
            throw Fault(
                .invalidArgument,
                "the bucket has no restore point \(number.map { "\($0) " } ?? "")of cluster \(cluster.text)",
                hint: "cordwood remote points lists them.")
        }
        return try convertingBucketError { () throws(BucketError) in
            RestoreSource(try RestorePoint(name, of: cluster, in: bucket))
        }
    }

    /// Protects a restore point's objects from deletion, so that the cluster `dependent` can be
    /// restored from them.
    ///
    /// This method writes a marker into every bucket folder with such objects, and then checks that
    /// the restore point still exists. Garbage collection (a sweep) works in the opposite order: it
    /// deletes expired restore points, and then looks for markers. So every sweep either sees the
    /// markers or keeps the restore point's objects.
    private static func protectObjects(
        _ source: RestoreSource, for dependent: StoreID, in bucket: any Bucket
    )
        throws(BucketError)
    {
        for cluster in source.clusters.reversed() {
            try ClusterFolder(of: cluster, in: bucket).addMarker(ofDependent: dependent)
        }
        _ = try RestorePoint.header(source.point.name, of: source.point.cluster, in: bucket)
    }

    /// Returns the events that begin a restore, with its partitions spread over the connected
    /// servers.
    ///
    /// Returns no events if the same restore is already running and can continue.
    private func startEvents(
        _ source: RestoreSource, _ request: RestoreRequest, in state: ClusterState
    )
        throws(Fault)
        -> [ClusterEvent]
    {
        let servers = context.view.loads.filter { $0.mode == .open && !$0.isSilent }.map(\.number)
        guard let groups = state.topic(id: GroupsTopic.id), !servers.isEmpty else {
            throw Fault(.unreachable, "the new cluster is not ready yet")
        }
        if let pending = state.remote.restoration, pending.source == source.point.cluster,
            pending.point == source.point.name, pending.obstacle == nil,
            pending.skipsMissing || !request.skipsMissing,
            pending.seeds.allSatisfy({ servers.contains($0.server) })
        {
            return []
        }
        let attempt = state.remote.attemptCount + 1
        let earlier = Dictionary(
            (state.remote.restoration?.seeds ?? []).map { ($0.log, $0.assignment) },
            uniquingKeysWith: max)
        var seeds: [Restoration.Seed] = []
        for topic in [groups] + source.point.state.topics.filter({ !TopicName.isInternal($0.name) })
        {
            for (number, placement) in topic.placements.enumerated() {
                let log = LogID(topic: topic.id, partition: UInt32(number))
                let known = max(
                    Term(topic.initialTerm), context.view.leader(of: log.group)?.term ?? .zero)
                // Aborting an earlier restore attempt raises the partition's assignment number to
                // the attempt's number. The new number must therefore exceed both.
                let last = max(placement.assignment, earlier[log] ?? 0)
                seeds.append(
                    source.seed(
                        of: log, on: servers[seeds.count % servers.count],
                        after: topic.id == groups.id ? last : nil, known: known,
                        attempt: attempt))
            }
        }
        var restoration = Restoration(
            source: source.point.cluster, point: source.point.name, importsState: true, seeds: seeds
        )
        restoration.skipsMissing = request.skipsMissing
        let abortsEarlierAttempt =
            state.remote.restoration != nil && gate.level >= ClusterState.lastCopyLevel
        return (abortsEarlierAttempt ? [ClusterEvent(.abort(attempt: attempt - 1))] : [])
            + [ClusterEvent(.begin(attempt: attempt, restoration))]
    }
}
