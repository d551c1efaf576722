// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import Records

/// Finds objects in the bucket for the log entries that a manifest does not cover, for example
/// because the manifest is lost.
///
/// Objects contain only committed entries, and each object's footer gives the range of its entries.
/// So any object from the log's current history can fill a hole, which is a range of entries that
/// the manifest lacks. A ``BucketSweep`` deletes no object of a log while the log's manifest has
/// holes.
struct ObjectSalvage {
    /// The read sizes, in bytes, that are tried one after another to find the footer at the end of
    /// an object.
    private static let footerSizes = [1 << 17, 1 << 22, ObjectReference.sizeMax]
    /// The number of Raft terms that a restore or a recovery skips.
    ///
    /// If two terms are at least this far apart, a restore or a recovery is assumed to lie between
    /// them.
    private static let termGap: UInt64 = 1000
    /// The most milliseconds by which this server's clock can be wrong.
    ///
    /// An object store would reject the requests of a server whose clock is further off.
    private static let clockErrorMax: Int64 = 86_400_000

    private let log: LogID
    private let state: ArchiveState
    private let listing: FolderListing
    private let bucket: any Bucket
    private let now: Timestamp

    init(
        of log: LogID, _ state: ArchiveState, _ listing: FolderListing, in bucket: any Bucket,
        now: Timestamp
    ) {
        self.log = log
        self.state = state
        self.listing = listing
        self.bucket = bucket
        self.now = now
    }

    /// Finds objects in the bucket for the log entries that a manifest lacks, and adds them to the
    /// manifest; blocks.
    ///
    /// - Returns: The segment objects that may be duplicates, whether they were added or not.
    func fillHoles(of manifest: inout Manifest) throws(BucketError) -> Set<ObjectReference> {
        let duplicates = try fillHoles(of: &manifest.rows, as: .segment) {
            Manifest(rows: $0).segmentHoles(in: state)
        }
        try fillHoles(of: &manifest.tail, as: .tail) { Manifest(tail: $0).tailHoles(in: state) }
        return duplicates
    }

    /// Completes `rows` with objects of one kind that hold the missing log entries.
    ///
    /// If two objects have different entries at the same index, neither is added, since either may
    /// date from before a rollback of the cluster.
    ///
    /// - Returns: The objects that may be duplicates.
    @discardableResult
    private func fillHoles(
        of rows: inout [Manifest.Row], as kind: ObjectKeys.Kind,
        holes: ([Manifest.Row]) -> [Range<LogPosition>]
    ) throws(BucketError) -> Set<ObjectReference> {
        let missing = holes(rows)
        guard !missing.isEmpty else { return [] }
        let known = Set(rows.map(\.object))
        var found: [Manifest.Row] = []
        var unreadable: [ObjectReference] = []
        for entry in unreferencedObjects(kind, besides: rows) {
            if let row = try rebuildRow(of: entry) {
                found.append(row)
            } else {
                unreadable.append(entry.object)
            }
        }
        let duplicates = PossibleDuplicates.objects(among: found, besides: rows, unreadable)
        // A repair copies a duplicate, which would fail each time for a damaged one.
        var usable: [Manifest.Row] = []
        for row in found where missing.contains(where: (row.first..<row.end).overlaps) {
            if duplicates.contains(row.object), try !isIntact(row, kind) { continue }
            usable.append(row)
        }
        fill(&rows, from: usable, holes: holes)
        let archive = LogArchive(of: log, state, from: UncachedSource(bucket))
        for row in rows where !known.contains(row.object) && !row.object.serial.isRescue {
            for other in found where Self.mayConflict(row.object, other.object) {
                guard try archive.haveConflictingEntries(row, other, as: kind) else { continue }
                rows.removeAll { $0.object == row.object }
                break
            }
        }
        return duplicates
    }

    /// Whether all blocks of an object match their checksums; blocks.
    private func isIntact(_ row: Manifest.Row, _ kind: ObjectKeys.Kind) throws(BucketError) -> Bool
    {
        do throws(BucketError) {
            let source = UncachedSource(bucket)
            let file = try ObjectFile(of: row, as: kind, in: log, from: source)
            for part in file.blocks(file.footer.blockChecksums.indices) {
                _ = try source.block(part)
            }
            return true
        } catch  where error.isLoss {
            return false
        }
    }

    /// Whether two objects may have different log entries at the same index.
    ///
    /// That is possible if the same cluster wrote both, with no restore or recovery between their
    /// terms.
    private static func mayConflict(_ left: ObjectReference, _ right: ObjectReference) -> Bool {
        let terms = [left.serial.term.rawValue, right.serial.term.rawValue].sorted()
        return left != right && left.cluster == right.cluster && terms[1] - terms[0] < termGap
    }

    /// Finds objects in the bucket that can replace lost segment objects; blocks.
    ///
    /// There are two kinds of replacement. A follower may have uploaded its own copy of the lost
    /// records. Or a failed attempt of the original upload may have left a duplicate of the lost
    /// object, which is recognized by its footer's checksum.
    func substitutes(for lost: [Manifest.Row], among rows: [Manifest.Row]) throws(BucketError)
        -> [Manifest.Row]
    {
        let serials = Set(lost.map(\.object.serial))
        let objects = Set(lost.map(\.object))
        let checksums = Set(lost.map(\.object.checksum))
        var found: [Manifest.Row] = []
        for entry in unreferencedObjects(.segment, besides: rows)
        where entry.object.serial.isRescue || serials.contains(entry.object.serial) {
            guard let row = try rebuildRow(of: entry),
                row.object.serial.isRescue || checksums.contains(row.object.checksum)
            else { continue }
            if !row.object.serial.isRescue, try !isIntact(row, .segment) { continue }
            found.append(row)
        }
        var filled = rows.filter { !objects.contains($0.object) }
        fill(&filled, from: found) { Manifest(rows: $0).segmentHoles(in: state) }
        let known = Set(rows.map(\.object))
        return filled.filter { !known.contains($0.object) }
    }

