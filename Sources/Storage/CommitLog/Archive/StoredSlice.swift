// SPDX-License-Identifier: Apache-2.0

package import Disk
package import Records

/// The frames of an object in an archive, for readers.
package struct StoredSlice {
    private let segment: Segment
    private let aborted: AbortedRanges

    /// - Parameter file: The object's header and frames.
    package init(
        _ file: any File, size: UInt64, footer: SliceFooter, maxTimestamp: Timestamp,
        beside snapshot: LogSnapshot
    ) {
        segment = Segment(
            directory: file.path, fileSystem: snapshot.active.fileSystem, store: file,
            header: footer.header, size: size, maxTimestamp: maxTimestamp,
            sparseIndex: footer.index.view)
        aborted = footer.aborted
    }

    /// A log that has only the records of some offsets in this object.
    package func snapshot(of offsets: Range<Offset>, readableUpTo limit: Offset) -> LogSnapshot {
        let end = max(offsets.lowerBound, min(limit, offsets.upperBound))
        return LogSnapshot(
            logStartOffset: offsets.lowerBound, localStart: offsets.lowerBound, archiveEntry: nil,
            highWatermark: end, lastStableOffset: end,
            uncommittedEnd: offsets.upperBound, markersEnd: offsets.upperBound, aborted: aborted,
            damages: [], size: segment.size, cleanOffset: .zero, closed: [], active: segment)
    }
}
