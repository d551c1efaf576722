// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
package import Completions
package import Faults

/// An operator's requests after the loss of the bucket: replacing it, and giving it up.
package final class BucketChanges {
    private let context: ControlContext
    private let watch: BucketWatch
    private let log: OwnershipLog
    private let topics: TopicChanges
    private let defaults: DefaultsChanges

    init(
        _ context: ControlContext, _ watch: BucketWatch, _ log: OwnershipLog,
        _ topics: TopicChanges, _ defaults: DefaultsChanges
    ) {
        (self.context, self.watch, self.log) = (context, watch, log)
        (self.topics, self.defaults) = (topics, defaults)
    }

    func register(in handlers: inout PeerHandlers) {
        handlers.add(BucketUseCall.self) { [watch] _, _, completion in
            completion(.success(.init(isInUse: watch.isInUse)))
        }
    }

    // MARK: Replacing

    /// Makes the empty bucket of this server's settings the cluster's.
    ///
    /// The lost offsets stay in their logs, and are reported until the caller deletes them.
    package func replace(_ consent: Consent, then completion: @escaping Completion<BucketPlan>)
        throws(Fault)
    {
        guard context.settings.remote != nil else { throw .noBucket }
        try log.require(for: "replacing the bucket")
        guard let token = context.state.remote.token, !watch.isVerified else {
            return completion(.success(BucketPlan()))
        }
        let surveyed = step(of: completion) { [self] (holdings: Holdings) throws(Fault) in
            let effect =
                "The cluster gives up its bucket with all restore points, and uploads the records on "
                + "its disks to the one that is configured now. Nothing is deleted in the old bucket."
            let plan = BucketPlan(
                effects: [effect], losses: try holdings.evicted(of: context.state))
            guard try plan.isApproved(by: consent, alternative: Self.alternative) else {
                return completion(.success(plan))
            }
            watch.identity.renew(token) { completion($0.map { plan }) }
        }
        checkIsEmpty(then: step(of: completion) { [self] in survey(then: surveyed) })
    }

    /// Continues unless the bucket has objects of this cluster, which may be the missing records.
    private func checkIsEmpty(then completion: @escaping Completion<Void>) {
        let cluster = context.clusterID
        let listed = step(of: completion) { (isEmpty: Bool) throws(Fault) in
            guard !isEmpty else { return completion(.success(())) }
            throw Fault(
                .invalidArgument, "the configured bucket already has objects of this cluster",
                hint: "To move to it, copy all objects, the identity among them. To begin anew, "
                    + "choose another remote.prefix.")
        }
        context.inBucket(
            { bucket throws(BucketError) in
                let folder = ClusterFolder(of: cluster, in: bucket)
                let (points, logs) = (try folder.points(), try folder.logs())
                return points.isEmpty && logs.isEmpty
            }, then: listed)
    }

    // MARK: Giving up

    /// Ends the tiering of all topics, and forgets the bucket.
    package func abandon(_ consent: Consent, then completion: @escaping Completion<BucketPlan>)
        throws(Fault)
    {
        try log.require(for: "giving the bucket up")
        guard let token = context.state.remote.token else {
            return completion(.success(BucketPlan()))
        }
        survey(
            then: step(of: completion) { [self] (holdings: Holdings) throws(Fault) in
                let effect =
                    "The cluster gives up its bucket with all restore points. All topics stop tiering, "
                    + "and keep the records on the disks. Remove the remote.* settings of the servers."
                let losses = try holdings.evicted(of: context.state)
                let plan = BucketPlan(effects: [effect], losses: losses)
                guard try plan.isApproved(by: consent, alternative: Self.alternative) else {
                    return completion(.success(plan))
                }
                let steps: [(@escaping Completion<Void>) -> Void] = [
                    { self.endTiering(by: holdings, then: $0) }, endTieringByDefault,
                    { self.log.commit(.abandon(token: token), then: $0) },
                ]
                forEach(steps[...], then: { completion($0.map { plan }) }, run: { $0($1) })
            })
    }

    private func endTiering(by holdings: Holdings, then completion: @escaping Completion<Void>) {
        let tiered = context.state.topics.filter { topic in
            let isEnabled = context.topicDefaults.settings(of: topic).values.remote.isEnabled
            return !TopicName.isInternal(topic.name) && (isEnabled || holdings.hasArchive(topic))
        }
        let settings = [
            TopicOverride(name: "remote.log.delete.on.disable", value: "true"),
            TopicOverride(name: "remote.log.download.on.disable", value: "false"), Self.off,
        ]
        forEach(tiered[...], then: completion) { [topics] topic, done in
            do throws(Fault) {
                try topics.configure(topic.name, set: settings, reset: [], then: finishing(done))
            } catch {
                done(.failure(error))
            }
        }
    }

    /// A standalone server's defaults are in its configuration.
    private func endTieringByDefault(then completion: @escaping Completion<Void>) {
        guard context.settings.layout.hasPeers,
            context.state.topicDefaults.contains(TopicOverride(name: Self.off.name, value: "true"))
        else { return completion(.success(())) }
        do throws(Fault) {
            try defaults.configure(set: [Self.off], reset: [], then: finishing(completion))
        } catch {
            completion(.failure(error))
        }
    }

    private static let off = TopicOverride(name: RemoteTopicSettings.enableName, value: "false")

    // MARK: Both

    private static let alternative =
        "If the old bucket or a copy of it still exists, configure that instead."

    /// Continues with the offsets on the disks, unless a server still reaches the cluster's bucket.
    private func survey(then completion: @escaping Completion<Holdings>) {
        let current = step(of: completion) { [context] (_: Void) in
            let servers = context.view.reachable + [context.own]
            context.gather(BucketUseCall(), from: servers, atMost: Holdings.surveyTime) { uses in
                guard let user = uses.filter(\.value.isInUse).keys.min() else {
                    return Holdings.gather(context) { completion(.success($0)) }
                }
                let fault = Fault(
                    .invalidArgument, "the cluster's bucket is not lost: server \(user) uses it",
                    hint: "Give all servers the same remote.* settings, and restart them.")
                completion(.failure(fault))
            }
        }
        log.proposals.catchUp(then: current)
    }
}