    /// Returns the objects in the bucket that `rows` does not list, newest first.
    ///
    /// Objects that are too new to belong to the inspected archive are left out.
    private func unreferencedObjects(_ kind: ObjectKeys.Kind, besides rows: [Manifest.Row])
        -> [FolderListing
        .Entry]
    {
        let known = Set(rows.map(\.object.random))
        let last = state.manifest.serial
        return listing.newestFirst.filter { entry in
            let serial = entry.object.serial
            let isInHistory =
                serial.isRescue
                ? serial.term.rawValue < last.term.rawValue + Self.termGap : serial <= last
            return entry.kind == kind && isInHistory && !known.contains(entry.object.random)
        }
    }

    /// Adds candidate objects to `rows` until no log entries are missing, or no candidate is left.
    private func fill(
        _ rows: inout [Manifest.Row], from candidates: [Manifest.Row],
        holes: ([Manifest.Row]) -> [Range<LogPosition>]
    ) {
        var remainingHoles = holes(rows)
        guard !remainingHoles.isEmpty else { return }
        // Keep the objects that fill no hole yet: an object may become usable once the next object
        // in log order has been added.
        var waiting: [Manifest.Row] = []
        for row in candidates where !remainingHoles.isEmpty {
            waiting.append(row)
            while let part = waiting.compactMap({
                trimmedRow(of: $0, in: remainingHoles, between: rows)
            })
            .first {
                rows.insertReplacingOverlaps(part)
                remainingHoles = holes(rows)
            }
            waiting.removeAll { row in !remainingHoles.contains { $0.overlaps(row.first..<row.end) }
            }
        }
        for index in rows.indices.dropFirst() {
            rows[index].lastTerm = max(rows[index].lastTerm, rows[index - 1].lastTerm)
        }
    }

    /// Trims an object's manifest row to the log entries that the manifest lacks; `nil` if the row
    /// fills no hole.
    ///
    /// An object from before a restore or a recovery may end with entries that the log has since
    /// discarded. Such an object is used only if it ends exactly where the next object begins.
    private func trimmedRow(
        of row: Manifest.Row, in holes: [Range<LogPosition>], between rows: [Manifest.Row]
    ) -> Manifest.Row? {
        guard let hole = holes.last(where: { $0.overlaps(row.first..<row.end) }) else { return nil }
        let next = rows.first { $0.first >= hole.upperBound && $0.lastTerm > .zero }
        let laterTerm = next?.lastTerm ?? state.manifest.serial.term
        let isSameHistory = laterTerm.rawValue < row.object.serial.term.rawValue + Self.termGap
        guard isSameHistory || row.end == hole.upperBound else { return nil }
        var part = row
        part.first = max(row.first, hole.lowerBound)
        part.end = min(row.end, hole.upperBound)
        let fits =
            part.first.offset <= part.end.offset && part.end.offset <= hole.upperBound.offset
            && (hole.lowerBound.index == LogIndex(1) || hole.lowerBound.offset <= part.first.offset)
        return fits ? part : nil
    }

    /// Rebuilds an object's manifest row from the end of the object; `nil` if the object is damaged
    /// or missing.
    private func rebuildRow(of entry: FolderListing.Entry) throws(BucketError) -> Manifest.Row? {
        let key = ObjectKeys.key(of: entry.object, entry.kind, in: log)
        do throws(BucketError) {
            let (footer, bytes) = try footer(of: key, size: entry.size)
            let size = entry.size - bytes.count
            let file = try ObjectFile(
                key, length: size, footer: footer, from: UncachedSource(bucket))
            let extent = try Result { () throws(LogError) in
                try SliceExtent(of: file, size: UInt64(size), footer: footer)
            }.mapError(file.cause).get()
            guard extent.first < extent.end, size <= UInt32.max else { return nil }
            var object = entry.object
            object.describe(bytes)
            // Retention needs the object's age, but the upload time is unknown. Use the highest
            // record timestamp, even if it is slightly in the future: this server's clock may be
            // behind, and an earlier time would let retention delete the records too soon.
            let isDated =
                extent.maxTimestamp > .none
                && extent.maxTimestamp.milliseconds(since: now) <= Self.clockErrorMax
            return Manifest.Row(
                object: object, size: UInt64(size), first: extent.first, end: extent.end,
                lastTerm: extent.lastTerm, maxTimestamp: extent.maxTimestamp,
                newestTime: isDated ? extent.maxTimestamp : now)
        } catch  where error.isLoss {
            return nil
        }
    }

    /// Finds the footer at the end of an object, and returns it both decoded and as bytes.
    private func footer(of key: String, size: Int) throws(BucketError) -> (SliceFooter, [UInt8]) {
        for count in Self.footerSizes where size > 0 {
            let bytes = try bucket.get(key, range: max(0, size - count)..<size)
            if let found = SliceFooter.find(atEndOf: bytes) {
                return (found.footer, Array(bytes.suffix(found.size)))
            }
            if count >= size { break }
        }
        throw .damaged(key, "it has no footer")
    }
}
