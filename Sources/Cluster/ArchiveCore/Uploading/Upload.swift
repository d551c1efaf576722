// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import Bytes
package import ClusterCore
package import CommitLog
internal import Records

/// Carries out an ``CommitLog/UploadPlan``, one object in each step.
///
/// ```
/// read the manifest ──▶ put segments ──▶ put the tail ──▶ put a page, if one is full ──▶ put the manifest
/// ```
///
/// Invariant: the new manifest lists only objects of the base's manifest, objects of this upload,
/// and replacements for lost objects. So if a committed manifest has no losses, an object that it
/// does not list and whose serial is no higher will never be referenced again.
package struct Upload: Sendable {
    /// The reason for a failed step.
    package enum Failure: Error {
        case local(LogError)
        case bucket(BucketError)
    }

    /// The reason for an upload, which decides the rows that the new manifest starts with.
    package enum Purpose: Sendable {
        /// Starts with the base's manifest, and appends the plan's entries.
        case continuing
        /// Inspects the base, and replaces its lost objects with the plan's entries.
        case mending(ArchiveInspection)
        /// Starts with an inventory of the base, and replaces its lost segment objects with empty
        /// objects.
        case skipping(ArchiveInventory)
        /// Writes a follower's segments without a manifest; the leader's next mending upload finds
        /// them.
        case rescuing
    }

    package enum Progress: Sendable, Equatable {
        case running
        /// The upload is complete; the leader appends this state to its log.
        case done(ArchiveState)
        /// The upload is complete without a new state: it was a rescue, or it found nothing to mend.
        case unchanged
    }

    /// The number of rows in a page.
    package static let pageCount = 256

    package let log: LogID
    package let purpose: Purpose
    package private(set) var plan: UploadPlan
    package private(set) var progress = Progress.running
    /// Whether a mending upload has reached its size limit, so that another upload must follow.
    package private(set) var isPartial = false
    private let pageCount: Int
    private var writer: ObjectWriter
    /// The new manifest so far; `nil` until the base's manifest has been read.
    private var manifest: Manifest?
    private var gaps: ArraySlice<Range<LogPosition>> = []
    private var segments: ArraySlice<StoreSlice> = []
    private var tail: ArraySlice<StoreSlice> = []

    /// An upload by the leader of a term.
    ///
    /// - Parameter seed: The seed of the objects' names, which must differ for each upload.
    package init(
        _ plan: UploadPlan, for purpose: Purpose = .continuing, of log: LogID, in cluster: StoreID,
        term: UInt64, seed: UInt64, pageCount: Int = Self.pageCount
    ) {
        self.plan = plan
        self.purpose = purpose
        self.log = log
        self.pageCount = pageCount
        var serial =
            plan.base?.manifest.serial.next(in: Term(term)) ?? .init(term: Term(term), sequence: 1)
        if case .rescuing = purpose { serial.sequence = 0 }
        writer = ObjectWriter(
            log: log, cluster: cluster, serial: serial, random: SplitMix64(seed: seed))
        if case .continuing = purpose, !plan.needsManifest { begin(with: Manifest()) }
    }

    package var isRescue: Bool { writer.serial.isRescue }

    /// Runs the next step; blocks on the disk and on the bucket.
    package mutating func step(_ bucket: any Bucket) throws(Failure) {
        precondition(progress == .running, "a step after the last one")
        guard var manifest else {
            return try Self.inBucket { () throws(BucketError) in try readBase(in: bucket) }
        }
        if let slice = segments.popFirst() {
            let term = manifest.rows.lastTerm(before: slice.first)
            manifest.rows.insertReplacingOverlaps(
                try writer.put(slice, .segment, after: term, in: bucket))
        } else if let slice = tail.popFirst() {
            let term = (manifest.tail.last ?? manifest.rows.last)?.lastTerm ?? .zero
            manifest.tail.append(try writer.put(slice, .tail, after: term, in: bucket))
        } else if isRescue {
            progress = .unchanged
        } else {
            try Self.inBucket { () throws(BucketError) in
                try putDescription(of: &manifest, in: bucket)
            }
        }
        self.manifest = manifest
    }

    private mutating func readBase(in bucket: any Bucket) throws(BucketError) {
        switch purpose {
        case .continuing:
            guard var base = plan.base else { preconditionFailure("a manifest without a state") }
            base.start = max(base.start, plan.start)
            begin(with: try LogArchive(of: log, base, from: UncachedSource(bucket)).manifest())
        case .mending(let inspection):
            let inventory = try inspection.run(bucket)
            // Rewrite the tail of a lost manifest too: it may have been longer than the objects
            // that were found.
            let replacesTail = !inventory.tailGaps.isEmpty || inventory.manifestDefect != nil
            isPartial = plan.narrow(
                to: inventory.segmentGaps.map(\.entries), replacesTail: replacesTail)
            if plan.segments.isEmpty, !replacesTail { progress = .unchanged }
            begin(with: inventory.manifest)
        case .skipping(let inventory):
            gaps = inventory.segmentGaps.map(\.entries)[...]
            begin(with: inventory.manifest)
        case .rescuing: begin(with: Manifest())
        }
    }

    private mutating func begin(with base: Manifest) {
        let kept = base.tail.filter {
            plan.keepsTail && $0.end > plan.end && $0.first < plan.tailEnd
        }
        manifest = Manifest(rows: base.rows, tail: kept)
        segments = plan.segments[...]
        tail = plan.tail[...]
    }

    /// Writes the next object without records: an empty object for a gap, a full page, or the manifest.
    private mutating func putDescription(of manifest: inout Manifest, in bucket: any Bucket)
        throws(BucketError)
    {
        let unpaged = manifest.rows.partitionPoint(where: \.isPage)
        if let gap = gaps.popFirst() {
            let term = manifest.rows.lastTerm(before: gap.lowerBound)
            manifest.rows.insertReplacingOverlaps(try writer.putEmpty(gap, after: term, in: bucket))
        } else if manifest.rows.count - unpaged > pageCount {
            let indices = unpaged..<(unpaged + pageCount)
            let rows = Array(manifest.rows[indices])
            let page = try writer.put(Manifest(rows: rows), .page, in: bucket)
            manifest.rows.replaceSubrange(indices, with: [Manifest.Row(page: page, of: rows)])
        } else {
            progress = .done(try finish(manifest, in: bucket))
        }
    }

    private mutating func finish(_ manifest: Manifest, in bucket: any Bucket) throws(BucketError)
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
            // Continue without the lost page's rows; retention then deletes the page as a whole.
        }
        state.prefixes = Self.prefixes(of: rows + manifest.rows.dropFirst())
        return state
    }

    /// The prefixes of 1, 4, 16… rows and of all rows, so that retention reaches any offset in a
    /// few uploads.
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
        precondition(segments.isEmpty, "an upload is done with segments left to write")
        precondition(tail.isEmpty, "an upload is done with parts of the tail left to write")
        precondition(gaps.isEmpty, "an upload is done with gaps left to fill")
        for slice in plan.segments {
            precondition(
                manifest.rows.contains { $0.first <= slice.first && slice.first < $0.end },
                "the manifest lacks the uploaded segment at \(slice.first)")
        }
        precondition(
            manifest.rows.count { !$0.isPage } <= pageCount, "a full page is left in the manifest")
        precondition(
            ArchiveState(payload: state.payload) == state, "replicas would reject the new state")
    }
}

extension [Manifest.Row] {
    fileprivate func lastTerm(before position: LogPosition) -> Term {
        last { $0.end <= position }?.lastTerm ?? .zero
    }
}
