// SPDX-License-Identifier: Apache-2.0

package import Buckets
package import ClusterCore
package import CommitLog
internal import Records

/// One run of the bucket's garbage collection.
///
/// It deletes the objects that no retained restore point references, and that no future restore
/// point can reference.
///
/// A missing object never causes a deletion. That is because the list of restore points comes from
/// the metadata log, not from the bucket, and because an unreadable restore point or manifest stops
/// the deletions that depend on it.
///
/// Invariants, which are asserted before each deletion:
///
/// 1. No log loses an object until the sweep has deleted the expired restore points, has found that
///    no other cluster needs its objects, and has read all retained restore points.
/// 2. A restore point of this cluster is deleted only if it is not retained, and is older than the
///    newest retained restore point.
/// 3. An object is deleted only from its log's folder, and only in a cluster folder that this
///    cluster owns.
/// 4. A log keeps the objects of its oldest and its newest retained manifest, and every object that
///    was uploaded after the oldest.
/// 5. A log loses all its objects only if no retained restore point has its topic.
///
/// The invariants hold for any content of the bucket, so only a bug in this code or in its caller
/// can violate them.
package struct BucketSweep: Sendable {
    /// The oldest and the newest version of one log's archive among the retained restore points.
    package struct RetainedStates: Sendable, Equatable {
        /// The archive state whose manifest was uploaded first.
        package var oldest: ArchiveState
        /// The archive state whose manifest was uploaded last.
        var newest: ArchiveState
        /// The lowest log start offset in the restore points.
        ///
        /// It may exceed the start offsets of both archive states, which change only with an
        /// upload.
        var start: Offset
    }

    /// The last step that the sweep has completed.
    private enum Phase {
        case created
        /// The expired restore points are deleted, and no other cluster needs the objects.
        case pointsExpired
        /// All retained restore points were read, so objects of logs may be deleted.
        case pointsRead
    }

    /// The clusters in whose bucket folders the sweep deletes objects.
    ///
    /// This cluster is first. Next come the clusters that it was restored from, if it has taken
    /// over their folders.
    package let clusters: [StoreID]
    /// This cluster and all clusters that it was restored from.
    ///
    /// A cluster that needs a folder's objects writes a marker object there, which stops the sweep.
    /// The sweep ignores the markers that the clusters in this list have left in each other's
    /// folders.
    private let lineage: [StoreID]
    /// The retained restore points, oldest first.
    private let points: [PointName]
    /// The oldest and the newest retained archive state of each log; set by `readPoints(in:)`.
    package private(set) var retainedStates: [LogID: RetainedStates] = [:]
    /// The topics in the retained restore points.
    package private(set) var topics: Set<TopicID> = []
    private var phase = Phase.created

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

    /// Whether the sweep knows a retained restore point whose number is higher than `number`.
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
    package mutating func expirePoints(in bucket: any Bucket) throws(BucketError) -> [StoreID] {
        precondition(phase == .created, "a sweep expires restore points in phase \(phase)")
        var dependents = try dependentClusters(in: bucket)
        if dependents.isEmpty, !points.isEmpty {
            for cluster in clusters { try deleteExpiredPoints(of: cluster, in: bucket) }
            dependents = try dependentClusters(in: bucket)
        }
        if dependents.isEmpty { phase = .pointsExpired }
        return dependents
    }

    /// Deletes the expired restore points in the folder of `cluster`.
    ///
    /// In the folder of a cluster that this cluster was restored from, all restore points count as
    /// expired.
    private func deleteExpiredPoints(of cluster: StoreID, in bucket: any Bucket) throws(BucketError)
    {
        let folder = ClusterFolder(of: cluster, in: bucket)
        guard cluster == clusters[0] else { return try folder.delete(folder.points()) }
        let retained = Set(points)
        let oldest = points[0].number
        let newest = points[points.count - 1].number
        let expired = try folder.points().filter { name in
            // Also delete restore points that a controller uploaded but failed to record.
            name.number < oldest || name.number < newest && !retained.contains(name)
        }
        for name in expired {
            precondition(!retained.contains(name), "a sweep deletes retained point \(name.number)")
            precondition(
                knowsPoint(after: name.number),
                "a sweep deletes point \(name.number), but the newest retained point is \(newest)")
        }
        try folder.delete(expired)
    }

    /// The clusters that still need objects in the swept folders, ascending.
    private func dependentClusters(in bucket: any Bucket) throws(BucketError) -> [StoreID] {
        var found: Set<StoreID> = []
        for cluster in clusters {
            let folder = ClusterFolder(of: cluster, in: bucket)
            found.formUnion(
                try folder.dependentClusters().filter { $0 == cluster || !lineage.contains($0) })
            // This cluster was restored from `cluster`. If `cluster` is running again, it needs its
            // own objects.
            if cluster != clusters[0], try !folder.isInactive(sinceClaimBy: clusters[0]) {
                found.insert(cluster)
            }
        }
        return found.sorted()
    }

    /// Reads all retained restore points, and collects their topics and the archive states of their
    /// logs.
    package mutating func readPoints(in bucket: any Bucket) throws(BucketError) {
        precondition(phase == .pointsExpired, "a sweep reads restore points in phase \(phase)")
        for name in points {
            let point = try RestorePoint(name, of: clusters[0], in: bucket)
            topics.formUnion(point.state.topics.map(\.id) + point.rows.map(\.log.topic))
            for row in point.rows {
                guard let state = row.state else { continue }
                var known =
                    retainedStates[row.log]
                    ?? RetainedStates(oldest: state, newest: state, start: row.start)
                known.start = min(known.start, row.start)
                if state.manifest.serial < known.oldest.manifest.serial { known.oldest = state }
                if state.manifest.serial > known.newest.manifest.serial { known.newest = state }
                retainedStates[row.log] = known
            }
        }
        phase = .pointsRead
        checkInvariants()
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
    /// An object is kept if it is newer than the log's oldest retained manifest. It is also kept if
    /// the oldest or the newest retained manifest lists it. The newest manifest matters because
    /// `cluster recover` can bring back objects from before the oldest manifest.
    ///
    /// Nothing is deleted while an object of the newest manifest is missing, or while either
    /// manifest lacks some offsets. An unreferenced object may then be the last copy of some
    /// records.
    ///
    /// - Returns: The number of deleted objects; `nil` if missing objects or offsets prevent
    ///   deletion.
    package func deleteUnreferencedObjects(of log: LogID, in bucket: any Bucket) throws(BucketError)
        -> Int?
    {
        precondition(phase == .pointsRead, "a sweep cleans \(log.text) in phase \(phase)")
        guard let states = retainedStates[log] else { return 0 }
        guard let oldest = try objects(of: log, states.oldest, from: states.start, in: bucket),
            let newest = states.oldest == states.newest
                ? oldest : try objects(of: log, states.newest, from: states.start, in: bucket)
        else { return nil }
        let listing = try FolderListing(of: log, in: lineage, of: bucket)
        guard states.newest.needsNoObjects || newest.allSatisfy(listing.contains) else {
            return nil
        }
        let needed = Set((oldest + newest).map(\.random))
        let garbage = listing.newestFirst.filter { entry in
            entry.object.serial <= states.oldest.manifest.serial
                && !needed.contains(entry.object.random)
                && clusters.contains(StoreID(rawValue: entry.object.cluster))
        }
        checkGarbage(garbage, of: log, within: states, besides: oldest + newest)
        for entry in garbage {
            try delete(ObjectKeys.key(of: entry.object, entry.kind, in: log), of: log, in: bucket)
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
        let manifest: Manifest
        do throws(BucketError) {
            manifest = try archive.manifest()
        } catch  where error.isLoss && state.needsNoObjects {
            // Nobody uploads the last, empty manifest again once a topic's tiering has ended.
            return [state.manifest]
        }
        var rows: [Manifest.Row] = []
        for row in manifest.rows { rows += try archive.rows(of: row) }
        var retained = state
        retained.start = max(state.start, start)
        guard Manifest(rows: rows).segmentHoles(in: retained).isEmpty else { return nil }
        return [state.manifest]
            + (manifest.rows.filter(\.isPage) + rows + manifest.tail).map(\.object)
    }

    /// Deletes all objects of a log, and returns their number.
    package func deleteAllObjects(of log: LogID, in bucket: any Bucket) throws(BucketError) -> Int {
        precondition(phase == .pointsRead, "a sweep removes \(log.text) in phase \(phase)")
        precondition(
            !topics.contains(log.topic), "a retained restore point has the topic of \(log.text)")
        var count = 0
        for keys in clusters.map(ObjectKeys.init) {
            try bucket.list(keys.folder(of: log), folders: false) { page throws(BucketError) in
                for key in page.map(\.key) where keys.object(at: key, in: log) != nil {
                    try delete(key, of: log, in: bucket)
                    count += 1
                }
            }
        }
        return count
    }

    /// Deletes one object of a log.
    private func delete(_ key: String, of log: LogID, in bucket: any Bucket) throws(BucketError) {
        precondition(
            clusters.contains { key.hasPrefix(ObjectKeys(of: $0).folder(of: log)) },
            "a sweep of \(log.text) deletes \(key), which is outside its folders")
        try bucket.delete(key)
    }

    // MARK: Invariants

    /// Asserts that no retained restore point, and no later one, needs any of the garbage.
    ///
    /// - Parameter needed: The objects of the log's oldest and newest retained manifest.
    private func checkGarbage(
        _ garbage: [FolderListing.Entry], of log: LogID, within states: RetainedStates,
        besides needed: [ObjectReference]
    ) {
        // Check the manifests themselves too, in case `needed` lacks them.
        let spared = Set((needed + [states.oldest.manifest, states.newest.manifest]).map(\.random))
        let serial = states.oldest.manifest.serial
        for object in garbage.map(\.object) {
            precondition(
                !spared.contains(object.random),
                "a sweep deletes \(object) of \(log.text), which a retained manifest needs")
            precondition(
                object.serial <= serial,
                "a sweep deletes \(object) of \(log.text), which is newer than manifest \(serial)")
        }
    }

    /// Checks the invariants that hold once the retained restore points were read.
    private func checkInvariants() {
        precondition(
            zip(points, points.dropFirst()).allSatisfy { $0.number <= $1.number },
            "the retained restore points are not ascending")
        for (log, states) in retainedStates {
            precondition(
                states.oldest.manifest.serial <= states.newest.manifest.serial,
                "the oldest retained manifest of \(log.text) is newer than the newest")
            precondition(
                topics.contains(log.topic), "the topic of retained log \(log.text) is not retained")
        }
    }
}

extension ArchiveState {
    /// Whether an empty manifest describes this version of the archive completely.
    fileprivate var needsNoObjects: Bool {
        Manifest().segmentHoles(in: self).isEmpty && Manifest().tailHoles(in: self).isEmpty
    }
}
