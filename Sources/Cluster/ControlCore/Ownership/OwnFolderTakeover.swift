// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import Completions
internal import Faults

/// Takes back the cluster's own folder in the bucket, after a copy of the cluster has written to it
/// or another cluster has claimed it.
struct OwnFolderTakeover {
    private let request: BucketFolderRequest
    /// The cluster's bucket state when the request began.
    private let remote: RemoteState

    init(_ request: BucketFolderRequest, _ remote: RemoteState) {
        self.request = request
        self.remote = remote
    }

    private var context: ControlContext { request.context }

    /// Waits until any copy of this cluster has stopped, then previews or carries out the takeover
    /// of the bucket folder.
    func run(then completion: @escaping Completion<BucketPlan>) {
        let cluster = context.clusterID
        let remote = remote
        context.withBucket { bucket throws(BucketError) in
            let points = try ClusterFolder(of: cluster, in: bucket).points()
            return remote.isDisputed && points.contains(where: remote.isForeign)
        }
        .then { hasCopy, next in
            request.activity.awaitInactivity(
                hasCopy ? [cluster] : [], for: request.consent, then: next)
        }
        .then(findLostRecords)
        .run(then: completion)
    }

    /// Finds the records that taking the bucket folder back would lose, then calls
    /// `previewOrCommit`.
    ///
    /// Only a copy of this cluster has these records. They are listed in the copy's newest restore
    /// point.
    private func findLostRecords(
        after observation: ClusterActivityMonitor.Observation,
        then completion: @escaping Completion<BucketPlan>
    ) {
        let cluster = context.clusterID
        let hasCopy = !observation.activities.isEmpty
        Steps { next in ReplicaOffsets.gather(context, then: next) }
            .map { offsets in offsets.uploadedEnds }
            .then { ends, next in
                context.withBucket { bucket throws(BucketError) -> [BucketPlan.Loss] in
                    guard hasCopy else { return [] }
                    let point = try ClusterFolder(of: cluster, in: bucket).newestPoint()
                    return point?.offsets(beyond: ends) ?? []
                }
                .run(then: next)
            }
            .then { losses, next throws(Fault) in
                try previewOrCommit(observation, losses, then: next)
            }
            .run(then: completion)
    }

    /// Builds the preview for the operator, and takes the bucket folder back if the operator has
    /// confirmed the takeover.
    ///
    /// Throws if records would be lost and the operator has not accepted the loss.
    private func previewOrCommit(
        _ observation: ClusterActivityMonitor.Observation, _ losses: [BucketPlan.Loss],
        then completion: @escaping Completion<BucketPlan>
    ) throws(Fault) {
        let hold = observation.deletionDelay(
            atLeast: request.settings.retainedCount, request.settings)
        let plan = BucketPlan(
            effects: effects(hasCopy: !observation.activities.isEmpty, hold: hold), losses: losses,
            watchTime: observation.remainingTime)
        let alternative =
            "To keep them, start a new cluster and run `cordwood cluster restore "
            + "\(context.clusterID.text)` there."
        guard try plan.isApproved(by: request.consent, alternative: alternative) else {
            return completion(.success(plan))
        }
        let number = observation.activities.first?.newest?.number ?? 0
        commitTakeover(.settle(lastNumber: number, hold: hold)) { completion($0.map { plan }) }
    }

    /// Describes to the operator what taking the bucket folder back does.
    ///
    /// - Parameter hold: The number of restore points by which deletions are delayed.
    private func effects(hasCopy: Bool, hold: UInt32) -> [String] {
        let span = request.settings.durationText(of: hold)
        guard remote.isDisputed else {
            return [
                "Objects that only a copy of this cluster needs are deleted after \(span). The copy "
                    + "must have stopped."
            ]
        }
        let taken = remote.ownership.takenBy.map {
            "This cluster takes its objects back from cluster \($0.text). Those that are deleted "
                + "already are uploaded again from the disks, or reported as lost."
        }
        let copy =
            "The bucket has restore points that this cluster has not written. Their records, topics, "
            + "committed offsets, users and schemas are given up as far as this cluster lacks them."
        let resumption = "Uploads resume. The restore points so far are deleted after \(span)."
        return [taken, hasCopy ? copy : nil, resumption].compactMap(\.self)
    }

    /// Removes other clusters' claims on the folder, and commits that this cluster owns the folder
    /// again.
    ///
    /// During the dispute, a marker in the bucket folder forbids deletions. The committed change
    /// delays deletions too. The marker is removed only after the commit, so that the objects are
    /// protected at all times.
    private func commitTakeover(
        _ change: OwnershipChange, then completion: @escaping Completion<Void>
    ) {
        let cluster = context.clusterID
        let isDisputed = remote.isDisputed
        context.withBucket { bucket throws(BucketError) in
            guard isDisputed else { return }
            try ClusterFolder(of: cluster, in: bucket).removeClaims()
        }
        .then { _, next in
            request.ownership.commit(change, if: { $0.isDisputed == isDisputed }, then: next)
        }
        .then { _, next in
            context.withBucket { bucket throws(BucketError) in
                try ClusterFolder(of: cluster, in: bucket).removeMarker(ofDependent: cluster)
            }
            .run(then: next)
        }
        .run(then: completion)
    }
}
