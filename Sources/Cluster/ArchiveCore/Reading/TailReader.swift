// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import ClusterCore
package import CommitLog
internal import Records

/// Reads the archived log entries that come after the last archived segment; blocks.
///
/// A restore copies these entries, which are stored in tail objects, into the new log. If a lost
/// object precedes an intact object, the reader returns skip entries instead of the lost entries. A
/// skip entry covers offsets but holds no records.
package struct TailReader {
    private let archive: LogArchive
    /// The intact objects that have not been opened yet.
    private var rows: ArraySlice<Manifest.Row>
    /// The object that is being read, and the reader of its entries.
    private var current: (entries: SliceEntries, file: ObjectFile)?
    /// The index and the offset of the next entry.
    private var position: LogPosition
    /// The term of the last entry that was read.
    private var term = Term.zero

    package init(_ inventory: ArchiveInventory, in bucket: any Bucket) {
        archive = LogArchive(of: inventory.log, inventory.state, from: UncachedSource(bucket))
        rows =
            inventory.manifest.tail.filter { row in
                !inventory.tailGaps.contains { $0.entries.contains(row.first) }
            }[...]
        position = inventory.state.end
    }

    /// Returns the next entries; an empty array after the last object.
    package mutating func next() throws(BucketError) -> [LogEntry] {
        while true {
            guard var reader = current?.entries, let file = current?.file else {
                guard let row = rows.popFirst() else { return [] }
                let skips = try skipEntries(before: row)
                current = try open(row)
                guard skips.isEmpty else { return skips }
                continue
            }
            let read = Result { () throws(LogError) in try reader.next() }
            let entries = try read.mapError(file.cause).get()
            position = reader.position
            current = entries.isEmpty ? nil : (reader, file)
            guard let last = entries.last else { continue }
            term = last.term
            return entries
        }
    }

    /// Returns skip entries that stand in for any lost entries between the current position and the
    /// start of `row`.
    private mutating func skipEntries(before row: Manifest.Row) throws(BucketError) -> [LogEntry] {
        guard position < row.first else { return [] }
        guard let slice = EmptySlice(over: position..<row.first, term: term) else {
            throw discontinuityError
        }
        position = row.first
        return slice.entries
    }

    /// The error for an object that does not continue the log at the expected position.
    private var discontinuityError: BucketError {
        BucketError(
            .damagedObject, "the tail of \(archive.log.text) does not continue at \(position.index)"
        )
    }

    private func open(_ row: Manifest.Row) throws(BucketError) -> (SliceEntries, ObjectFile) {
        guard position < row.end else { throw discontinuityError }
        let file = try archive.open(row, as: .tail)
        let entries = SliceEntries(
            file, size: row.size, footer: file.footer, entries: position..<row.end, after: term)
        return (entries, file)
    }
}
