// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import Completions
internal import Faults

/// Compares the cluster's bucket folder with the cluster state, and records a dispute if another
/// cluster uses the folder.
///
/// A restore point that the state does not know was written by a copy of this cluster, or before
/// this cluster was rolled back. An ownership claim was written by a cluster that considers this
/// cluster lost. A dispute stops uploads.
struct FolderInspector {
    private struct Listing: Sendable {
        var points: [PointName]
        /// The cluster that has claimed ownership of this cluster's folder, if any.
        var claimant: StoreID?
    }

    let context: ControlContext
    let log: OwnershipProposals

    private var remote: RemoteState { context.state.remote }

    /// Lists the restore points in the cluster's bucket folder; fails with
    /// ``Faults/Fault/disputed`` if another cluster uses or claims the folder.
    func inspect(then completion: @escaping Completion<[PointName]>) {
        let cluster = context.clusterID
        let wasDisputed = remote.isDisputed
        context.inBucket { bucket throws(BucketError) in
            let folder = ClusterFolder(of: cluster, in: bucket)
            return Listing(
                points: try folder.points(), claimant: try folder.claims().last?.owner)
        }
        .then { listing, next in
            // Catch up with the metadata log after the listing, which may include a restore point
            // that a newer controller has written.
            log.proposals.catchUp { next($0.map { listing }) }
        }
        .then { listing, next throws(Fault) in
            // If the dispute has ended meanwhile, `cordwood remote adopt` has removed the listed
            // claims.
            if wasDisputed, !remote.isDisputed { throw .bucketChanged }
            detectDispute(listing, then: next)
        }
        .run(then: completion)
    }

    private func detectDispute(
        _ listing: Listing, then completion: @escaping Completion<[PointName]>
    ) {
        let isForeign = listing.points.contains(where: remote.isForeign)
        guard remote.isDisputed || isForeign || listing.claimant != nil else {
            return dropVanished(besides: listing.points) { completion($0.map { listing.points }) }
        }
        let number = remote.lastNumber
        let wasDisputed = remote.isDisputed
        Steps(addHeirMarkers)
            .then { (_, next: @escaping Completion<Void>) in
                if wasDisputed, !remote.isDisputed { return yieldToAdoption(then: next) }
                recordDispute(with: listing.claimant, at: number, then: next)
            }
            .run { result in completion(.failure(result.failure ?? .disputed)) }
    }

    /// Writes a marker into every bucket folder whose objects this cluster needs, so that no other
    /// cluster deletes them.
    private func addHeirMarkers(then completion: @escaping Completion<Void>) {
        let cluster = context.clusterID
        let folders = [cluster] + remote.ancestors + (remote.restoration.map { [$0.source] } ?? [])
        context.inBucket { bucket throws(BucketError) in
            for folder in folders {
                try ClusterFolder(of: folder, in: bucket).keep(for: cluster)
            }
        }
        .run(then: completion)
    }

    /// Fails an inspection that has raced with `cordwood remote adopt`, and removes the heir marker
    /// that the inspection wrote into the cluster's own folder.
    ///
    /// The command may have tried to remove that marker before the inspection wrote it.
    private func yieldToAdoption(then completion: @escaping Completion<Void>) {
        let cluster = context.clusterID
        context.inBucket { bucket throws(BucketError) in
            try ClusterFolder(of: cluster, in: bucket).remove(heir: cluster)
        }
        .run { result in completion(.failure(result.failure ?? .bucketChanged)) }
    }

    /// Commits that another cluster uses or claims this cluster's folder, which stops uploads.
    private func recordDispute(
        with claimant: StoreID?, at number: UInt64, then completion: @escaping Completion<Void>
    ) {
        if let claimant, log.isSupported, remote.ownership.takenBy == nil {
            context.log(
                .error, "another cluster has claimed the objects of this one; uploads stop",
                ["cluster": claimant.text])
            // If `cordwood remote adopt` commits first, it has removed the claim, so skip this
            // change.
            let wasDisputed = remote.isDisputed
            return log.commit(
                .taken(by: claimant), if: { $0.isDisputed || !wasDisputed }, then: completion)
        }
        guard !remote.isDisputed else { return completion(.success(())) }
        context.log(.error, "another cluster uses this one's folder in the bucket; uploads stop")
        log.proposals.propose(then: completion) { state in
            state.remote.lastNumber == number || claimant != nil ? [ClusterEvent(.dispute)] : []
        }
    }

    /// Drops the oldest retained restore points from the cluster state if they have vanished from
    /// the bucket.
    ///
    /// Dropped restore points count as expired. A restore point that is missing between two
    /// existing restore points stays in the state, and is reported.
    private func dropVanished(
        besides stored: [PointName], then completion: @escaping Completion<Void>
    ) {
        let cluster = context.clusterID
        let stored = Set(stored)
        let unlisted = Array(remote.points.lazy.map(\.name).prefix { !stored.contains($0) })
        guard !unlisted.isEmpty, log.isSupported else { return completion(.success(())) }
        context.inBucket { bucket throws(BucketError) -> UInt64? in
            // Read each restore point: it may be newer than the listing, or the listing may be
            // stale.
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
            log.commit(.dropPoints(through: number), then: next)
        }
        .run(then: completion)
    }
}
