// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
package import ClusterCore
package import Faults
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication

/// An operator's requests about the bucket: listing and restoring points, adopting and releasing.
package final class RemoteChanges {
    /// Milliseconds for which the servers are asked whether they have records.
    private static let surveyTime: Int64 = 5000

    private let context: ControlContext
    private let proposals: Proposals
    private let watch: BucketWatch

    init(_ context: ControlContext, _ proposals: Proposals, _ watch: BucketWatch) {
        (self.context, self.proposals, self.watch) = (context, proposals, watch)
    }

    /// Lists the points of one cluster in the bucket, or of all.
    ///
    /// - Parameter limit: The most points of each cluster to read.
    package func points(
        of cluster: StoreID?, limit: Int, then completion: @escaping Completion<[PointListing]>
    ) {
        context.inBucket(
            { bucket throws(BucketError) in
                var listings: [PointListing] = []
                let clusters =
                    if let cluster { [cluster] } else { try ClusterFolder.clusters(in: bucket) }
                for cluster in clusters {
                    let folder = ClusterFolder(of: cluster, in: bucket)
                    let names = try folder.points()
                    var listing = PointListing(
                        cluster: cluster, count: names.count, points: [], heirs: try folder.heirs())
                    for name in names.suffix(max(0, limit)).reversed() {
                        do throws(BucketError) {
                            listing.points.append(
                                try RestorePoint.header(name, of: cluster, in: bucket))
                        } catch  where error.isLoss {
                            // It has just expired, or cannot be restored.
                        }
                    }
                    listings.append(listing)
                }
                return listings
            }, then: completion)
    }

    // MARK: Adopting and releasing

    /// Declares this cluster the only one that uses its folder and those of its ancestors.
    ///
    /// The points of a copy are deleted at once, and those of the ancestors by the next sweep.
    package func adopt(then completion: @escaping Completion<Void>) throws(Fault) {
        try watch.requireVerified()
        let cluster = context.clusterID
        let cleared = step(of: completion) { [self] (number: UInt64) in
            proposals.submit(
                { _ in [ClusterEvent(.adopt(lastNumber: number))] }, then: finishing(completion))
        }
        let current = step(of: completion) { [context] (_: Void) in
            let remote = context.state.remote
            context.inBucket(
                { bucket throws(BucketError) in
                    let folder = ClusterFolder(of: cluster, in: bucket)
                    let points = remote.isDisputed ? try folder.points() : []
                    try folder.delete(points.filter(remote.isForeign))
                    // A copy that has written no point leaves its marker without a dispute here.
                    try folder.remove(heir: cluster)
                    return points.last?.number ?? 0
                }, then: cleared)
        }
        proposals.catchUp(then: current)
    }

    /// Declares that a cluster no longer needs the objects of this one, or of its ancestors.
    package func release(_ heir: StoreID, then completion: @escaping Completion<Void>) throws(Fault)
    {
        try watch.requireVerified()
        let clusters = context.state.remote.ancestors + [context.clusterID]
        context.run(
            { bucket throws(Fault) in
                let count = try onBucket { () throws(BucketError) in
                    var count = 0
                    for folder in clusters.map({ ClusterFolder(of: $0, in: bucket) })
                    where try folder.heirs().contains(heir) {
                        try folder.remove(heir: heir)
                        count += 1
                    }
                    return count
                }
                guard count == 0 else { return }
                throw Fault(
                    .invalidArgument, "cluster \(heir.text) does not use the objects of this one",
                    hint: "cordwood remote points lists the heirs.")
            }, then: completion)
    }

    // MARK: Restoring

    /// Says what a point brings back, and begins to restore it if that is confirmed.
    ///
    /// The state's ``ClusterCore/RemoteState/restoration`` shows the progress.
    ///
    /// - Parameter number: The point; `nil` for the newest.
    package func restore(
        _ cluster: StoreID, point number: UInt64?, isConfirmed: Bool,
        then completion: @escaping Completion<RestorePlan>
    ) throws(Fault) {
        try context.settings.layout.requireCluster()
        try watch.requireVerified()
        guard cluster != context.clusterID else {
            throw Fault(
                .invalidArgument, "\(cluster.text) is this cluster; only a new one can restore it")
        }
        let heir = isConfirmed ? context.clusterID : nil
        let read = step(of: completion) { [self] (source: RestoreSource) in
            let plan = RestorePlan(source, replacing: context.state)
            guard isConfirmed else { return completion(.success(plan)) }
            proposals.submit({ state throws(Fault) in try self.begin(source, in: state) }) {
                completion($0.map { _ in plan })
            }
        }
        let checked = step(of: completion) { [context] (_: Void) in
            let pending = context.state.remote.restoration.flatMap {
                $0.source == cluster ? $0.point : nil
            }
            let number = number ?? pending?.number
            context.run(
                { bucket throws(Fault) in try Self.read(number, of: cluster, as: heir, in: bucket)
                }, then: read)
        }
        proposals.catchUp(
            then: step(of: completion) { [self] () throws(Fault) in try checkIsNew(then: checked) })
    }

    /// Continues if no topic of a user has had a record.
    private func checkIsNew(then completion: @escaping Completion<Void>) throws(Fault) {
        try context.state.checkIsRestorable()
        let (servers, state) = (context.state.servers.map(\.number), context.state)
        context.gather(
            RemainsCall(lost: [], isFinal: false), from: servers, atMost: Self.surveyTime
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
            let isNeeded = state.topics.contains { !TopicName.isInternal($0.name) }
            guard let silent, isNeeded else { return completion(.success(())) }
            completion(
                .failure(
                    Fault(.unreachable, "server \(silent) does not answer, and may have records")))
        }
    }

    /// Reads a point, after marking its objects as used by an heir.
    private static func read(
        _ number: UInt64?, of cluster: StoreID, as heir: StoreID?, in bucket: any Bucket
    ) throws(Fault) -> RestoreSource {
        let folder = ClusterFolder(of: cluster, in: bucket)
        let names = try onBucket { () throws(BucketError) in try folder.points() }
        guard let name = names.last(where: { $0.number == number ?? $0.number }) else {
            throw Fault(
                .invalidArgument,
                "the bucket has no restore point \(number.map { "\($0) " } ?? "")of cluster \(cluster.text)",
                hint: "cordwood remote points lists them.")
        }
        return try onBucket { () throws(BucketError) in
            if let heir { try folder.add(heir: heir) }
            let point = try RestorePoint(name, of: cluster, in: bucket)
            guard let heir else { return RestoreSource(point) }
            for ancestor in point.state.remote.ancestors {
                try ClusterFolder(of: ancestor, in: bucket).add(heir: heir)
            }
            return RestoreSource(point)
        }
    }

    /// The event that spreads the point's partitions over the connected servers; none to go on as before.
    private func begin(_ source: RestoreSource, in state: ClusterState) throws(Fault)
        -> [ClusterEvent]
    {
        let servers = context.view.loads.filter { $0.mode == .open && !$0.isSilent }.map(\.number)
        guard let groups = state.topic(id: GroupsTopic.id), !servers.isEmpty else {
            throw Fault(.unreachable, "the new cluster is not ready yet")
        }
        if let pending = state.remote.restoration, pending.source == source.point.cluster,
            pending.point == source.point.name,
            pending.seeds.allSatisfy({ servers.contains($0.server) })
        {
            return []
        }
        let attempt = state.remote.attemptCount + 1
        var seeds: [Restoration.Seed] = []
        for topic in [groups] + source.point.state.topics.filter({ !TopicName.isInternal($0.name) })
        {
            for (number, placement) in topic.placements.enumerated() {
                let log = LogID(topic: topic.id, partition: UInt32(number))
                let known = max(
                    Term(topic.initialTerm), context.view.leader(of: log.group)?.term ?? .zero)
                seeds.append(
                    source.seed(
                        of: log, on: servers[seeds.count % servers.count],
                        after: topic.id == groups.id ? placement.assignment : 0, known: known,
                        attempt: attempt))
            }
        }
        let restoration = Restoration(
            source: source.point.cluster, point: source.point.name, importsState: true, seeds: seeds
        )
        return [ClusterEvent(.begin(attempt: attempt, restoration))]
    }
}
