// SPDX-License-Identifier: Apache-2.0

package import Buckets
package import ClusterCore

/// A cluster's folder in a bucket, which is the key prefix of all its objects; all methods block.
///
/// Besides the logs, the folder holds the cluster's identity object and its restore points. A
/// dependent cluster, which needs the folder's objects, writes a marker object there to forbid
/// their deletion. Bucket keys and the command line call a dependent cluster an heir.
package struct ClusterFolder: Sendable {
    package let keys: ObjectKeys
    let bucket: any Bucket

    package init(of cluster: StoreID, in bucket: any Bucket) {
        keys = ObjectKeys(of: cluster)
        self.bucket = bucket
    }

    /// The clusters that have a folder in a bucket, ascending.
    package static func clusters(in bucket: any Bucket) throws(BucketError) -> [StoreID] {
        try bucket.names(in: "", folders: true) { StoreID(text: String($0.dropLast())) }.sorted()
    }

    // MARK: Identity

    /// The content of the identity object, by which the cluster recognizes its bucket.
    private var identity: [UInt8] { Array("cordwood-bucket-1\n\(keys.cluster.text)\n".utf8) }

    /// Writes the identity object, by which the cluster recognizes its bucket.
    package func writeIdentity(token: UInt64) throws(BucketError) {
        try bucket.put(keys.identity(token), ObjectContent(identity))
    }

    /// Throws unless the bucket has the cluster's identity object for a token.
    package func checkIdentity(token: UInt64) throws(BucketError) {
        var cause =
            "check that remote.bucket, remote.prefix and remote.endpoint are those of the other servers"
        do throws(BucketError) {
            guard try bucket.get(keys.identity(token), range: 0..<1024) != identity else { return }
        } catch  where error.reason == .missingObject {
            // The error below covers both a missing object and an object with the wrong content.
        } catch  where error.reason == .bucket {
            cause = error.description
        }
        throw BucketError(
            .bucket, "\(BucketReport.identityMissing) \(keys.identity(token)): \(cause)")
    }

    // MARK: Restore points, and clusters that need the objects

    /// The names of the stored restore points, ascending.
    package func points() throws(BucketError) -> [PointName] {
        try bucket.names(in: keys.points, folders: false, keys.pointName)
            .sorted { ($0.number, $0.random) < ($1.number, $1.random) }
    }

    /// Deletes restore points from the bucket.
    package func delete(_ points: [PointName]) throws(BucketError) {
        for name in points { try bucket.delete(keys.point(name)) }
    }

    /// The clusters that have written a marker to say that they need the folder's objects,
    /// ascending.
    ///
    /// These are usually clusters that were restored from the folder. The folder's own cluster
    /// writes a marker too, if it finds that the folder was used or claimed by another cluster, or
    /// by a copy of itself.
    package func dependentClusters() throws(BucketError) -> [StoreID] {
        try bucket.names(in: keys.dependentMarkers, folders: false) {
            StoreID(text: String($0.dropFirst(keys.dependentMarkers.count)))
        }.sorted()
    }

    /// Writes the marker that says that a cluster needs the folder's objects.
    package func addMarker(ofDependent dependent: StoreID) throws(BucketError) {
        try bucket.put(
            keys.marker(ofDependent: dependent), ObjectContent(Array("cordwood-heir-1\n".utf8)))
    }

    /// Deletes the marker that says that a cluster needs the folder's objects.
    package func removeMarker(ofDependent dependent: StoreID) throws(BucketError) {
        try bucket.delete(keys.marker(ofDependent: dependent))
    }
}

extension Bucket {
    /// Lists the keys under a prefix and parses them; skips the keys of other programs.
    func names<Name>(in prefix: String, folders: Bool, _ name: (String) -> Name?)
        throws(BucketError) -> [Name]
    {
        var names: [Name] = []
        try list(prefix, folders: folders) { page in names += page.compactMap { name($0.key) } }
        return names
    }
}
