// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
package import ClusterCore
package import Completions
package import Faults

/// Handles `cordwood remote adopt` and `cordwood remote release`, which change the ownership of
/// cluster folders in the bucket.
///
/// Several clusters can share a bucket, each with its own folder (key prefix). Both commands let
/// this cluster delete objects that belong to, or are kept for, clusters that are gone. For
/// `adopt`, these are the clusters that this cluster was restored from. For `release`, the operator
/// names the cluster. The steps are:
///
/// 1. Wait until those clusters have stopped writing restore points.
/// 2. List the records that would be lost.
/// 3. Write this cluster's ownership claim into the folders of those clusters.
/// 4. Commit the change of ownership to the metadata log. The command returns after this step.
/// 5. Wait until this cluster has made a certain number of further restore points.
/// 6. Delete the objects that are no longer needed.
///
/// If one of those clusters restarts before the last step, it finds the claim and contests it. The
/// deletion is then canceled, and the restarted cluster loses nothing.
///
/// `adopt` can also take back this cluster's own folder; see `OwnFolderTakeover`.
package final class BucketFolderChanges {
    private let context: ControlContext
    private let monitor: BucketMonitor
    /// Commits changes of folder ownership to the metadata log.
    private let ownership: OwnershipProposals
    /// Detects whether other clusters are still running.
    private let activity: ClusterActivityMonitor

    init(_ context: ControlContext, _ monitor: BucketMonitor, _ ownership: OwnershipProposals) {
        self.context = context
        self.monitor = monitor
        self.ownership = ownership
        activity = ClusterActivityMonitor(context)
    }

    /// Carries out `cordwood remote adopt`, which makes this cluster the owner of bucket folders.
    ///
    /// If another cluster has used this cluster's own folder, the command takes that folder back.
    /// Otherwise the command takes over the folders of the clusters that this cluster was restored
    /// from.
    package func adopt(
        _ consent: OperatorConsent, then completion: @escaping Completion<BucketPlan>
    )
        throws(Fault)
    {
        let request = try makeRequest(consent, for: "an adoption")
        let cluster = context.clusterID
        Steps(ownership.proposals.catchUp)
            .then { [context] _, next in
                context.withBucket { bucket throws(BucketError) in
                    try ClusterFolder(of: cluster, in: bucket).dependentClusters()
                }
                .run(then: next)
            }
            .then { [context] heirs, next in
                let remote = context.state.remote
                // A copy of this cluster has the same cluster id, and may have written a marker
                // object that forbids deletions in this cluster's folder. The marker makes this
                // cluster appear in `heirs`. Check for it too, because no dispute is recorded if
                // the copy wrote no restore point.
                if remote.isDisputed || heirs.contains(cluster) {
                    OwnFolderTakeover(request, remote).run(then: next)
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
        _ cluster: StoreID, _ consent: OperatorConsent,
        then completion: @escaping Completion<BucketPlan>
    ) throws(Fault) {
        let request = try makeRequest(consent, for: "a release")
        Steps(ownership.proposals.catchUp)
            .then { [context] _, next throws(Fault) in
                try ClusterRelease(of: cluster, request, context.state.remote).run(then: next)
            }
            .run(then: completion)
    }

    /// Checks that the bucket and the feature level allow the request, and returns the state that
    /// the request's steps share.
    private func makeRequest(_ consent: OperatorConsent, for feature: String) throws(Fault)
        -> BucketFolderRequest
    {
        guard let settings = context.settings.bucket else { throw .noBucket }
        try monitor.requireVerified()
        try ownership.require(for: feature)
        return BucketFolderRequest(
            consent: consent, context: context, ownership: ownership, activity: activity,
            settings: settings)
    }
}

/// The state that all steps of one `cordwood remote adopt` or `cordwood remote release` command
/// share.
struct BucketFolderRequest {
    /// Whether the operator wants a preview, has confirmed, or also accepts a loss of records.
    let consent: OperatorConsent
    let context: ControlContext
    /// Commits changes of folder ownership to the metadata log.
    let ownership: OwnershipProposals
    /// Detects whether other clusters are still running.
    let activity: ClusterActivityMonitor
    let settings: RestorePointSettings

    /// Writes this cluster's ownership claim into the bucket folders of stopped clusters, and then
    /// commits `change`.
    func claim(
        _ stopped: [ClusterActivity], committing change: OwnershipChange,
        then completion: @escaping Completion<Void>
    ) {
        let owner = context.clusterID
        context.withBucket { bucket throws(BucketError) in
            for activity in stopped {
                try ClusterFolder(of: activity.cluster, in: bucket).add(
                    .init(owner: owner, lastNumber: activity.newest?.number ?? 0))
            }
        }
        .then { _, next in ownership.commit(change, then: next) }
        .run(then: completion)
    }
}
