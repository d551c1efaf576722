// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import Completions
internal import Faults
internal import Records

/// Takes ownership of the bucket folders of this cluster's ancestors, which are the clusters that
/// it was restored from.
struct AncestorAdoption {
    private let request: BucketFolderRequest
    /// The cluster's bucket state when the request began.
    private let remote: RemoteState

    init(_ request: BucketFolderRequest, _ remote: RemoteState) {
        self.request = request
        self.remote = remote
    }

    private var context: ControlContext { request.context }

    /// Takes over the bucket folders of the clusters that this cluster was restored from.
    ///
    /// The takeover first waits until those ancestors have stopped. A third cluster may have been
    /// restored from an ancestor too, and still use its objects. The takeover also waits for such a
    /// cluster to stop, unless the operator has already declared it gone.
    func run(then completion: @escaping Completion<BucketPlan>) {
        let ancestors = remote.ancestors
        let known = ancestors + [context.clusterID] + remote.ownership.releases.map(\.cluster)
        context.withBucket { bucket throws(BucketError) in
            var heirs: Set<StoreID> = []
            for ancestor in ancestors {
                heirs.formUnion(try ClusterFolder(of: ancestor, in: bucket).dependentClusters())
            }
            return heirs
        }
        .then { heirs, next in
            request.activity.awaitInactivity(
                ancestors + heirs.subtracting(known).sorted(), for: request.consent, then: next)
        }
        .then(findLostRecords)
        .run(then: completion)
    }

    /// Finds the records that taking over the bucket folders would lose, then calls
    /// `previewOrCommit`.
    ///
    /// These records exist only in the folders of this cluster's ancestors.
    private func findLostRecords(
        after observation: ClusterActivityMonitor.Observation,
        then completion: @escaping Completion<BucketPlan>
    ) {
        let remote = remote
        Steps { next in ReplicaOffsets.gather(context, then: next) }
            .map { offsets in offsets.uploadedEnds }
            .then { ends, next in
                context.withBucket { bucket throws(BucketError) in
                    try Self.losses(of: remote, ends, in: bucket)
                }
                .run(then: next)
            }
            .then { losses, next throws(Fault) in
                try previewOrCommit(observation, losses, then: next)
            }
            .run(then: completion)
    }

    /// Returns the records of this cluster's ancestors that no restore has brought into this
    /// cluster.
    ///
    /// The ancestors form a chain, in which each cluster was restored from a restore point of the
    /// previous cluster. Each restore left behind the records that were written after its restore
    /// point.
    ///
    /// - Parameter ownEnds: The offsets up to which this cluster has uploaded its logs. If the
    ///   restore point that this cluster was restored from is unknown or gone, these offsets take
    ///   the place of its end offsets.
    private static func losses(
        of remote: RemoteState, _ ownEnds: [LogID: Offset], in bucket: any Bucket
    ) throws(BucketError) -> [BucketPlan.Loss] {
        var origin = remote.ownership.origin
        var ends = ownEnds
        var losses: [BucketPlan.Loss] = []
        for ancestor in remote.ancestors.reversed() {
            let folder = ClusterFolder(of: ancestor, in: bucket)
            if let name = origin?.point, let restored = try folder.point(name) {
                ends = restored.endOffsets
            }
            let newest = try folder.newestPoint()
            losses += newest?.offsets(beyond: ends) ?? []
            origin = newest?.state.remote.ownership.origin
        }
        return losses
    }

    /// Builds the preview for the operator, and takes over the bucket folders if the operator has
    /// confirmed the takeover.
    ///
    /// Throws if records would be lost and the operator has not accepted the loss.
    private func previewOrCommit(
        _ observation: ClusterActivityMonitor.Observation, _ losses: [BucketPlan.Loss],
        then completion: @escaping Completion<BucketPlan>
    ) throws(Fault) {
        let hold = observation.deletionDelay(
            atLeast: request.settings.retainedCount, request.settings)
        let ancestors = Array(observation.activities.prefix(remote.ancestors.count))
        let effects =
            ancestors.map {
                "Cluster \($0.text) must never run again. Its restore points, and the objects that "
                    + "this cluster does not need, are deleted after \(request.settings.durationText(of: hold))."
            }
            + observation.activities.dropFirst(ancestors.count).map {
                "Cluster \($0.text) uses these objects too; nothing is deleted until it is released."
            }
        let plan = BucketPlan(
            effects: effects, losses: losses, watchTime: observation.remainingTime)
        let alternative =
            "They came after the point that was restored. To keep them, restore the newest point "
            + "into another new cluster."
        guard try plan.isApproved(by: request.consent, alternative: alternative) else {
            return completion(.success(plan))
        }
        request.claim(ancestors, committing: .takeAncestors(hold: hold)) {
            completion($0.map { plan })
        }
    }
}
