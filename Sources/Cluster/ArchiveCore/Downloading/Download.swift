// SPDX-License-Identifier: Apache-2.0

package import Buckets
internal import Bytes
package import ClusterCore
package import CommitLog
internal import Records

/// Downloads one evicted segment from the bucket, a few megabytes in each step.
///
/// ```
/// find the objects in the manifest ──▶ copy their entries ──▶ sync the segment to disk
/// ```
///
/// Each block and each entry is checked against its checksum.
///
/// `@unchecked Sendable`: the caller does not use the download while a step runs.
package final class Download: @unchecked Sendable {
    /// The reason for a failed step.
    package typealias Failure = Upload.Failure

    private enum Phase {
        case listing
        /// The objects that remain to be copied; the next step opens the first object.
        case opening(ArraySlice<Manifest.Row>)
        /// An object is being copied; `then` holds the objects that follow it.
        case copying(SliceEntries, ObjectFile, then: ArraySlice<Manifest.Row>)
        case finished
    }

    /// One step of the download ends after copying this many bytes.
    private static let stepSize = 8 << 20

    /// The local segment that the download fills.
    package private(set) var segment: SegmentDownload
    private let archive: LogArchive
    private let source: ReadAheadSource
    private var phase = Phase.listing

    package init(_ segment: SegmentDownload, of log: LogID, from bucket: any Bucket) {
        let source = ReadAheadSource(bucket)
        self.segment = segment
        self.source = source
        archive = LogArchive(of: log, segment.archive, from: source)
    }

    /// Whether the download is complete, so that the log can install the segment.
    package var isFinished: Bool { if case .finished = phase { true } else { false } }

    /// Runs the next step; blocks on the bucket and on the disk.
    ///
    /// A failure ends the download.
    package func step(pacing: any Pacing = NoPacing()) throws(Failure) {
        var size = 0
        while size < Self.stepSize {
            switch phase {
            case .listing: phase = .opening(try inBucket(findObjects)[...])
            case .opening(let rows): phase = try open(rows, pacing: pacing)
            case .copying(var reader, let file, let rest):
                let read = Result { () throws(LogError) in try reader.next() }
                let entries = try read.mapError { Failure.bucket(file.cause(of: $0)) }.get()
                try write { () throws(LogError) in try segment.add(entries, pacing: pacing) }
                size += entries.reduce(0) { $0 + $1.size }
                phase = entries.isEmpty ? .opening(rest) : .copying(reader, file, then: rest)
            case .finished: return
            }
        }
    }

    /// Finds the objects whose entries come just before the start of the local log, ascending.
    ///
    /// The search goes backwards, and ends with the first object that has records.
    private func findObjects() throws(BucketError) -> [Manifest.Row] {
        var found = [Manifest.Row]()
        var next = segment.end
        for listed in try archive.manifest().rows.reversed() where listed.first < next {
            for row in try archive.rows(of: listed).reversed() where row.first < next {
                guard row.end >= next else { throw missingEntryError(before: next) }
                found.append(row)
                next = row.first
                if next.offset < segment.end.offset { return found.reversed() }
            }
        }
        throw missingEntryError(before: next)
    }

    private func missingEntryError(before position: LogPosition) -> BucketError {
        BucketError(
            .missingObject, "the manifest lists no object with entry \(position.index.previous)")
    }

    /// Opens the next object, or finishes the segment if no object is left.
    private func open(_ rows: ArraySlice<Manifest.Row>, pacing: any Pacing) throws(Failure) -> Phase
    {
        guard let row = rows.first else {
            try write { () throws(LogError) in try segment.finish(pacing: pacing) }
            return .finished
        }
        let file = try inBucket { () throws(BucketError) in try archive.open(row, as: .segment) }
        try write { () throws(LogError) in try segment.begin(objectWith: file.footer, at: row.first)
        }
        source.prefetch(blocks: file.blocks(file.footer.blockChecksums.indices))
        // Stop at the local log's start: an object from another replica may overlap the local entries.
        let reader = SliceEntries(
            file, size: row.size, footer: file.footer,
            entries: row.first..<min(row.end, segment.end), after: .zero)
        return .copying(reader, file, then: rows.dropFirst())
    }

    /// Runs a bucket operation, and wraps its error in a `Failure`.
    private func inBucket<Value>(_ body: () throws(BucketError) -> Value) throws(Failure) -> Value {
        try Result(catching: body).mapError(Failure.bucket).get()
    }

    /// Runs a write to the local segment; invalid entries are reported as a damaged object.
    private func write(_ body: () throws(LogError) -> Void) throws(Failure) {
        do throws(LogError) {
            try body()
        } catch {
            guard case .damaged(let damage) = error else { throw .local(error) }
            throw .bucket(BucketError(.damagedObject, damage.reason))
        }
    }
}
