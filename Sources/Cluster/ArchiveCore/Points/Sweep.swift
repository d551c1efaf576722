// SPDX-License-Identifier: Apache-2.0

package import Buckets
package import ClusterCore
package import CommitLog
internal import Records

/// One run of the bucket's garbage collection.
///
/// It deletes the objects that no retained restore point references, and that no later restore
/// point can reference.
///
/// A missing object never causes a deletion. The list of restore points comes from the metadata
/// log, not from the bucket. An unreadable restore point or manifest stops the deletions that
/// depend on it.
package struct Sweep: Sendable {
    /// The oldest and the newest version of one log's archive among the retained restore points.
    package struct Bounds: Sendable, Equatable {
        /// The archive state whose manifest was uploaded first.
        package var lowest: ArchiveState
        /// The archive state whose manifest was uploaded last.
        var highest: ArchiveState
        /// The lowest log start offset in the restore points.
        ///
        /// It may be higher than `lowest.start` and `highest.start`.
        var start: Offset
    }

    /// The clusters in whose bucket folders the sweep deletes objects.
    ///
    /// This cluster is first. The clusters that it was restored from follow, if it has taken over
    /// their folders.
    package let clusters: [StoreID]
    /// This cluster and all clusters that it was restored from.
    ///
    /// A marker from any other cluster stops the sweep, since it says that the objects are needed.
    /// The markers that these clusters have left in each other's folders are ignored.
    private let lineage: [StoreID]
    /// The retained restore points, oldest first.
    private let points: [PointName]
    /// The oldest and the newest retained archive state of each log; set by `readPoints(in:)`.
    package private(set) var bounds: [LogID: Bounds] = [:]
    /// The topics in the retained restore points.
    package private(set) var topics: Set<TopicID> = []

    package init(of cluster: StoreID, _ remote: RemoteState) {
        clusters = [cluster] + (remote.ownsAncestors ? remote.ancestors : [])
        lineage = remote.ancestors + [cluster]
        points = remote.points.map(\.name)
    }

    /// Whether the cluster still owns the bucket folders that the sweep covers, and may delete
    /// objects in them.
    package func mayContinue(in remote: RemoteState) -> Bool {
        !remote.isDisputed && !remote.isHolding && (remote.ownsAncestors || clusters.count == 1)
    }

    /// Whether the sweep knows a retained restore point with a higher number.
    package func knowsPoint(after number: UInt64) -> Bool {
        points.last.map { $0.number > number } ?? false
    }

    /// Deletes the restore points that are no longer retained, unless other clusters need objects
    /// in the swept folders.
    ///
    /// A cluster that needs the objects says so with a marker in the folder. This method lists the
    /// markers before and after the deletion. A restore writes its marker and then reads the
    /// restore point. So either the restore finds the restore point deleted, or the second listing
    /// finds the marker.
    ///
    /// - Returns: The clusters that need the objects; the sweep must end if there are any.
    package func expirePoints(in bucket: any Bucket) throws(BucketError) -> [StoreID] {
        let heirs = try heirs(in: bucket)
        guard heirs.isEmpty, let oldest = points.first else { return heirs }
        let kept = Set(points)
        for cluster in clusters {
            let folder = ClusterFolder(of: cluster, in: bucket)
            let newest = points[points.count - 1].number
            try folder.delete(
                folder.points().filter { name in
                    cluster != clusters[0] || name.number < oldest.number
                        // Also delete restore points that a controller uploaded but failed to
                        // record.
                        || name.number < newest && !kept.contains(name)
                })
        }
        return try self.heirs(in: bucket)
    }

    /// The clusters that still need objects in the swept folders, ascending.
    private func heirs(in bucket: any Bucket) throws(BucketError) -> [StoreID] {
        var found: Set<StoreID> = []
        for cluster in clusters {
            let folder = ClusterFolder(of: cluster, in: bucket)
            found.formUnion(try folder.heirs().filter { $0 == cluster || !lineage.contains($0) })
            // If a cluster that this cluster was restored from is running again, it needs its own
            // objects.
            if cluster != clusters[0], try !folder.yields(to: clusters[0]) { found.insert(cluster) }
        }
        return found.sorted()
    }

    /// Reads all retained restore points, and collects their topics and the archive states of their
    /// logs.
    package mutating func readPoints(in bucket: any Bucket) throws(BucketError) {
        for name in points {
            let point = try RestorePoint(name, of: clusters[0], in: bucket)
            topics.formUnion(point.state.topics.map(\.id) + point.rows.map(\.log.topic))
            for row in point.rows {
                guard let state = row.state else { continue }
                var known =
                    bounds[row.log] ?? Bounds(lowest: state, highest: state, start: row.start)
                known.start = min(known.start, row.start)
                if state.manifest.serial < known.lowest.manifest.serial { known.lowest = state }
                if state.manifest.serial > known.highest.manifest.serial { known.highest = state }
                bounds[row.log] = known
            }
        }
    }

    /// The logs that have objects in the swept folders, ascending.
    package func logs(in bucket: any Bucket) throws(BucketError) -> [LogID] {
        var logs: Set<LogID> = []
        for keys in clusters.map(ObjectKeys.init) {
            logs.formUnion(
                try bucket.names(in: keys.logs, folders: true) {
                    LogID(text: $0.dropFirst(keys.logs.count).dropLast())
                })
        }
        return logs.sorted()
    }

    /// Deletes a log's objects that no retained restore point needs.
    ///
    /// An object is deleted only if it is no newer than the log's oldest retained manifest, and
    /// neither that manifest nor the newest lists it. The newest manifest matters because
    /// `cluster recover` can bring back objects from before the oldest manifest.
    ///
    /// Nothing is deleted while an object of the newest manifest is missing, or while either
    /// manifest lacks some offsets. An unreferenced object may then be the last copy of some
    /// records.
    ///
    /// - Returns: The number of deleted objects; `nil` if missing objects or offsets prevent
    ///   deletion.
    package func clean(_ log: LogID, in bucket: any Bucket) throws(BucketError) -> Int? {
        guard let bounds = bounds[log] else { return 0 }
        guard let lowest = try objects(of: log, bounds.lowest, from: bounds.start, in: bucket),
            let highest = bounds.lowest == bounds.highest
                ? lowest : try objects(of: log, bounds.highest, from: bounds.start, in: bucket)
        else { return nil }
        let listing = try FolderListing(of: log, in: lineage, of: bucket)
        guard highest.allSatisfy(listing.contains) else { return nil }
        let needed = Set((lowest + highest).map(\.random))
        let garbage = listing.newestFirst.filter { entry in
            entry.object.serial <= bounds.lowest.manifest.serial
                && !needed.contains(entry.object.random)
                && clusters.contains(StoreID(rawValue: entry.object.cluster))
        }
        for entry in garbage {
            try bucket.delete(ObjectKeys.key(of: entry.object, entry.kind, in: log))
        }
        return garbage.count
    }

    /// Returns all objects of one version of a log's archive; `nil` if its manifest lacks some
    /// offsets at or after `start`.
    private func objects(
        of log: LogID, _ state: ArchiveState, from start: Offset, in bucket: any Bucket
    )
        throws(BucketError) -> [ObjectReference]?
    {
        let archive = LogArchive(of: log, state, from: UncachedSource(bucket))
        let manifest = try archive.manifest()
        var rows: [Manifest.Row] = []
        for row in manifest.rows { rows += try archive.rows(of: row) }
        var retained = state
        retained.start = max(state.start, start)
        guard Manifest(rows: rows).segmentHoles(in: retained).isEmpty else { return nil }
        return [state.manifest]
            + (manifest.rows.filter(\.isPage) + rows + manifest.tail).map(\.object)
    }

    /// Deletes all objects of a log, and returns their number.
    package func remove(_ log: LogID, in bucket: any Bucket) throws(BucketError) -> Int {
        precondition(bounds[log] == nil, "a kept restore point needs the objects of \(log.text)")
        var count = 0
        for keys in clusters.map(ObjectKeys.init) {
            try bucket.list(keys.folder(of: log), folders: false) { page throws(BucketError) in
                for key in page.map(\.key) where keys.object(at: key, in: log) != nil {
                    try bucket.delete(key)
                    count += 1
                }
            }
        }
        return count
    }
}
