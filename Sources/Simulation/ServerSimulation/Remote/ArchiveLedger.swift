// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import HostCore
internal import RaftCore
internal import Records
internal import Replication
internal import SimulatedDisk

/// Checks a cluster's archives: every retained offset is local or in the committed manifest, and
/// everything exists that this manifest or a kept point names.
final class ArchiveLedger {
    /// The newest committed state of a log.
    private struct Current {
        var state: ArchiveState
        var keys: Set<String>
    }

    /// Whether a copy of the cluster has run, which may have expired the older points.
    var isCopied = false
    /// Whether servers were lost, and with them perhaps the knowledge of some points.
    private(set) var mayHaveLost = false

    /// The point of the last restore that has begun.
    private(set) var restoredPoint: RestorePoint?
    /// Whether that restore leaves out the records of missing objects.
    private(set) var skipsMissing = false

    private let timeline: Timeline
    /// The bucket without its losses, and as it is.
    private let (bucket, stored): (SimulatedBucket, SimulatedBucket)
    private var cluster = ClusterState()
    private var logs: [LogID: Current] = [:]
    private var points: [PointName: Set<String>] = [:]
    /// The keys of logs that were needed at any time.
    private var committed: Set<String> = []
    /// The highest log start that any replica has had.
    private(set) var starts: [LogID: Offset] = [:]

    init(_ timeline: Timeline, _ store: BucketService) {
        (self.timeline, bucket, stored) = (timeline, store.intact, store.bucket)
    }

    /// The keys that a state needs; fails the run unless all exist.
    private func keys(of state: ArchiveState, in log: LogID, for user: String) -> Set<String> {
        var keys: Set<String> = []
        do throws(BucketError) {
            try LogArchive(of: log, state, from: UncachedSource(bucket)).forEachObject {
                object, kind throws(BucketError) in
                let key = ObjectKeys.key(of: object, kind, in: log)
                _ = try bucket.get(key, range: 0..<0)
                keys.insert(key)
                if kind == .page { timeline.mark(.manifestPaged) }
            }
        } catch {
            timeline.fail("\(user) names a lost object: \(error)")
        }
        return keys
    }

    // MARK: Logs

    /// Checks a replica that has changed.
    func check(_ replica: Replica) {
        let (log, id) = (replica.log, LogID(replica.group))
        starts[id] = max(log.logStartOffset, starts[id] ?? .zero)
        if log.localStart > log.logStartOffset {
            timeline.mark(.segmentEvicted)
            if log.snapshot.archive?.end.offset ?? .zero < log.localStart {
                timeline.fail("\(replica.name) has evicted offsets that its archive lacks")
            }
        }
        // A follower's state may be one that a snapshot has clipped.
        guard replica.isReady, log.isArchiveSettled, let state = log.archive, isAlive(id),
            state != logs[id]?.state
        else { return }
        if let known = logs[id]?.state.manifest.serial, state.manifest.serial < known {
            guard replica.raft.term > known.term, !mayHaveLost else { return }
            return timeline.fail("\(replica.name) leads with an outdated archive")
        }
        guard !mayHaveLost || logs[id] != nil || state.manifest.serial.term == replica.raft.term
        else { return }
        logs[id] = Current(state: state, keys: keys(of: state, in: id, for: replica.name))
        committed.formUnion(logs[id]?.keys ?? [])
    }

    private func isAlive(_ log: LogID) -> Bool {
        log.group == .consumerGroups
            ? cluster.clusterID == nil : cluster.topic(id: log.topic) != nil
    }

    /// Allows logs and points to return to an earlier state.
    func noteLoss() { (logs, mayHaveLost) = ([:], true) }

    // MARK: Points

    /// Takes a committed state.
    func note(_ state: ClusterState, of id: StoreID) {
        if state.remote.isDisputed, !cluster.remote.isDisputed {
            timeline.mark(.bucketDisputed)
            if !isCopied, !mayHaveLost { timeline.fail("the bucket is disputed without a cause") }
        }
        skipsMissing = state.remote.restoration?.skipsMissing ?? skipsMissing
        if let restoration = state.remote.restoration, restoration.point != restoredPoint?.name {
            timeline.mark(restoration.importsState ? .restoreBegun : .recoveredFromBucket)
            // The error can only be that of a missing object.
            restoredPoint = try? RestorePoint(restoration.point, of: restoration.source, in: bucket)
            if restoredPoint == nil { timeline.fail("the point of a restore is deleted") }
        }
        let new = state.remote.points.last.flatMap {
            $0.name.number > cluster.remote.points.last?.name.number ?? 0 ? $0.name : nil
        }
        cluster = state
        points = points.filter { name, _ in state.remote.points.contains { $0.name == name } }
        guard let new, !isCopied || !state.remote.isDisputed else { return }
        do throws(BucketError) {
            let point = try RestorePoint(new, of: id, in: bucket)
            var needed: Set = [ObjectKeys(of: id).point(new)]
            for row in point.rows {
                guard let state = row.state else { continue }
                needed.formUnion(keys(of: state, in: row.log, for: "point \(new.number)"))
            }
            points[new] = needed
            timeline.mark(.pointKept)
        } catch {
            timeline.fail("point \(new.number) is kept, and cannot be read: \(error)")
        }
    }

    // MARK: Garbage

    /// Whether a committed manifest names an object.
    func needs(_ key: String) -> Bool { logs.contains { isAlive($0) && $1.keys.contains(key) } }

    func checkDeletion(of key: String) {
        if needs(key) {
            timeline.fail("an object of a committed manifest is deleted: \(key)")
        }
        for point in cluster.remote.points.suffix(isCopied ? 1 : .max)
        where points[point.name]?.contains(key) == true {
            timeline.fail("an object of the kept point \(point.name.number) is deleted: \(key)")
        }
    }

    /// Throws while an object is stored that was in a manifest, and is no longer needed.
    func checkIsSwept() throws(Convergence.Difference) {
        let needed = logs.filter { isAlive($0.key) }.values.reduce(into: Set<String>()) {
            $0.formUnion($1.keys)
        }
        if let key = stored.keys.first(where: { committed.contains($0) && !needed.contains($0) }) {
            throw Convergence.Difference(text: "\(key) is not deleted")
        }
    }
}
