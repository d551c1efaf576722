// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import Faults
internal import HostCore
internal import RaftCore
internal import Records

/// The restore point that a restore or a recovery reads from, prepared for looking up the state of
/// each log.
struct RestoreSource: Sendable {
    /// The amount that is added to a partition's assignment number for its restored replica.
    ///
    /// A reassignment during the restore also raises the number. The margin ensures that the
    /// restored replica still has the highest number.
    private static let assignmentMargin: UInt32 = 32

    let point: RestorePoint
    /// The state of each log in the restore point.
    ///
    /// A restore point has two states of each consumer group log. The later state is used here.
    let rows: [LogID: RestorePointRow]

    /// For each log, the serial (upload number) of its manifest in the previous restore point.
    ///
    /// The dictionary is empty unless that restore point was read.
    var earlierManifests: [LogID: ObjectReference.Serial] = [:]
    /// The missing records of the logs that a recovery has checked.
    var losses: [LogID: RestorePlan.Loss] = [:]

    init(_ point: RestorePoint) {
        self.point = point
        rows = Dictionary(point.rows.map { ($0.log, $0) }) { _, later in later }
    }

    /// The clusters whose bucket folders hold objects of the restore point; the cluster that wrote
    /// the restore point is last.
    var clusters: [StoreID] { point.state.remote.ancestors + [point.cluster] }

    /// The restore point's log states, without duplicates and without logs that have no archive.
    var archivedRows: [RestorePointRow] {
        let earlierRows = point.groupLogs.filter { $0.state != rows[$0.log]?.state }
        return (earlierRows + point.laterGroupLogs + point.partitions).filter { $0.state != nil }
    }

    /// Returns the inspection that checks a log's objects in the bucket; `nil` if the log has no
    /// archive.
    func inspection(of row: RestorePointRow, now: Timestamp) -> ArchiveInspection? {
        guard var state = row.state else { return nil }
        state.start = max(state.start, row.start)
        return ArchiveInspection(of: row.log, state, in: clusters, now: now)
    }

    /// Describes the records that an inspection found missing, ignoring those before the log start
    /// offset; `nil` if none are missing.
    func loss(in inventory: ArchiveInventory) -> RestorePlan.Loss? {
        let gaps = inventory.gaps.filter {
            $0.offsets.upperBound > max($0.offsets.lowerBound, inventory.state.start)
        }
        guard let first = gaps.first, let last = gaps.last else { return nil }
        let starts = gaps.map { max($0.offsets.lowerBound, inventory.state.start).rawValue }
        return RestorePlan.Loss(
            log: point.state.name(of: inventory.log) ?? inventory.log.text,
            offsets: starts[0]..<max(starts[0], last.offsets.upperBound.rawValue),
            offsetCount: zip(starts, gaps).reduce(0) {
                $0 &+ $1.1.offsets.upperBound.rawValue - $1.0
            },
            reason: first.reason)
    }

    /// Inspects the objects from which a log is restored; blocks on the bucket.
    ///
    /// - Throws: ``Faults/ErrorCode/dataLoss`` if records are missing, unless they are to be
    ///   skipped.
    func inventory(
        of row: RestorePointRow, skipsMissing: Bool, in bucket: any Bucket, now: Timestamp
    )
        throws(Fault) -> ArchiveInventory?
    {
        guard var inspection = inspection(of: row, now: now), let state = row.state else {
            return nil
        }
        // Verify the tail objects (the entries after the last uploaded segment) now, because a
        // damaged object cannot be skipped once the restore has begun to copy the tail.
        if skipsMissing { inspection.verification = .init(from: state.end.offset) }
        let inventory = try convertingBucketError { () throws(BucketError) in
            try inspection.run(bucket)
        }
        if !skipsMissing, let loss = loss(in: inventory) { throw Fault(.dataLoss, loss.text) }
        return inventory
    }

    /// Whether objects in a replica's latest manifest may already have been deleted from the
    /// bucket.
    ///
    /// Garbage collection keeps the objects of the log's oldest manifest in the retained restore
    /// points, and of all later manifests. So objects may be gone only if the replica's manifest is
    /// older than that.
    func mayHaveDeletedObjects(of replica: SurvivingReplica) -> Bool {
        let log = LogID(replica.group)
        guard let upload = replica.latestUpload, let newest = rows[log]?.state?.manifest.serial
        else {
            return false
        }
        let oldest = min(newest, earlierManifests[log] ?? newest)
        let term = replica.survivor.lastTerm
        switch upload {
        case .inEarlierTerm: return term <= oldest.term
        case .inLastTerm(let sequence):
            return ObjectReference.Serial(term: term, sequence: UInt64(sequence)) < oldest
        }
    }

    /// Chooses the assignment number and the Raft term of a restored partition's first replica.
    ///
    /// The term is higher than every leader epoch that the partition's clients may have seen.
    ///
    /// - Parameters:
    ///   - assignment: The partition's current assignment number; `nil` if it does not exist yet.
    ///   - known: The partition's highest term from sources other than the restore point.
    func seed(
        of log: LogID, on server: UInt32, after assignment: UInt32?, known: Term, attempt: UInt32
    ) -> Restoration.Seed {
        let row = rows[log]
        let last = max(known, row?.term ?? .zero, row?.state?.manifest.serial.term ?? .zero)
        return Restoration.Seed(
            log: log, server: server,
            assignment: (assignment.map { $0 &+ Self.assignmentMargin } ?? 1) &+ attempt,
            term: min(last.rawValue + Survivors.termGap, Term.max.rawValue - 1))
    }
}
