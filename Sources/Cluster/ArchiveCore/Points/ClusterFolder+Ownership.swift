// SPDX-License-Identifier: Apache-2.0

package import Buckets
package import ClusterCore

// Reads who owns a cluster's bucket folder and which clusters have claimed it. Also lists the
// folder's content, and deletes the folder.
extension ClusterFolder {
    /// An object by which another cluster takes ownership of this folder, with
    /// `cordwood remote adopt` or `cordwood remote release`.
    package struct Claim: Sendable, Equatable {
        /// The cluster that has written the claim.
        package var owner: StoreID
        /// The number of the folder's newest restore point when the claim was written.
        ///
        /// A later restore point voids the claim, because it shows that the folder's cluster still
        /// runs.
        package var lastNumber: UInt64

        package init(owner: StoreID, lastNumber: UInt64) {
            self.owner = owner
            self.lastNumber = lastNumber
        }
    }

    // MARK: Published name and interval

    /// Reads the cluster's published name and restore point interval; `nil` if that object is
    /// missing or damaged, or if the cluster ran an earlier Cordwood version.
    package func label() throws(BucketError) -> ClusterLabel? {
        do throws(BucketError) {
            return ClusterLabel(try bucket.get(keys.label, range: 0..<1024))
        } catch  where error.isMissingOrDamaged {
            return nil
        }
    }

    /// Publishes the cluster's name and restore point interval in its folder.
    package func write(_ label: ClusterLabel) throws(BucketError) {
        try bucket.put(keys.label, ObjectContent(label.encoded))
    }

    // MARK: Claims

    /// Lists other clusters' ownership claims on the folder, ascending by restore point number.
    package func claims() throws(BucketError) -> [Claim] {
        try bucket.names(in: keys.claims, folders: false, keys.claim(at:))
            .sorted { ($0.lastNumber, $0.owner) < ($1.lastNumber, $1.owner) }
    }

    /// Claims ownership of a stopped cluster's folder.
    ///
    /// If the stopped cluster has contested an earlier claim with a marker object, this method
    /// removes that marker.
    package func add(_ claim: Claim) throws(BucketError) {
        try bucket.put(keys.key(of: claim), ObjectContent(Array("cordwood-claim-1\n".utf8)))
        try removeMarker(ofDependent: keys.cluster)
    }

    /// Deletes all ownership claims that other clusters have written into the folder.
    package func removeClaims() throws(BucketError) {
        for claim in try claims() { try bucket.delete(keys.key(of: claim)) }
    }

    /// Whether the folder's cluster has been inactive since the cluster `owner` claimed the folder.
    ///
    /// There are two signs of activity. One is a marker object, by which a running cluster contests
    /// the claim and says that it needs its own objects. The other is a new restore point, from an
    /// earlier Cordwood version that ignores claims.
    package func isInactive(sinceClaimBy owner: StoreID) throws(BucketError) -> Bool {
        let lastNumber = try claims().last { $0.owner == owner }?.lastNumber ?? 0
        guard try points().allSatisfy({ $0.number <= lastNumber }) else { return false }
        return try !dependentClusters().contains(keys.cluster)
    }

    /// Writes a marker which says that `dependent` needs the folder's objects, so that they are not
    /// deleted.
    ///
    /// Does nothing if the marker exists, or if the folder has been deleted.
    package func protectObjects(for dependent: StoreID) throws(BucketError) {
        guard try !dependentClusters().contains(dependent), try exists() else { return }
        try addMarker(ofDependent: dependent)
    }

    // MARK: Content

    /// Whether the bucket has anything in the folder.
    package func exists() throws(BucketError) -> Bool { try !entries().isEmpty }

    /// The newest restore point that can be read.
    package func newestPoint() throws(BucketError) -> RestorePoint? {
        for name in try points().reversed() {
            if let point = try point(name) { return point }
        }
        return nil
    }

    /// Reads a restore point; `nil` if it is missing or damaged.
    package func point(_ name: PointName) throws(BucketError) -> RestorePoint? {
        do throws(BucketError) {
            return try RestorePoint(name, of: keys.cluster, in: bucket)
        } catch  where error.isMissingOrDamaged {
            return nil
        }
    }

    /// Reads the header of a restore point; `nil` if it is missing or damaged.
    package func summary(of name: PointName) throws(BucketError) -> RemoteState.Point? {
        do throws(BucketError) {
            return try RestorePoint.header(name, of: keys.cluster, in: bucket)
        } catch  where error.isMissingOrDamaged {
            return nil
        }
    }

    /// The logs that have objects in the cluster's folder, ascending.
    package func logs() throws(BucketError) -> [LogID] {
        try bucket.names(in: keys.logs, folders: true) {
            LogID(text: $0.dropFirst(keys.logs.count).dropLast())
        }.sorted()
    }

    /// The keys and subfolders at the top level of the cluster's folder.
    private func entries() throws(BucketError) -> [String] {
        try bucket.names(in: keys.root, folders: true) { $0 }.sorted()
    }

    // MARK: Removal

    /// Deletes all of the cluster's objects; objects of other programs stay in the folder.
    ///
    /// A cluster can write a marker at any time to say that it needs the objects. A restore writes
    /// a marker before it relies on a restore point. The folder's own cluster writes a marker if it
    /// restarts. So this method looks for markers again before it deletes each log.
    ///
    /// The ownership claims are deleted last, so that an interrupted deletion can be resumed.
    ///
    /// - Returns: `false` if the deletion has stopped because a cluster needs the folder's objects.
    package func remove() throws(BucketError) -> Bool {
        guard try dependentClusters().isEmpty else { return false }
        try delete(points())
        for log in try logs() {
            guard try dependentClusters().isEmpty else { return false }
            try bucket.list(keys.folder(of: log), folders: false) { page throws(BucketError) in
                for key in page.map(\.key) where keys.object(at: key, in: log) != nil {
                    try bucket.delete(key)
                }
            }
        }
        guard try dependentClusters().isEmpty else { return false }
        for other in try Self.clusters(in: bucket) {
            let folder = ClusterFolder(of: other, in: bucket)
            if try folder.dependentClusters().contains(keys.cluster) {
                try folder.removeMarker(ofDependent: keys.cluster)
            }
        }
        for key in try entries() where key == keys.label || keys.isIdentity(key) {
            try bucket.delete(key)
        }
        try removeClaims()
        return true
    }
}
