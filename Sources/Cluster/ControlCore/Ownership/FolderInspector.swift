// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import Completions
internal import Faults

/// Compares the cluster's folder with the cluster state, and opens a dispute if another cluster
/// uses the folder.
///
/// A point that the state does not know was written by a copy of this cluster, or before this
/// cluster was rolled back. A claim was written by a cluster that considers this cluster lost.
struct FolderInspector {
    private struct Listing: Sendable {
        var points: [PointName]
        var claimant: StoreID?
    }

    let context: ControlContext
    let log: OwnershipProposals

    private var remote: RemoteState { context.state.remote }

    /// Continues with the stored points, or fails with ``Faults/Fault/disputed``.
    func inspect(then completion: @escaping Completion<[PointName]>) {
        let cluster = context.clusterID
        let wasDisputed = remote.isDisputed
        context.inBucket { bucket throws(BucketError) in
            let folder = ClusterFolder(of: cluster, in: bucket)
            return Listing(
                points: try folder.points(), claimant: try folder.claims().last?.owner)
        }
        .then { listing, next in
            // Catch up after the listing, which may include a point that a newer controller has
            // written.
            log.proposals.catchUp { next($0.map { listing }) }
        }
        .then { listing, next throws(Fault) in
            // A concurrent adoption has removed the listed claims.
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

    /// Adds this cluster as an heir of every folder with its objects, so that no other cluster
    /// deletes them.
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

    /// Removes the cluster's own heir marker, which a concurrent adoption may have removed before
    /// this inspection wrote it, and fails the inspection.
    private func yieldToAdoption(then completion: @escaping Completion<Void>) {
        let cluster = context.clusterID
        context.inBucket { bucket throws(BucketError) in
            try ClusterFolder(of: cluster, in: bucket).remove(heir: cluster)
        }
        .run { result in completion(.failure(result.failure ?? .bucketChanged)) }
    }

    private func recordDispute(
        with claimant: StoreID?, at number: UInt64, then completion: @escaping Completion<Void>
    ) {
        if let claimant, log.isSupported, remote.ownership.takenBy == nil {
            context.log(
                .error, "another cluster has claimed the objects of this one; uploads stop",
                ["cluster": claimant.text])
            // An adoption that commits first has removed the claim.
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

    /// Drops the oldest retained points from the state if they have vanished from the bucket.
    ///
    /// Sweeps treat dropped points as expired. A missing point between two existing points stays in
    /// the state, and is reported.
    private func dropVanished(
        besides stored: [PointName], then completion: @escaping Completion<Void>
    ) {
        let cluster = context.clusterID
        let stored = Set(stored)
        let unlisted = Array(remote.points.lazy.map(\.name).prefix { !stored.contains($0) })
        guard !unlisted.isEmpty, log.isSupported else { return completion(.success(())) }
        context.inBucket { bucket throws(BucketError) -> UInt64? in
            // Read each point: it may be newer than the listing, or the listing may be stale.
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
