// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
package import Completions
package import Faults

/// Handles an operator's requests after the bucket is lost: to replace the bucket, or to abandon
/// it.
package final class BucketChanges {
    private let context: ControlContext
    private let monitor: BucketMonitor
    /// Commits changes of the bucket to the metadata log.
    private let ownership: OwnershipProposals
    private let topics: TopicChanges
    private let defaults: DefaultsChanges

    init(
        _ context: ControlContext, _ monitor: BucketMonitor, _ ownership: OwnershipProposals,
        _ topics: TopicChanges, _ defaults: DefaultsChanges
    ) {
        self.context = context
        self.monitor = monitor
        self.ownership = ownership
        self.topics = topics
        self.defaults = defaults
    }

    /// Registers the handler that tells other servers whether this server can use the cluster's
    /// bucket.
    func register(in handlers: inout PeerHandlers) {
        handlers.add(BucketUseCall.self) { [monitor] _, _, completion in
            completion(.success(.init(isInUse: monitor.isInUse)))
        }
    }

    // MARK: Replacing

    /// Replaces the cluster's lost bucket with the empty bucket that is configured on this server.
    ///
    /// The log start offsets do not change. Records that existed only in the old bucket therefore
    /// remain part of their logs, and are reported as lost until the caller deletes them.
    package func replace(
        _ consent: OperatorConsent, then completion: @escaping Completion<BucketPlan>
    )
        throws(Fault)
    {
        guard context.settings.bucket != nil else { throw .noBucket }
        try ownership.require(for: "replacing the bucket")
        guard let token = context.state.remote.token, !monitor.isVerified else {
            return completion(.success(BucketPlan()))
        }
        Steps(checkBucketIsEmpty)
            .then { [self] _, next in collectOffsetsIfBucketIsLost(then: next) }
            .then { [self] offsets, next throws(Fault) in
                let effect =
                    "The cluster gives up its bucket with all restore points, and uploads the records on "
                    + "its disks to the one that is configured now. Nothing is deleted in the old bucket."
                let plan = BucketPlan(
                    effects: [effect], losses: try offsets.offsetsOnlyInBucket(of: context.state))
                guard try plan.isApproved(by: consent, alternative: Self.lossAvoidanceHint) else {
                    return next(.success(plan))
                }
                monitor.identity.replaceToken(token) { next($0.map { plan }) }
            }
            .run(then: completion)
    }

    /// Fails if the new bucket already has objects of this cluster, because those objects may hold
    /// the records that would be reported as lost.
    private func checkBucketIsEmpty(then completion: @escaping Completion<Void>) {
        let cluster = context.clusterID
        context.withBucket { bucket throws(BucketError) in
            let folder = ClusterFolder(of: cluster, in: bucket)
            let points = try folder.points()
            let logs = try folder.logs()
            return points.isEmpty && logs.isEmpty
        }
        .map { isEmpty throws(Fault) in
            guard !isEmpty else { return }
            throw Fault(
                .invalidArgument, "the configured bucket already has objects of this cluster",
                hint: "To move to it, copy all objects, the identity among them. To begin anew, "
                    + "choose another remote.prefix.")
        }
        .run(then: completion)
    }

    // MARK: Abandoning

    /// Disables tiered storage for all topics, and removes the bucket from the cluster state.
    package func abandon(
        _ consent: OperatorConsent, then completion: @escaping Completion<BucketPlan>
    )
        throws(Fault)
    {
        try ownership.require(for: "giving the bucket up")
        guard let token = context.state.remote.token else {
            return completion(.success(BucketPlan()))
        }
        Steps(collectOffsetsIfBucketIsLost)
            .then { [self] offsets, next throws(Fault) in
                let effect =
                    "The cluster gives up its bucket with all restore points. All topics stop tiering, "
                    + "and keep the records on the disks. Remove the remote.* settings of the servers."
                let losses = try offsets.offsetsOnlyInBucket(of: context.state)
                let plan = BucketPlan(effects: [effect], losses: losses)
                guard try plan.isApproved(by: consent, alternative: Self.lossAvoidanceHint) else {
                    return next(.success(plan))
                }
                commitAbandonment(of: token, offsets) { next($0.map { plan }) }
            }
            .run(then: completion)
    }

    /// Disables tiering everywhere, and then commits that the cluster has no bucket.
    private func commitAbandonment(
        of token: UInt64, _ offsets: ReplicaOffsets, then completion: @escaping Completion<Void>
    ) {
        Steps { [self] next in disableTiering(by: offsets, then: next) }
            .then { [self] _, next throws(Fault) in try disableTieringInDefaults(then: next) }
            .then { [ownership] _, next in ownership.commit(.abandon(token: token), then: next) }
            .run(then: completion)
    }

    /// Disables tiering for every user topic that is tiered or still has an archive.
    private func disableTiering(
        by offsets: ReplicaOffsets, then completion: @escaping Completion<Void>
    ) {
        let tiered = context.state.topics.filter { topic in
            let isEnabled = context.topicDefaults.settings(of: topic).values.remote.isEnabled
            return !TopicName.isInternal(topic.name) && (isEnabled || offsets.hasArchive(topic))
        }
        let settings = [
            TopicOverride(name: "remote.log.delete.on.disable", value: "true"),
            TopicOverride(name: "remote.log.download.on.disable", value: "false"),
            Self.tieringDisabled,
        ]
        forEach(tiered, then: completion) { [topics] topic, done in
            Steps { next throws(Fault) in
                try topics.configure(topic.name, set: settings, reset: [], then: next)
            }
            .discardingValue()
            .run(then: done)
        }
    }

    /// Disables tiering in the cluster's topic defaults.
    ///
    /// Does nothing on a standalone server, whose defaults come from its configuration.
    private func disableTieringInDefaults(then completion: @escaping Completion<Void>) throws(Fault)
    {
        guard context.settings.layout.hasPeers,
            context.state.topicDefaults.contains(
                TopicOverride(name: Self.tieringDisabled.name, value: "true"))
        else { return completion(.success(())) }
        try defaults.configure(set: [Self.tieringDisabled], reset: []) {
            completion($0.map { _ in })
        }
    }

    /// The topic setting that disables tiering.
    private static let tieringDisabled = TopicOverride(
        name: RemoteTopicSettings.enableName, value: "false")

    // MARK: Shared checks

    /// The hint that tells the operator how to avoid losing records.
    private static let lossAvoidanceHint =
        "If the old bucket or a copy of it still exists, configure that instead."

    /// Collects the offsets that the servers have on their disks; fails if any server can still
    /// reach the cluster's bucket.
    private func collectOffsetsIfBucketIsLost(then completion: @escaping Completion<ReplicaOffsets>)
    {
        Steps(ownership.proposals.catchUp)
            .then { [self] _, next in checkBucketIsUnused(then: next) }
            .then { [context] _, next in ReplicaOffsets.gather(context, then: next) }
            .run(then: completion)
    }

    /// Fails if any reachable server still uses the cluster's bucket.
    private func checkBucketIsUnused(then completion: @escaping Completion<Void>) {
        let servers = context.view.reachableServers + [context.localServer]
        context.gather(BucketUseCall(), from: servers, atMost: ReplicaOffsets.responseTimeout) {
            uses in
            guard let user = uses.filter(\.value.isInUse).keys.min() else {
                return completion(.success(()))
            }
            let fault = Fault(
                .invalidArgument, "the cluster's bucket is not lost: server \(user) uses it",
                hint: "Give all servers the same remote.* settings, and restart them.")
            completion(.failure(fault))
        }
    }
}
