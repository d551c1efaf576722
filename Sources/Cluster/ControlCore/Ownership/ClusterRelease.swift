// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import Completions
internal import Faults
internal import Records

/// Carries out `cordwood remote release`, which declares that another cluster is gone and needs no
/// objects.
///
/// Usually the released cluster was restored from this cluster's objects, for example in a restore
/// drill. Such a cluster is called an heir. Any other cluster can be released too, if no cluster
/// needs its bucket folder.
///
/// An heir's folder is deleted if the heir has written no records of its own. In all other cases,
/// the released cluster's folder is deleted only if the operator accepts the loss.
struct ClusterRelease {
    /// How the released cluster shares objects with other clusters.
    private struct Dependencies: Sendable {
        /// Whether the released cluster uses objects of this cluster, or of a cluster that this
        /// cluster was restored from.
        var isHeir: Bool
        /// The clusters that use objects of the released cluster.
        var heirs: [StoreID]
    }

    /// The cluster to release.
    private let cluster: StoreID
    private let request: BucketFolderRequest
    /// This cluster's bucket state when the request began.
    private let remote: RemoteState

    init(of cluster: StoreID, _ request: BucketFolderRequest, _ remote: RemoteState) throws(Fault) {
        guard cluster != request.context.clusterID else {
            throw Fault(
                .invalidArgument, "\(cluster.text) is this cluster",
                hint: "To end a drill, stop it, and send the command to the original cluster.")
        }
        guard !remote.ancestors.contains(cluster), remote.restoration?.source != cluster else {
            throw Fault(
                .invalidArgument, "this cluster needs the objects of cluster \(cluster.text)",
                hint: "It was restored from that one; see `cordwood remote adopt --help`.")
        }
        self.cluster = cluster
        self.request = request
        self.remote = remote
    }

    private var context: ControlContext { request.context }

    /// Previews the release, and commits it if the operator has confirmed it.
    func run(then completion: @escaping Completion<BucketPlan>) {
        let cluster = cluster
        let used = remote.ancestors + [context.clusterID]
        context.withBucket { bucket throws(BucketError) in
            var isHeir = false
            for folder in used.map({ ClusterFolder(of: $0, in: bucket) }) where !isHeir {
                isHeir = try folder.dependentClusters().contains(cluster)
            }
            let heirs = try ClusterFolder(of: cluster, in: bucket).dependentClusters()
            return Dependencies(isHeir: isHeir, heirs: heirs.filter { $0 != cluster })
        }
        .then { dependencies, next throws(Fault) in
            try checkUnrelatedCluster(dependencies)
            awaitInactivityAndContinue(dependencies, then: next)
        }
        .run(then: completion)
    }

    /// Throws if the released cluster uses none of this cluster's objects, and releasing it is
    /// unsafe.
    ///
    /// Releasing such a cluster deletes its bucket folder. So no other cluster may need that
    /// folder, and the operator must accept the loss.
    private func checkUnrelatedCluster(_ dependencies: Dependencies) throws(Fault) {
        let pending = remote.ownership.release(of: cluster)
        guard !dependencies.isHeir, pending == nil else { return }
        if let heir = dependencies.heirs.first(where: { remote.ownership.release(of: $0) == nil }) {
            throw Fault(
                .invalidArgument,
                "cluster \(cluster.text) does not use the objects of this one, and cluster "
                    + "\(heir.text) needs its objects")
        }
        guard request.consent == .confirmed else { return }
        throw Fault(
            .invalidArgument, "cluster \(cluster.text) does not use the objects of this one",
            hint: "`cordwood remote points` lists the heirs. To delete the folder of another "
                + "cluster, and with it that cluster's backup, add --accept-loss.")
    }

    /// Waits until the released cluster and the clusters that use its objects have stopped, then
    /// finds the records that would be lost.
    private func awaitInactivityAndContinue(
        _ dependencies: Dependencies, then completion: @escaping Completion<BucketPlan>
    ) {
        Steps { next in
            request.activity.awaitInactivity(
                [cluster] + dependencies.heirs, for: request.consent, then: next)
        }
        .then { observation, next in findLostRecords(dependencies, after: observation, then: next) }
        .run(then: completion)
    }

