// SPDX-License-Identifier: Apache-2.0

package import Buckets
package import ClusterCore
package import CommitLog
internal import Records

/// Deletes the objects that no retained restore point references, and that no later restore point
/// can reference.
///
/// A missing object never causes a deletion. The list of restore points comes from the metadata
/// log, and an unreadable restore point or manifest stops the deletions that depend on it.
package struct Sweep: Sendable {
    /// The oldest and the newest archive state of one log among the retained restore points, by
    /// manifest serial.
    package struct Bounds: Sendable, Equatable {
        package var lowest: ArchiveState
        var highest: ArchiveState
        /// The lowest log start offset in the restore points; it may be higher than the start in
        /// the archive states.
        var start: Offset
    }

    /// The clusters in whose bucket folders objects are deleted: this cluster first, then the
    /// clusters that it was restored from, if it has taken over their folders.
    package let clusters: [StoreID]
    /// This cluster and all clusters that it was restored from.
    ///
    /// The markers by which these clusters need each other's objects do not stop the sweep.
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

    /// The number of the newest restore point that the sweep knows.
    package var newestNumber: UInt64 { points.last?.number ?? 0 }

    /// Deletes the restore points that are no longer retained, unless other clusters need objects
    /// in the swept folders.
    ///
    /// A cluster that needs the objects has written an heir marker. The markers are listed before
    /// and after the deletion. A restore writes its marker before it reads a restore point, so it
    /// either finds the restore point deleted or appears in the second listing.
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
                        // A controller uploaded this restore point, but failed before recording it.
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

    /// Deletes a log's unreferenced objects that are no newer than its oldest retained manifest.
    ///
    /// The objects of the newest retained manifest are kept too: after `cluster recover`, that
    /// manifest may descend from a manifest older than the oldest retained. Nothing is deleted
    /// while an object of the newest manifest is missing, or while either manifest has a hole in
    /// its offsets, because an unreferenced object may then be the last copy of some records.
    ///
    /// - Returns: The number of deleted objects; `nil` if a missing object or a hole prevents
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

    /// The objects that an archive state references; `nil` if its manifest has a hole in the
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
