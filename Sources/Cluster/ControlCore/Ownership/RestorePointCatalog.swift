// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
package import ClusterCore
package import Completions
internal import Faults

/// The restore points of one cluster in a bucket, and the other clusters that use its objects.
package struct RestorePointListing: Sendable, Equatable {
    package var cluster: StoreID
    /// Whether `cluster` is the local cluster.
    package var isOwn = false
    /// The cluster's `cluster.name` setting; `nil` if the cluster has not stored it in the bucket.
    package var name: String?
    /// The number of stored restore points.
    package var count: Int
    /// The newest readable restore points, newest first.
    package var points: [RemoteState.Point] = []
    /// The other clusters that use the listed cluster's objects.
    ///
    /// A cluster is left out if the local cluster has a pending `cordwood remote release` for it.
    package var heirs: [StoreID]
    /// The cluster that has claimed the listed cluster's folder with `cordwood remote adopt` or
    /// `cordwood remote release`.
    package var claimant: StoreID?
}

/// Lists the clusters in the bucket, and their restore points.
package struct RestorePointCatalog {
    let context: ControlContext

    /// Lists the restore points of the clusters whose id or name is `wanted`, or of all clusters if
    /// it is `nil`.
    ///
    /// - Parameter limit: The maximum number of restore points to read for each cluster.
    package func list(
        _ wanted: String?, limit: Int, then completion: @escaping Completion<[RestorePointListing]>
    ) {
        let localCluster = context.clusterID
        let released = context.state.remote.ownership.releases.map(\.cluster)
        context.withBucket { bucket throws(BucketError) in
            try Self.clusters(wanted, in: bucket).map { cluster throws(BucketError) in
                try Self.listing(of: cluster, limit: limit, without: released, in: bucket)
            }
        }
        .map { listings throws(Fault) in
            if let wanted, listings.isEmpty { throw .noStoredCluster(named: wanted) }
            var listings = listings
            for index in listings.indices {
                listings[index].isOwn = listings[index].cluster == localCluster
            }
            return listings
        }
        .run(then: completion)
    }

    /// Returns the clusters in the bucket whose id or name is `wanted`; all clusters if it is
    /// `nil`.
    private static func clusters(_ wanted: String?, in bucket: any Bucket) throws(BucketError)
        -> [StoreID]
    {
        if let id = wanted.flatMap({ StoreID(text: $0) }) { return [id] }
        let all = try ClusterFolder.clusters(in: bucket)
        guard let wanted else { return all }
        var named: [StoreID] = []
        for cluster in all where try ClusterFolder(of: cluster, in: bucket).label()?.name == wanted
        {
            named.append(cluster)
        }
        return named
    }

    /// Reads the name, the restore points and the dependent clusters from one cluster's bucket
    /// folder.
    private static func listing(
        of cluster: StoreID, limit: Int, without released: [StoreID], in bucket: any Bucket
    ) throws(BucketError) -> RestorePointListing {
        let folder = ClusterFolder(of: cluster, in: bucket)
        let names = try folder.points()
        var listing = RestorePointListing(
            cluster: cluster, name: try folder.label()?.name, count: names.count,
            heirs: try folder.dependentClusters().filter { !released.contains($0) },
            claimant: try folder.claims().last?.owner)
        for name in names.suffix(max(0, limit)).reversed() {
            // Skip a restore point that has just expired or is damaged.
            if let point = try folder.summary(of: name) { listing.points.append(point) }
        }
        return listing
    }
}
