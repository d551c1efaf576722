// SPDX-License-Identifier: Apache-2.0

internal import Buckets
internal import ClusterCore
internal import CommitLog
internal import Records

/// Finds objects for the entries that a manifest does not list, such as all those of a lost manifest.
///
/// An object has only committed entries and describes itself, so any object of the log's history will do.
/// A ``Sweep`` deletes none while a manifest has holes.
struct ObjectSalvage {
    /// The bytes at the end of an object in which its footer is looked for, in turn.
    private static let footerSizes = [1 << 17, 1 << 22, ObjectReference.sizeMax]
    /// The terms by which a restore or a recovery leads the history that it leaves.
    private static let termGap: UInt64 = 1000
    /// Milliseconds by which a clock can be wrong; stores refuse a larger error.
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
        (self.log, self.state, self.listing, self.bucket) = (log, state, listing, bucket)
        self.now = now
    }

    /// Replaces each missing segment object by a twin, which a failed attempt of its upload has left.
    ///
    /// A manifest that was built from the listing may have named the twin, which a sweep took for garbage.
    func replaceUnlisted(in rows: inout [Manifest.Row]) throws(BucketError) {
        let missing = rows.indices.filter { !listing.contains(rows[$0].object) }
        guard !missing.isEmpty else { return }
        let spare = Dictionary(grouping: candidates(.segment, besides: rows), by: \.object.serial)
        for place in missing {
            let row = rows[place]
            for entry in spare[row.object.serial] ?? []
            where entry.object.cluster == row.object.cluster {
                guard let twin = try describe(entry), twin.first <= row.first, twin.end >= row.end
                else { continue }
                (rows[place].object, rows[place].size) = (twin.object, twin.size)
                break
            }
        }
    }

    private func candidates(_ kind: ObjectKeys.Kind, besides rows: [Manifest.Row])
        -> [FolderListing.Entry]
    {
        let known = Set(rows.map(\.object.random))
        return listing.newestFirst.filter {
            $0.kind == kind && $0.object.serial <= state.manifest.serial
                && !known.contains($0.object.random)
        }
    }

    /// Adds rows until there are no holes or no more objects, the latest upload first; blocks.
    func fill(
        _ rows: inout [Manifest.Row], as kind: ObjectKeys.Kind,
        holes: ([Manifest.Row]) -> [Range<LogPosition>]
    ) throws(BucketError) {
        var open = holes(rows)
        guard !open.isEmpty else { return }
        // The objects of one upload come in any order, and one may fit only once its successor does.
        var waiting: [Manifest.Row] = []
        for entry in candidates(kind, besides: rows) where !open.isEmpty {
            guard let row = try describe(entry) else { continue }
            waiting.append(row)
            while let part = waiting.compactMap({ part(of: $0, in: open, between: rows) }).first {
                rows.place(part)
                open = holes(rows)
            }
            waiting.removeAll { row in !open.contains { $0.overlaps(row.first..<row.end) } }
        }
        for place in rows.indices.dropFirst() {
            rows[place].lastTerm = max(rows[place].lastTerm, rows[place - 1].lastTerm)
        }
    }

    /// The part of a row that fills a hole; `nil` if there is none.
    ///
    /// An object from before a restore or a recovery may continue the history that was left. It is taken
    /// only if the next object begins exactly at its end.
    private func part(
        of row: Manifest.Row, in holes: [Range<LogPosition>], between rows: [Manifest.Row]
    ) -> Manifest.Row? {
        guard let hole = holes.last(where: { $0.overlaps(row.first..<row.end) }) else { return nil }
        let next = rows.first { $0.first >= hole.upperBound && $0.lastTerm > .zero }
        let laterTerm = next?.lastTerm ?? state.manifest.serial.term
        let isSameHistory = laterTerm.rawValue < row.object.serial.term.rawValue + Self.termGap
        guard isSameHistory || row.end == hole.upperBound else { return nil }
        var part = row
        (part.first, part.end) = (max(row.first, hole.lowerBound), min(row.end, hole.upperBound))
        let fits =
            part.first.offset <= part.end.offset && part.end.offset <= hole.upperBound.offset
            && (hole.lowerBound.index == LogIndex(1) || hole.lowerBound.offset <= part.first.offset)
        return fits ? part : nil
    }

    /// The row of an object, from its footer and its last frames; `nil` if it is damaged or gone.
    private func describe(_ entry: FolderListing.Entry) throws(BucketError) -> Manifest.Row? {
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
            // The time of the upload is unknown. Records from the near future may only show that this
            // clock is behind, and an earlier time would let retention delete them too soon.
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
