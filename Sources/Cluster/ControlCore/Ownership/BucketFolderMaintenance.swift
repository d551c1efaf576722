// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import Completions
internal import Faults

/// The controller's background work on the cluster folders in the bucket.
///
/// - It publishes this cluster's name and restore point interval.
/// - It deletes the restore points that this cluster made while it was still empty, before it was
///   restored.
/// - It keeps other clusters from deleting the objects that this cluster was restored from.
/// - It carries out each pending `cordwood remote release` once its delay has passed.
final class BucketFolderMaintenance {
    /// The outcome of an attempt to carry out a pending `cordwood remote release`.
    ///
    /// `stillRunning` means that the released cluster is still running, and `stillNeeded` that
    /// another cluster still needs its objects.
    private enum ReleaseOutcome: Sendable {
        case done, stillRunning, stillNeeded
    }

    private let context: ControlContext
    /// Commits changes of folder ownership to the metadata log.
    private let ownership: OwnershipProposals
    /// Whether a call of `run(after:then:)` is in progress.
    private var isRunning = false
    /// The token (random id) of the bucket in which this server has published the cluster's name
    /// and restore point interval.
    private var labeledToken: UInt64?

    init(_ context: ControlContext, _ ownership: OwnershipProposals) {
        self.context = context
        self.ownership = ownership
    }

    private var remote: RemoteState { context.state.remote }

    /// Runs the maintenance that is due.
    ///
    /// If the previous call is still in progress, returns without calling `completion`.
    ///
    /// - Parameter points: The restore points in the cluster's bucket folder. The caller must have
    ///   checked that no other cluster uses the folder.
    func run(after points: [PointName], then completion: @escaping Completion<Void>) {
        guard !isRunning else { return }
        isRunning = true
        Steps(writeLabel)
            .then { [self] _, next in deleteEmptyPoints(among: points, then: next) }
            .then { [self] _, next in maintainAncestorFolders(then: next) }
            .then { [self] _, next in carryOutReleases(then: next) }
            .run { [self] result in
                isRunning = false
                completion(result)
            }
    }

    /// Publishes the cluster's name and restore point interval in its folder, once for each bucket.
    private func writeLabel(then completion: @escaping Completion<Void>) {
        let cluster = context.clusterID
        let token = remote.token
        guard let settings = context.settings.bucket, labeledToken != token else {
            return completion(.success(()))
        }
        let label = ClusterLabel(name: settings.clusterName, interval: settings.interval)
        context.withBucket { bucket throws(BucketError) in
            try ClusterFolder(of: cluster, in: bucket).write(label)
        }
        .map { [self] _ in labeledToken = token }
        .run(then: completion)
    }

    /// Deletes the empty restore points that this cluster made before it was restored, so that
    /// nobody mistakes them for a backup.
    private func deleteEmptyPoints(
        among points: [PointName], then completion: @escaping Completion<Void>
    ) {
        let cluster = context.clusterID
        guard let origin = remote.ownership.origin else { return completion(.success(())) }
        let empty = points.filter { $0.number <= origin.lastEmptyNumber }
        guard !empty.isEmpty else { return completion(.success(())) }
        context.withBucket { bucket throws(BucketError) in
            try ClusterFolder(of: cluster, in: bucket).delete(empty)
        }
        .run(then: completion)
    }

    /// Maintains the bucket folders of the clusters that this cluster was restored from.
    ///
    /// Each folder needs a marker that says that this cluster uses the folder's objects; a missing
    /// marker is written again. If this cluster has taken over the folders, but one of their former
    /// owners turns out to be running, this cluster gives the folders up.
    private func maintainAncestorFolders(then completion: @escaping Completion<Void>) {
        let cluster = context.clusterID
        let ancestors = remote.ancestors
        let isOwner = remote.ownsAncestors
        guard !ancestors.isEmpty else { return completion(.success(())) }
        context.withBucket { bucket throws(BucketError) -> StoreID? in
            var running: StoreID?
            for ancestor in ancestors {
                let folder = ClusterFolder(of: ancestor, in: bucket)
                try folder.protectObjects(for: cluster)
                if isOwner, try !folder.isInactive(sinceClaimBy: cluster) { running = ancestor }
            }
            return running
        }
        .then { [self] running, next in
            guard let running, ownership.isSupported else { return next(.success(())) }
            context.log(
                .warning, "an adopted cluster may still run; its objects are left alone",
                ["cluster": running.text])
            ownership.commit(.leaveAncestors, then: next)
        }
        .run(then: completion)
    }

    /// Carries out each pending `cordwood remote release` whose delay has passed.
    private func carryOutReleases(then completion: @escaping Completion<Void>) {
        let due = remote.ownership.releases.filter { $0.dueNumber <= remote.lastNumber }
        forEach(due, then: completion, run: carryOut)
    }

    /// Stops keeping objects for a cluster that the operator has declared gone.
    ///
    /// That cluster's bucket folder is deleted too if the release asks for it. Nothing changes if
    /// the cluster turns out to be running.
    private func carryOut(_ release: Ownership.Release, then completion: @escaping Completion<Void>)
    {
        let cluster = context.clusterID
        let ancestors = remote.ancestors
        context.withBucket { bucket throws(BucketError) -> ReleaseOutcome in
            let folder = ClusterFolder(of: release.cluster, in: bucket)
            guard try folder.isInactive(sinceClaimBy: cluster) else { return .stillRunning }
            for used in ancestors + [cluster] {
                try ClusterFolder(of: used, in: bucket).removeMarker(ofDependent: release.cluster)
            }
            guard release.deletesFolder else { return .done }
            return try folder.remove() ? .done : .stillNeeded
        }
        .then { [self] outcome, next in commitOutcome(outcome, of: release, then: next) }
        .run(then: completion)
    }

    /// Removes a pending `cordwood remote release` from the cluster state if the release has taken
    /// effect, or if the released cluster is still running.
    private func commitOutcome(
        _ outcome: ReleaseOutcome, of release: Ownership.Release,
        then completion: @escaping Completion<Void>
    ) {
        let id = release.cluster.text
        switch outcome {
        case .stillNeeded: return completion(.success(()))
        case .done: context.log(.notice, "a release has taken effect", ["cluster": id])
        case .stillRunning:
            context.log(
                .warning, "a released cluster still runs; its objects stay", ["cluster": id])
        }
        ownership.commit(
            .endRelease(release.cluster),
            if: { $0.ownership.release(of: release.cluster) == release }, then: completion)
    }
}
