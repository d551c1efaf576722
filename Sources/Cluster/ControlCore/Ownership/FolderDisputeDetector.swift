// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import Completions
internal import Faults

/// Detects whether another cluster uses this cluster's bucket folder.
///
/// The detector looks for two kinds of object. The first is a restore point that the cluster state
/// does not list. Such a restore point was written by a clone of this cluster, or by this cluster
/// before its data directories were rolled back to an older state. The second is an ownership
/// claim, which another cluster writes if it considers this cluster lost. Either object causes a
/// dispute event in the metadata log, which stops uploads.
struct FolderDisputeDetector {
    /// The restore points and the latest ownership claim in this cluster's bucket folder.
    private struct Listing: Sendable {
        var points: [PointName]
        /// The cluster that has claimed ownership of this cluster's folder, if any.
        var claimant: StoreID?
    }

    let context: ControlContext
    /// Commits changes of folder ownership to the metadata log.
    let ownership: OwnershipProposals

    private var remote: RemoteState { context.state.remote }

    /// Lists the restore points in the cluster's bucket folder; fails with
    /// ``Faults/Fault/disputed`` if another cluster uses or claims the folder.
    func listRestorePoints(then completion: @escaping Completion<[PointName]>) {
        let cluster = context.clusterID
        let wasDisputed = remote.isDisputed
        context.withBucket { bucket throws(BucketError) in
            let folder = ClusterFolder(of: cluster, in: bucket)
            return Listing(
                points: try folder.points(), claimant: try folder.claims().last?.owner)
        }
        .then { listing, next in
            // Catch up with the metadata log after the listing. The listing may include a restore
            // point that a newer controller has written, which would otherwise be mistaken for
            // another cluster's.
            ownership.proposals.catchUp { next($0.map { listing }) }
        }
        .then { listing, next throws(Fault) in
            // The listing is stale if the dispute has ended meanwhile: `cordwood remote adopt` has
            // removed the claims that the listing shows.
            if wasDisputed, !remote.isDisputed { throw .bucketChanged }
            detectDispute(listing, then: next)
        }
        .run(then: completion)
    }

    /// Fails and records a dispute if the listing shows that another cluster uses this cluster's
    /// bucket folder.
    ///
    /// Otherwise passes the listed restore points to `completion`.
    private func detectDispute(
        _ listing: Listing, then completion: @escaping Completion<[PointName]>
    ) {
        let isForeign = listing.points.contains(where: remote.isForeign)
        guard remote.isDisputed || isForeign || listing.claimant != nil else {
            return dropVanishedPoints(besides: listing.points) {
                completion($0.map { listing.points })
            }
        }
        let number = remote.lastNumber
        let wasDisputed = remote.isDisputed
        Steps(protectNeededObjects)
            .then { (_, next: @escaping Completion<Void>) in
                if wasDisputed, !remote.isDisputed { return removeMarkerAndFail(then: next) }
                recordDispute(with: listing.claimant, at: number, then: next)
            }
            .run { result in completion(.failure(result.failure ?? .disputed)) }
    }

    /// Writes a marker into every bucket folder whose objects this cluster needs, so that no other
    /// cluster deletes those objects.
    private func protectNeededObjects(then completion: @escaping Completion<Void>) {
        let cluster = context.clusterID
        let folders = [cluster] + remote.ancestors + (remote.restoration.map { [$0.source] } ?? [])
        context.withBucket { bucket throws(BucketError) in
            for folder in folders {
                try ClusterFolder(of: folder, in: bucket).protectObjects(for: cluster)
            }
        }
        .run(then: completion)
    }

    /// Fails a check of the bucket folder that ran at the same time as `cordwood remote adopt`.
    ///
    /// The check found a dispute, and so wrote a marker that forbids deletions in the cluster's own
    /// folder. Meanwhile the command has ended the dispute. The command removes that marker, but
    /// may have done so before the check wrote it. So this method removes the marker again.
    private func removeMarkerAndFail(then completion: @escaping Completion<Void>) {
        let cluster = context.clusterID
        context.withBucket { bucket throws(BucketError) in
            try ClusterFolder(of: cluster, in: bucket).removeMarker(ofDependent: cluster)
        }
        .run { result in completion(.failure(result.failure ?? .bucketChanged)) }
    }

    /// Commits that another cluster uses or claims this cluster's folder, which stops uploads.
    private func recordDispute(
        with claimant: StoreID?, at number: UInt64, then completion: @escaping Completion<Void>
    ) {
        if let claimant, ownership.isSupported, remote.ownership.takenBy == nil {
            context.log(
                .error, "another cluster has claimed the objects of this one; uploads stop",
                ["cluster": claimant.text])
            // Skip this change if `cordwood remote adopt` ends the dispute first: that command has
            // removed the other cluster's claim.
            let wasDisputed = remote.isDisputed
            return ownership.commit(
                .taken(by: claimant), if: { $0.isDisputed || !wasDisputed }, then: completion)
        }
        guard !remote.isDisputed else { return completion(.success(())) }
        context.log(.error, "another cluster uses this one's folder in the bucket; uploads stop")
        ownership.proposals.propose(then: completion) { state in
            state.remote.lastNumber == number || claimant != nil ? [ClusterEvent(.dispute)] : []
        }
    }

    /// Drops the oldest retained restore points from the cluster state if they have vanished from
    /// the bucket.
    ///
    /// Dropped restore points count as expired. A restore point that is missing between two
    /// existing restore points stays in the state, and is reported.
    private func dropVanishedPoints(
        besides stored: [PointName], then completion: @escaping Completion<Void>
    ) {
        let cluster = context.clusterID
        let stored = Set(stored)
        let unlisted = Array(remote.points.lazy.map(\.name).prefix { !stored.contains($0) })
        guard !unlisted.isEmpty, ownership.isSupported else { return completion(.success(())) }
        context.withBucket { bucket throws(BucketError) -> UInt64? in
            // Confirm each absence with a read: the restore point may be newer than the listing, or
            // the listing may be stale.
            let folder = ClusterFolder(of: cluster, in: bucket)
            var number: UInt64?
            for name in unlisted {
                guard try folder.summary(of: name) == nil else { break }
                number = name.number
            }
            return number
        }
        .then { number, next in
            guard let number else { return next(.success(())) }
            context.log(
                .error, "restore points have vanished from the bucket", ["through": "\(number)"])
            ownership.commit(.dropPoints(through: number), then: next)
        }
        .run(then: completion)
    }
}
