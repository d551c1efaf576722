// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import Bytes
package import ClusterCore
package import CommitLog
internal import Records

/// Carries out an ``CommitLog/UploadPlan`` by writing one object to the bucket in each step.
///
/// ```
/// read the previous manifest ─▶ copy salvaged duplicates ─▶ write segment objects
///   ─▶ write tail objects ─▶ write a manifest page, if one is full ─▶ write the new manifest
/// ```
///
/// Invariant: the new manifest lists only objects of the previous manifest, objects of this upload,
/// and a follower's replacements for lost objects. This makes it safe to delete an older object that
/// a committed manifest omits: no later manifest will list that object, unless the committed manifest
/// refers to lost objects. If the previous manifest is lost, an object counts as one of its objects
/// unless it is among the ``PossibleDuplicates``.
package struct Upload: Sendable {
    /// The reason for a failed step.
    package enum Failure: Error {
        case local(LogError)
        case bucket(BucketError)
    }

    /// The purpose of an upload, which determines the initial content of the new manifest.
    package enum Purpose: Sendable {
        /// A normal upload: adds the plan's log entries to the previous manifest.
        case newEntries
        /// A repair: inspects the archive, and uploads the entries of lost objects again.
        case repair(ArchiveInspection)
        /// An upload that accepts data loss: replaces the lost segment objects with empty objects.
        case skipLostRecords(ArchiveInventory)
        /// A follower's upload of segments that the bucket has lost.
        ///
        /// It writes no manifest. The leader finds the objects during its next repair.
        case followerRepair
    }

    package enum Progress: Sendable, Equatable {
        case running
        /// The upload is complete; the leader appends this state to its log.
        case done(ArchiveState)
        /// The upload is complete, and wrote no manifest.
        ///
        /// Either a follower has uploaded segments for the leader to find, or a repair has found no
        /// lost object.
        case unchanged
    }

    /// The number of segment objects that one manifest page lists.
    package static let rowsPerPage = 256

    package let log: LogID
    package let purpose: Purpose
    /// The ranges of the local log to upload.
    package private(set) var plan: UploadPlan
    package private(set) var progress = Progress.running
    /// Whether an upload that replaces lost objects has reached its size limit, so that another
    /// upload must follow.
    package private(set) var isPartial = false
    /// The number of segment objects that one manifest page lists.
    private let rowsPerPage: Int
    private var writer: ObjectWriter
    /// The new manifest so far; `nil` until the previous manifest has been read.
    private var manifest: Manifest?
    /// The ranges of lost entries that still have to be covered with empty objects.
    private var gaps: ArraySlice<Range<LogPosition>> = []
    /// The manifest rows whose objects still have to be copied, because a sweep may delete them.
    private var copies: ArraySlice<Manifest.Row> = []
    /// The slices of the log that still have to be uploaded as segment objects.
    private var segments: ArraySlice<StoreSlice> = []
    /// The slices after the last closed segment that still have to be uploaded, as tail objects.
    private var tail: ArraySlice<StoreSlice> = []

    /// Creates an upload in the Raft term `term`.
    ///
    /// - Parameter seed: The random seed for the objects' keys, which must differ for each upload.
    package init(
        _ plan: UploadPlan, for purpose: Purpose = .newEntries, of log: LogID, in cluster: StoreID,
        term: UInt64, seed: UInt64, rowsPerPage: Int = Self.rowsPerPage
    ) {
        self.plan = plan
        self.purpose = purpose
        self.log = log
        self.rowsPerPage = rowsPerPage
        var serial =
            plan.base?.manifest.serial.next(in: Term(term)) ?? .init(term: Term(term), sequence: 1)
        if case .followerRepair = purpose { serial.sequence = 0 }
        writer = ObjectWriter(
            log: log, cluster: cluster, serial: serial, random: SplitMix64(seed: seed))
        if case .newEntries = purpose, !plan.needsManifest { beginManifest(from: Manifest()) }
    }

    /// Whether this is a follower's upload of records that the bucket has lost.
    package var isFollowerRepair: Bool { writer.serial.isRescue }

    /// Runs the next step; blocks on the disk and on the bucket.
    package mutating func step(_ bucket: any Bucket, pacing: any Pacing = NoPacing())
        throws(Failure)
    {
        precondition(progress == .running, "a step after the last one")
        guard var manifest else {
            return try Self.inBucket { () throws(BucketError) in
                try readPreviousManifest(in: bucket)
            }
        }
        if let row = copies.popFirst() {
            let term = manifest.rows.lastTerm(before: row.first)
            manifest.rows.insertReplacingOverlaps(
                try Self.inBucket { () throws(BucketError) in
                    try writer.putCopy(of: row, after: term, in: bucket)
                })
        } else if let slice = segments.popFirst() {
            let term = manifest.rows.lastTerm(before: slice.first)
            manifest.rows.insertReplacingOverlaps(
                try writer.put(slice, .segment, after: term, in: bucket, pacing: pacing))
        } else if let slice = tail.popFirst() {
            let term = (manifest.tail.last ?? manifest.rows.last)?.lastTerm ?? .zero
            manifest.tail.append(
                try writer.put(slice, .tail, after: term, in: bucket, pacing: pacing))
        } else if isFollowerRepair {
            progress = .unchanged
        } else {
            try Self.inBucket { () throws(BucketError) in
                try putNextMetadataObject(of: &manifest, in: bucket)
            }
        }
        self.manifest = manifest
    }

    /// Reads or inspects the existing archive, and begins the new manifest from it.
    private mutating func readPreviousManifest(in bucket: any Bucket) throws(BucketError) {
        switch purpose {
        case .newEntries:
            guard var base = plan.base else { preconditionFailure("a manifest without a state") }
            base.start = max(base.start, plan.start)
            beginManifest(
                from: try LogArchive(of: log, base, from: UncachedSource(bucket)).manifest())
        case .repair(let inspection):
            let inventory = try inspection.run(bucket)
            // Tail objects hold the entries after the last uploaded segment. Without an intact
            // manifest we cannot tell whether the last tail objects are missing, so upload those
            // entries again.
            let replacesTail = !inventory.tailGaps.isEmpty || inventory.manifestDefect != nil
            isPartial = plan.narrow(
                to: inventory.segmentGaps.map(\.entries), replacesTail: replacesTail)
            if plan.segments.isEmpty, !replacesTail { progress = .unchanged }
            copies = inventory.sweepableRows[...]
            beginManifest(from: inventory.manifest)
        case .skipLostRecords(let inventory):
            gaps = inventory.segmentGaps.map(\.entries)[...]
            beginManifest(from: inventory.manifest)
        case .followerRepair: beginManifest(from: Manifest())
        }
    }

    /// Starts the new manifest from `base`, and queues the plan's slices of the log for upload.
    private mutating func beginManifest(from base: Manifest) {
        let kept = base.tail.filter {
            plan.keepsTail && $0.end > plan.end && $0.first < plan.tailEnd
        }
        manifest = Manifest(rows: base.rows, tail: kept)
        segments = plan.segments[...]
        tail = plan.tail[...]
    }

    /// Writes the next object that holds no records.
    ///
    /// First come the placeholders for lost entries, then any full manifest pages, and finally the
    /// manifest.
    private mutating func putNextMetadataObject(of manifest: inout Manifest, in bucket: any Bucket)
        throws(BucketError)
    {
        let unpaged = manifest.rows.partitionPoint(where: \.isPage)
        if let gap = gaps.popFirst() {
            let term = manifest.rows.lastTerm(before: gap.lowerBound)
            let time = newestTime(of: gap, in: manifest)
            manifest.rows.insertReplacingOverlaps(
                try writer.putEmpty(gap, after: term, agingFrom: time, in: bucket))
        } else if manifest.rows.count - unpaged > rowsPerPage {
            let indices = unpaged..<(unpaged + rowsPerPage)
            let rows = Array(manifest.rows[indices])
            let page = try writer.put(Manifest(rows: rows), .page, in: bucket)
            manifest.rows.replaceSubrange(indices, with: [Manifest.Row(page: page, of: rows)])
        } else {
            progress = .done(try putManifest(manifest, in: bucket))
        }
    }

    /// The time from which retention measures the age of the placeholder for lost entries.
    ///
    /// The placeholder must not expire before the lost records would have. Otherwise the log start
    /// offset passes a consumer, whose reset may skip records that still exist. If the manifest no
    /// longer lists the lost object, the time of the next object counts, or that of the whole archive.
    private func newestTime(of gap: Range<LogPosition>, in manifest: Manifest) -> Timestamp {
        manifest.rows.first { $0.end > gap.lowerBound }?.newestTime
            ?? plan.base?.prefixes.last?.newestTime ?? .none
    }

    /// Uploads the new manifest, and returns the archive state that refers to it.
    private mutating func putManifest(_ manifest: Manifest, in bucket: any Bucket)
        throws(BucketError)
        -> ArchiveState
    {
        var state = ArchiveState(
            manifest: try writer.put(manifest, .manifest, in: bucket), start: plan.start,
            end: plan.end, tailEnd: plan.tailEnd)
        state.tailSize = manifest.tail.reduce(0) { $0 + $1.size }
        state.maxTimestamp = manifest.rows.map(\.maxTimestamp).max() ?? .none
        guard let first = manifest.rows.first else { return state }
        var rows = [first]
        do throws(BucketError) {
            rows = try LogArchive(of: log, state, from: UncachedSource(bucket)).rows(of: first)
        } catch  where error.isLoss {
            // The oldest manifest page is lost, so treat all objects of that page as a single
            // object. Retention then deletes all these objects at once.
        }
        state.prefixes = Self.prefixes(of: rows + manifest.rows.dropFirst())
        return state
    }

    /// Computes the total size and the newest time of the oldest 1, 4, 16… objects, and of all
    /// objects.
    ///
    /// Retention uses these totals instead of reading the manifest. Each upload computes them anew,
    /// so retention needs only a few uploads to reach the end of any object.
    private static func prefixes(of rows: [Manifest.Row]) -> [ArchiveState.Prefix] {
        var prefixes: [ArchiveState.Prefix] = []
        var sum = ArchiveState.Prefix(end: .zero, newestTime: .none, size: 0)
        var next = 1
        for (number, row) in rows.enumerated() {
            sum = .init(
                end: row.end.offset, newestTime: max(sum.newestTime, row.newestTime),
                size: sum.size + row.size)
            let hasRoom = prefixes.count < ArchiveState.prefixesMax - 1
            guard number + 1 == next && hasRoom || number + 1 == rows.count else { continue }
            prefixes.append(sum)
            next *= 4
        }
        return prefixes
    }

    /// Runs a bucket operation, and wraps its error in a `Failure`.
    static func inBucket<Value>(_ body: () throws(BucketError) -> Value) throws(Failure) -> Value {
        try Result(catching: body).mapError(Failure.bucket).get()
    }

    // MARK: Invariants

    /// Checks the invariants that hold after each step.
    package func checkInvariants() {
        guard let manifest else { return }
        manifest.checkInvariants()
        for row in manifest.tail {
            precondition(
                row.end > plan.end, "the tail object at \(row.first) is covered by segment objects")
        }
        guard case .done(let state) = progress else { return }
        precondition(copies.isEmpty, "an upload is done with objects left to copy")
        precondition(segments.isEmpty, "an upload is done with segments left to write")
        precondition(tail.isEmpty, "an upload is done with parts of the tail left to write")
        precondition(gaps.isEmpty, "an upload is done with gaps left to fill")
        for slice in plan.segments {
            precondition(
                manifest.rows.contains { $0.first <= slice.first && slice.first < $0.end },
                "the manifest lacks the uploaded segment at \(slice.first)")
        }
        precondition(
            manifest.rows.count { !$0.isPage } <= rowsPerPage, "a full page is left in the manifest"
        )
        precondition(
            ArchiveState(payload: state.payload) == state, "replicas would reject the new state")
    }
}

extension [Manifest.Row] {
    /// The term of the last record in the rows that end at or before `position`; zero if there is
    /// none.
    fileprivate func lastTerm(before position: LogPosition) -> Term {
        last { $0.end <= position }?.lastTerm ?? .zero
    }
}
