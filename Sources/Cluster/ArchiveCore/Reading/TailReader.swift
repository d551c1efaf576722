// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import ClusterCore
package import CommitLog
internal import Records

/// Reads the entries of an archive from its tiered end on, for a restore; blocks.
package struct TailReader {
    private let archive: LogArchive
    private var rows: ArraySlice<Manifest.Row>
    private var current: (entries: SliceEntries, file: ObjectFile)?
    private var position: LogPosition
    private var term = Term.zero

    package init(_ archive: LogArchive) throws(BucketError) {
        self.archive = archive
        rows = try archive.manifest().tail[...]
        position = archive.state.end
    }

    /// The next entries; none after the tail's end.
    package mutating func next() throws(BucketError) -> [LogEntry] {
        while position < archive.state.tailEnd {
            if current == nil { current = try open() }
            guard var reader = current?.entries, let file = current?.file else { break }
            let read = Result { () throws(LogError) in try reader.next() }
            let entries = try read.mapError(file.cause).get()
            (position, current) = (reader.position, entries.isEmpty ? nil : (reader, file))
            guard let last = entries.last else { continue }
            term = last.term
            return entries
        }
        return []
    }

    private mutating func open() throws(BucketError) -> (SliceEntries, ObjectFile) {
        guard let row = rows.popFirst(), row.first <= position, position < row.end else {
            throw BucketError(
                .missingObject, "the manifest of \(archive.log.text) lacks entry \(position.index)")
        }
        let file = try archive.open(row, as: .tail)
        let entries = SliceEntries(
            file, size: row.size, footer: file.footer, entries: position..<row.end, after: term)
        return (entries, file)
    }
}
