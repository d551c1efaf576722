// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import Completions
internal import Faults

/// Compares the cluster's folder with its state, and begins a dispute if another cluster is at work there.
///
/// A point that the state does not know is from a copy of this cluster, or from before this one was
/// rolled back. A claim is from a cluster that takes this one for lost.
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
            // A state from before the listing may lack a point of the next controller.
            log.proposals.catchUp { next($0.map { listing }) }
        }
        .then { listing, next throws(Fault) in
            // An adoption has removed the claims that were listed.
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
        Steps(addHeirMarkers)
            .then { _, next in recordDispute(with: listing.claimant, at: number, then: next) }
            .run { result in completion(.failure(result.failure ?? .disputed)) }
    }

    /// Becomes an heir of all folders with objects of this cluster, so that no other one deletes them.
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

    private func recordDispute(
        with claimant: StoreID?, at number: UInt64, then completion: @escaping Completion<Void>
    ) {
        if let claimant, log.isSupported, remote.ownership.takenBy == nil {
            context.log(
                .error, "another cluster has claimed the objects of this one; uploads stop",
                ["cluster": claimant.text])
            return log.commit(.taken(by: claimant), then: completion)
        }
        guard !remote.isDisputed else { return completion(.success(())) }
        context.log(.error, "another cluster uses this one's folder in the bucket; uploads stop")
        log.proposals.propose(then: completion) { state in
            state.remote.lastNumber == number || claimant != nil ? [ClusterEvent(.dispute)] : []
        }
    }

    /// Stops counting on the oldest kept points, as far as they are gone.
    ///
    /// For sweeps this is the same as their expiry. A missing point between others stays, and is reported.
    private func dropVanished(
        besides stored: [PointName], then completion: @escaping Completion<Void>
    ) {
        let cluster = context.clusterID
        let stored = Set(stored)
        let unlisted = Array(remote.points.lazy.map(\.name).prefix { !stored.contains($0) })
        guard !unlisted.isEmpty, log.isSupported else { return completion(.success(())) }
        context.inBucket { bucket throws(BucketError) -> UInt64? in
            // A point may be newer than the listing, and a listing may be wrong.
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
