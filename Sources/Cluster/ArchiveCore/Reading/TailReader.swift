// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import ClusterCore
package import CommitLog
internal import Records

/// Reads the entries in an archive's tail objects, for a restore; blocks.
///
/// Lost objects before the last intact object are replaced by skip entries, which cover their
/// offsets but hold no records.
package struct TailReader {
    private let archive: LogArchive
    private var rows: ArraySlice<Manifest.Row>
    private var current: (entries: SliceEntries, file: ObjectFile)?
    private var position: LogPosition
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
                let skips = try skips(before: row)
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

    private mutating func skips(before row: Manifest.Row) throws(BucketError) -> [LogEntry] {
        guard position < row.first else { return [] }
        guard let slice = EmptySlice(over: position..<row.first, term: term) else { throw mismatch }
        position = row.first
        return slice.entries
    }

    private var mismatch: BucketError {
        BucketError(
            .damagedObject, "the tail of \(archive.log.text) does not continue at \(position.index)"
        )
    }

    private func open(_ row: Manifest.Row) throws(BucketError) -> (SliceEntries, ObjectFile) {
        guard position < row.end else { throw mismatch }
        let file = try archive.open(row, as: .tail)
        let entries = SliceEntries(
            file, size: row.size, footer: file.footer, entries: position..<row.end, after: term)
        return (entries, file)
    }
}