    /// Finds the records that deleting the released cluster's bucket folder would lose, then calls
    /// `previewOrCommit`.
    private func findLostRecords(
        _ dependencies: Dependencies, after observation: ClusterActivityMonitor.Observation,
        then completion: @escaping Completion<BucketPlan>
    ) {
        let cluster = cluster
        context.withBucket { bucket throws(BucketError) in
            try Self.recordsInFolder(
                of: cluster, excludesInherited: dependencies.isHeir, in: bucket)
        }
        .then { losses, next throws(Fault) in
            guard losses != nil || dependencies.isHeir else {
                throw Fault(
                    .invalidArgument,
                    "cluster \(cluster.text) does not use the objects of this one, and has no folder "
                        + "in the bucket", hint: "cordwood remote points lists the clusters.")
            }
            previewOrCommit(dependencies, observation, losses ?? [], then: next)
        }
        .run(then: completion)
    }

    /// Returns the records that would be lost by deleting a cluster's bucket folder; `nil` if it
    /// has no folder.
    ///
    /// - Parameter excludesInherited: Whether to count only the records written since that cluster
    ///   was restored.
    private static func recordsInFolder(
        of cluster: StoreID, excludesInherited: Bool, in bucket: any Bucket
    )
        throws(BucketError) -> [BucketPlan.Loss]?
    {
        let folder = ClusterFolder(of: cluster, in: bucket)
        guard let newest = try folder.newestPoint() else { return try folder.exists() ? [] : nil }
        let remote = newest.state.remote
        guard excludesInherited, let source = remote.ancestors.last,
            let name = remote.ownership.origin?.point
        else { return newest.offsets(beyond: [:]) }
        let restored = try ClusterFolder(of: source, in: bucket).point(name)
        return newest.offsets(beyond: restored?.endOffsets ?? [:])
    }

    /// Builds the preview for the operator, and commits the release of the other cluster.
    ///
    /// Nothing is committed if the operator has not confirmed, or if the same release is already
    /// pending.
    private func previewOrCommit(
        _ dependencies: Dependencies, _ observation: ClusterActivityMonitor.Observation,
        _ losses: [BucketPlan.Loss],
        then completion: @escaping Completion<BucketPlan>
    ) {
        let settings = request.settings
        let released = observation.activities[0]
        let isLossless = dependencies.isHeir && losses.isEmpty
        let deletesFolder = isLossless || request.consent == .acceptingLoss
        // The release takes effect after a delay. If the released cluster is an heir, this cluster
        // deletes no unreferenced objects during that delay. So keep the delay short, unless the
        // release deletes records.
        let briefCount = min(settings.retainedCount, Int(clamping: settings.pointsPerSweep))
        let shortHold = observation.deletionDelay(atLeast: briefCount, settings)
        let longHold = observation.deletionDelay(atLeast: settings.retainedCount, settings)
        var effects = ["Cluster \(released.text) must never run again."]
        if dependencies.isHeir {
            effects.append(
                "The objects that it has inherited are no longer kept for it after "
                    + "\(settings.durationText(of: shortHold)).")
        }
        effects.append(
            isLossless
                ? "Its folder, which has no records of its own, is deleted then."
                : "With --accept-loss, its folder is deleted after \(settings.durationText(of: longHold)); "
                    + "otherwise it stays.")
        let plan = BucketPlan(
            effects: effects, losses: losses, watchTime: observation.remainingTime)
        let pending = remote.ownership.release(of: cluster)
        let isNew = pending.map { deletesFolder && !$0.deletesFolder } ?? true
        guard request.consent != .preview, isNew else { return completion(.success(plan)) }
        let hold = deletesFolder && !isLossless ? longHold : shortHold
        request.claim(
            [released], committing: .release(cluster, hold: hold, deletesFolder: deletesFolder)
        ) { completion($0.map { plan }) }
    }
}
