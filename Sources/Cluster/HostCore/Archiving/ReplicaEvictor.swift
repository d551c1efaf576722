// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import Records
package import Replication

/// Deletes the local copies of archived segments from the replicas of a shard.
///
/// 1. An eviction becomes due, because of local retention, low disk space or a damaged segment.
/// 2. A check reads the segments' objects in the bucket.
/// 3. If the eviction is still due after the check, the segments are evicted.
///
/// Invariant: a segment is evicted only after this replica has read the manifest and the footers of
/// the segment's objects from the bucket. That check must have begun at most ``checkValidity``
/// milliseconds before the eviction.
package final class ReplicaEvictor {
    /// The reason for an eviction.
    private enum Cause {
        case retention
        /// The disk is low on space, and the log's segments before this offset are among the oldest
        /// on the disk.
        case space(Offset)
        /// The segment file at the path is damaged.
        case damage(String)
    }

    /// A failed check of a log's objects, with the archive manifest that the check used.
    private struct Failure {
        let error: BucketError
        let time: Int64
        let manifest: ObjectReference
    }

    /// A check of a log's objects in the bucket that must succeed before segments are evicted.
    private struct RunningCheck {
        let replica: Replica
        let cause: Cause
        let startTime: Int64
        let manifest: ObjectReference
        /// The offset after the segments whose objects are read.
        let end: Offset
    }

    /// Milliseconds for which the result of a check is valid, measured from the start of the check.
    package static let checkValidity: Int64 = 30_000
    /// The most segments that are evicted per second to free disk space.
    private static let evictionsMax = 4

    /// Whether the disk is low on space, so that segments are evicted before their local retention
    /// ends.
    package var isShortOfSpace = false
    /// The bucket in which objects are checked before an eviction; `nil` while the server may not
    /// evict.
    var bucket: (any Bucket)?
    /// Milliseconds before a failed check is retried.
    var retryDelay: Int64 = 5000
    /// The objects in the bucket that are known to be missing or damaged.
    var losses = KnownArchiveLosses()

    private let node: ReplicaNode
    private let repairs: ReplicaRepairs
    /// The evictions that wait for a check of their objects; the most urgent eviction is last.
    private var due: [(group: RaftGroupID, cause: Cause)] = []
    private var running: [RaftGroupID: RunningCheck] = [:]
    private var failures: [RaftGroupID: Failure] = [:]
    /// For each log, the path of the newest damaged segment file that waits for eviction.
    private var damagedSegments: [RaftGroupID: String] = [:]

    init(_ node: ReplicaNode, repairs: ReplicaRepairs) {
        self.node = node
        self.repairs = repairs
    }

    /// The reasons why segments are not being evicted.
    var failureReasons: [String] { failures.values.map(\.error.description) }

    func remove(_ group: RaftGroupID) {
        failures[group] = nil
        damagedSegments[group] = nil
    }

    /// Schedules the eviction of a damaged segment, so that its records are read from the bucket
    /// instead.
    ///
    /// - Returns: Whether the eviction was scheduled. That requires all of the segment's entries to
    ///   be safely archived.
    package func scheduleEviction(ofDamagedSegment path: String, in group: RaftGroupID) -> Bool {
        guard bucket != nil, failures[group]?.error.isLoss != true,
            let replica = node.replica(of: group),
            evictionEnd(for: .damage(path), in: replica) != nil
        else { return false }
        damagedSegments[group] = max(path, damagedSegments[group] ?? path)
        due.append((group, .damage(path)))
        return true
    }

    /// Finds the evictions that are due; called once a second.
    func tick(_ replicas: [Replica]) {
        let oldest = isShortOfSpace ? oldestSegments(of: replicas.filter(mayCheck)) : [:]
        due = replicas.compactMap { replica in
            let group = replica.group
            let causes: [Cause?] = [
                damagedSegments[group].map(Cause.damage), oldest[group].map(Cause.space),
                .retention,
            ]
            let cause = causes.compactMap(\.self).first { evictionEnd(for: $0, in: replica) != nil }
            if case .damage = cause {} else { damagedSegments[group] = nil }
            if cause == nil, mayCheck(replica) { failures[group] = nil }
            return cause.map { (group, $0) }
        }
    }

    /// Picks the oldest evictable segments among all the replicas.
    ///
    /// Returns, for each Raft group with a picked segment, the offset up to which to evict.
    private func oldestSegments(of replicas: [Replica]) -> [RaftGroupID: Offset] {
        let segments = replicas.flatMap { replica in
            node.evictableSegments(of: replica).prefix(Self.evictionsMax).map {
                (time: $0.time, group: replica.group, end: $0.end)
            }
        }
        let oldest = segments.sorted { ($0.time, $0.group, $0.end) < ($1.time, $1.group, $1.end) }
        return Dictionary(
            oldest.prefix(Self.evictionsMax).map { ($0.group, $0.end) }, uniquingKeysWith: max)
    }

    /// The offset up to which segments may be evicted for the given reason; `nil` if no segment
    /// qualifies.
    private func evictionEnd(for cause: Cause, in replica: Replica) -> Offset? {
        switch cause {
        // Keep segments past their local retention while the log has lost objects. The cause of the
        // loss, such as a bucket lifecycle rule, may delete more objects.
        case .retention:
            losses.byGroup[replica.group] == nil ? node.expiredLocalEnd(of: replica) : nil
        case .space(let end): node.evictableSegments(of: replica).last { $0.end <= end }?.end
        case .damage(let path): replica.log.evictionEnd(throughStore: path)
        }
    }

    /// Whether a new check of a replica's objects in the bucket may start now.
    private func mayCheck(_ replica: Replica) -> Bool {
        guard running[replica.group] == nil else { return false }
        guard let failure = failures[replica.group] else { return true }
        let mayBeRepaired =
            failure.error.isLoss && replica.log.archive?.manifest != failure.manifest
        return mayBeRepaired || node.now.milliseconds - failure.time >= retryDelay
    }

    /// Returns the checks of archived objects to run now, each of which precedes an eviction.
    func nextChecks() -> [ArchiveCheck] {
        var checks: [ArchiveCheck] = []
        while running.count < ArchiveCheck.runningMax, let (group, cause) = due.popLast() {
            guard let bucket, let replica = node.replica(of: group), mayCheck(replica),
                let end = evictionEnd(for: cause, in: replica),
                let state = replica.log.retainedArchive
            else { continue }
            running[group] = RunningCheck(
                replica: replica, cause: cause, startTime: node.now.milliseconds,
                manifest: state.manifest, end: end)
            let archive = LogArchive(of: LogID(group), state, from: UncachedSource(bucket))
            let offsets = min(replica.log.localStart, end)..<end
            checks.append(ArchiveCheck(group: group, subject: .eviction(archive, offsets)))
        }
        return checks
    }

    /// Handles the result of a check of archived objects, and evicts the segments if the check has
    /// succeeded.
    func end(_ check: ArchiveCheck, _ error: BucketError?) {
        guard let ended = running.removeValue(forKey: check.group) else {
            preconditionFailure("no check of this group is running")
        }
        let group = check.group
        let replica = ended.replica
        guard node.replica(of: group) === replica, bucket != nil else { return }
        failures[group] = error.map {
            Failure(error: $0, time: node.now.milliseconds, manifest: ended.manifest)
        }
        if let error {
            if error.isLoss, let path = damagedSegments.removeValue(forKey: group) {
                repairs.reportDamage(in: group, segmentPath: path)
            }
            return
        }
        if node.now.milliseconds - ended.startTime <= Self.checkValidity,
            let end = evictionEnd(for: ended.cause, in: replica)
        {
            node.evict(before: min(end, ended.end), from: replica)
            due.insert((group, ended.cause), at: 0)
        }
    }
}
