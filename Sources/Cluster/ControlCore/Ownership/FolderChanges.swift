// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
package import ClusterCore
package import Completions
package import Faults

/// Handles `cordwood remote adopt` and `cordwood remote release`, which change the ownership of
/// cluster folders in the bucket.
///
/// ```
/// wait until the other clusters have stopped ─▶ list the records that would be lost
///   ─▶ write a claim into their folders ─▶ commit ─▶ wait for some restore points ─▶ delete
/// ```
///
/// A cluster that restarts before the deletion finds the claim and disputes it, so it loses
/// nothing.
package final class FolderChanges {
    private let context: ControlContext
    private let monitor: BucketMonitor
    private let log: OwnershipProposals
    private let activity: ActivityMonitor

    init(_ context: ControlContext, _ monitor: BucketMonitor, _ log: OwnershipProposals) {
        self.context = context
        self.monitor = monitor
        self.log = log
        activity = ActivityMonitor(context)
    }

    /// Takes back the cluster's own bucket folder if another cluster has used it; otherwise takes
    /// over the folders of the clusters that it was restored from.
    package func adopt(_ consent: Consent, then completion: @escaping Completion<BucketPlan>)
        throws(Fault)
    {
        let request = try request(consent, for: "an adoption")
        let cluster = context.clusterID
        Steps(log.proposals.catchUp)
            .then { [context] _, next in
                context.inBucket { bucket throws(BucketError) in
                    try ClusterFolder(of: cluster, in: bucket).heirs()
                }
                .run(then: next)
            }
            .then { [context] heirs, next in
                let remote = context.state.remote
                // A copy of this cluster that has written no restore point causes no dispute, but
                // it leaves a marker that forbids deletions.
                if remote.isDisputed || heirs.contains(cluster) {
                    DisputeSettlement(request, remote).run(then: next)
                } else if !remote.ancestors.isEmpty, !remote.ownsAncestors {
                    AncestorAdoption(request, remote).run(then: next)
                } else {
                    next(.success(BucketPlan()))
                }
            }
            .run(then: completion)
    }

    /// Declares that another cluster is gone for good, and needs no objects.
    package func release(
        _ cluster: StoreID, _ consent: Consent, then completion: @escaping Completion<BucketPlan>
    ) throws(Fault) {
        let request = try request(consent, for: "a release")
        Steps(log.proposals.catchUp)
            .then { [context] _, next throws(Fault) in
                try ClusterRelease(of: cluster, request, context.state.remote).run(then: next)
            }
            .run(then: completion)
    }

    private func request(_ consent: Consent, for feature: String) throws(Fault) -> FolderRequest {
        guard let settings = context.settings.remote else { throw .noBucket }
        try monitor.requireVerified()
        try log.require(for: feature)
        return FolderRequest(
            consent: consent, context: context, log: log, activity: activity, settings: settings)
    }
}

/// The context that the steps of one `cordwood remote adopt` or `cordwood remote release` share.
struct FolderRequest {
    let consent: Consent
    let context: ControlContext
    let log: OwnershipProposals
    let activity: ActivityMonitor
    let settings: PointSettings

    /// Writes this cluster's ownership claim into the bucket folders of stopped clusters, and then
    /// commits `change`.
    func claim(
        _ stopped: [ClusterActivity], committing change: OwnershipChange,
        then completion: @escaping Completion<Void>
    ) {
        let owner = context.clusterID
        context.inBucket { bucket throws(BucketError) in
            for activity in stopped {
                try ClusterFolder(of: activity.cluster, in: bucket).add(
                    .init(owner: owner, lastNumber: activity.newest?.number ?? 0))
            }
        }
        .then { _, next in log.commit(change, then: next) }
        .run(then: completion)
    }
}
