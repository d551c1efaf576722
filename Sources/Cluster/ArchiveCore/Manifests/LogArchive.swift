// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import Bytes
package import ClusterCore
package import CommitLog
package import Records

/// A reader of one log's objects in the bucket; all methods block.
package struct LogArchive: Sendable {
    package let log: LogID
    /// The version of the archive to read: a reference to its manifest, and its range of offsets.
    package let state: ArchiveState
    /// The bucket, or a cache in front of it.
    let source: any ObjectSource

    package init(of log: LogID, _ state: ArchiveState, from source: any ObjectSource) {
        self.log = log
        self.state = state
        self.source = source
    }

    /// Reads the manifest, and leaves out the objects that lie outside the offsets of `state`.
    package func manifest() throws(BucketError) -> Manifest {
        let stored: Manifest = try source.metadata(
            ObjectPart(state.manifest, .manifest, in: log))
        return stored.clipped(by: state)
    }

    /// Expands a manifest row: returns the rows of the page that it refers to, or `[row]` if it is
    /// not a page.
    package func rows(of row: Manifest.Row) throws(BucketError) -> [Manifest.Row] {
        guard row.isPage else { return [row] }
        let part = row.metadataRange(as: .page, in: log)
        let page: Manifest = try source.metadata(part)
        guard !page.rows.contains(where: \.isPage) else {
            throw .damaged(part.key, "it lists a page")
        }
        return page.rows.clipped(from: state.start, to: row.end)
    }

    /// Opens an object with log entries, for reading as a file.
    package func open(_ row: Manifest.Row, as kind: ObjectKeys.Kind) throws(BucketError)
        -> ObjectFile
    {
        try ObjectFile(of: row, as: kind, in: log, from: source)
    }

    /// Throws unless the bucket has the manifest and the segment objects for a range of offsets.
    ///
    /// This method reads only the footer of each object. The footer is written last, and has the
    /// checksums of all blocks.
    package func requireObjects(for offsets: Range<Offset>) throws(BucketError) {
        var next = max(offsets.lowerBound, state.start)
        for listed in try manifest().rows
        where next < offsets.upperBound && listed.end.offset > next {
            for row in try rows(of: listed)
            where next < offsets.upperBound && (row.first.offset..<row.end.offset).contains(next) {
                _ = try open(row, as: .segment)
                next = row.end.offset
            }
            guard next >= listed.end.offset else { break }
        }
        guard next < offsets.upperBound else { return }
        throw BucketError(.missingObject, "the manifest lists no object with offset \(next)")
    }

    /// Passes each object of the archive to `body`, including the manifest and its pages.
    package func forEachObject(
        _ body: (ObjectReference, ObjectKeys.Kind) throws(BucketError) -> Void
    ) throws(BucketError) {
        let manifest = try manifest()
        try body(state.manifest, .manifest)
        for row in manifest.rows {
            if row.isPage { try body(row.object, .page) }
            for row in try rows(of: row) { try body(row.object, .segment) }
        }
        for row in manifest.tail { try body(row.object, .tail) }
    }
}
