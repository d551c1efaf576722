// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import ClusterCore
package import CommitLog
package import Records

/// The list of a log's objects in the bucket, in log order, with one row for each object.
///
/// A segment object holds entries of a closed segment. A tail object holds entries that come after
/// the last segment object.
///
/// The rows of older segments move to pages, so that uploads and readers handle only a few hundred
/// rows, however long the log is. A page is a separate object in the format of a manifest, but
/// without tail rows.
///
/// ```
/// position  size  field of the manifest
///        0     4  magic "CWMF"
///        4     4  version = 1
///        8     …  list of rows for pages and segment objects
///              …  list of rows for tail objects
///
/// position  size  field of a row
///        0     1  1 for a page, otherwise 0
///        1    48  reference to the object
///       49     8  size in bytes, without the footer
///       57    16  index and offset of the first entry
///       73    16  index and offset after the last entry
///       89     8  term of the last record
///       97     8  highest record timestamp
///      105     8  time from which retention measures the age
/// ```
package struct Manifest: ObjectMetadata, Equatable, ByteCodable {
    /// The description of one object in a manifest: which log entries it covers, and their size.
    package struct Row: Sendable, Equatable {
        /// Whether the object is a page, which holds the manifest rows of older segments.
        package var isPage = false
        package var object: ObjectReference
        /// The object's size in bytes without its footer; for a manifest page, the total size of
        /// the objects that it lists.
        package var size: UInt64
        /// The index and the offset of the object's first log entry.
        package var first: LogPosition
        /// The index and the offset after the object's last log entry.
        package var end: LogPosition
        /// The term of the last record before `end`.
        package var lastTerm: Term
        package var maxTimestamp: Timestamp
        /// The time from which retention measures the object's age.
        package var newestTime: Timestamp
    }

    private static let magicValue: UInt32 = 0x4357_4d46
    private static let versionValue: UInt32 = 1

    /// The rows for closed segments: first the pages, then the segments that no page lists yet.
    package var rows: [Row] = []
    /// The rows for tail objects, which hold the log entries after the last archived segment.
    package var tail: [Row] = []

    package init(rows: [Row] = [], tail: [Row] = []) {
        self.rows = rows
        self.tail = tail
    }

    /// The ranges of retained log entries that are missing from the manifest's segment objects.
    ///
    /// `state` gives the log start only as an offset, not as an index. So a missing range at the
    /// log start is given the lowest possible index, 1.
    func segmentHoles(in state: ArchiveState) -> [Range<LogPosition>] {
        let start = LogPosition(index: LogIndex(1), offset: state.start)
        return rows.holes(from: start, to: state.end).filter {
            max($0.lowerBound.offset, state.start) < $0.upperBound.offset
        }
    }

    /// The ranges of uploaded log entries that are missing from the manifest's tail objects.
    func tailHoles(in state: ArchiveState) -> [Range<LogPosition>] {
        tail.holes(from: state.end, to: state.tailEnd)
    }

    /// Returns the manifest without the objects that lie outside the offsets of `state`.
    func clipped(by state: ArchiveState) -> Manifest {
        var manifest = Manifest(rows: rows.clipped(from: state.start, to: state.end))
        manifest.tail = tail.clipped(from: .zero, to: state.tailEnd).filter { $0.end > state.end }
        return manifest
    }

    /// Checks that the listed objects are in log order and do not overlap, and that the manifest
    /// pages come first.
    func checkInvariants() {
        for list in [rows, tail] {
            for row in list {
                precondition(row.first < row.end, "the row at \(row.first) has no entries")
                precondition(
                    row.first.offset <= row.end.offset,
                    "the offsets of the row at \(row.first) fall")
            }
            for (left, right) in zip(list, list.dropFirst()) {
                precondition(left.end <= right.first, "two rows have the entry at \(right.first)")
                precondition(
                    left.end.offset <= right.first.offset,
                    "two rows have the offset \(right.first.offset)")
            }
        }
        precondition(
            !rows.drop(while: \.isPage).contains(where: \.isPage), "a page follows a segment object"
        )
        precondition(!tail.contains(where: \.isPage), "the tail lists a page")
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(Self.magicValue)
        bytes.write(Self.versionValue)
        bytes.write(rows)
        bytes.write(tail)
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        try reader.expect(Self.magicValue)
        try reader.expect(Self.versionValue)
        rows = try reader.read()
        tail = try reader.read()
        for list in [rows, tail] {
            var size: UInt64 = 0
            for (index, row) in list.enumerated() {
                size += row.size
                let before = index == 0 ? row.first : list[index - 1].end
                guard size <= ArchiveState.sizeMax, before <= row.first,
                    before.offset <= row.first.offset
                else { throw ByteReader.Malformed() }
            }
        }
    }
}

extension Manifest.Row {
    /// Creates the manifest row for a page that lists `rows`, which must not be empty.
    init(page object: ObjectReference, of rows: [Manifest.Row]) {
        self = rows[rows.count - 1]
        isPage = true
        self.object = object
        first = rows[0].first
        for row in rows.dropLast() {
            size += row.size
            maxTimestamp = max(maxTimestamp, row.maxTimestamp)
            newestTime = max(newestTime, row.newestTime)
        }
    }

    /// The byte range of the object's metadata.
    ///
    /// That is the footer of an object with log entries, or the whole of a manifest page.
    func metadataRange(as kind: ObjectKeys.Kind, in log: LogID) -> ObjectPart {
        ObjectPart(object, kind, in: log, at: isPage ? 0 : Int(size))
    }
}

extension Manifest.Row: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        isPage = try reader.read()
        object = try reader.read()
        size = try reader.read()
        first = try reader.read()
        end = try reader.read()
        lastTerm = try reader.read()
        maxTimestamp = try reader.read()
        newestTime = try reader.read()
        guard first < end, first.offset <= end.offset, lastTerm <= .max,
            size <= (isPage ? ArchiveState.sizeMax : UInt64(UInt32.max))
        else { throw ByteReader.Malformed() }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(isPage)
        bytes.write(object)
        bytes.write(size)
        bytes.write(first)
        bytes.write(end)
        bytes.write(lastTerm)
        bytes.write(maxTimestamp)
        bytes.write(newestTime)
    }
}

extension [Manifest.Row] {
    /// Inserts a row in log order, and trims or removes the rows that it overlaps.
    mutating func insertReplacingOverlaps(_ row: Manifest.Row) {
        let first = partitionPoint { $0.end <= row.first }
        let indices = first..<Swift.max(first, partitionPoint { $0.first < row.end })
        var before = self[indices].first
        var after = self[indices].last
        before?.end = row.first
        after?.first = row.end
        replaceSubrange(
            indices, with: [before, row, after].compactMap(\.self).filter { $0.first < $0.end })
    }

    /// The ranges of log entries from `start` to `end` that no listed object covers.
    fileprivate func holes(from start: LogPosition, to end: LogPosition) -> [Range<LogPosition>] {
        zip([start] + map(\.end), map(\.first) + [end]).filter { $0 < $1 }.map { $0..<$1 }
    }

    /// Returns the rows for the part of the log from `start` up to `end`.
    ///
    /// Unless `start` is offset 0, the result leaves out objects without records at the beginning
    /// of that part.
    func clipped(from start: Offset, to end: LogPosition) -> [Manifest.Row] {
        var rows = filter { ($0.end.offset > start || start == .zero) && $0.first < end }
        if let last = rows.indices.last { rows[last].end = Swift.min(rows[last].end, end) }
        return rows.filter { $0.end.offset > start || start == .zero }
    }
}

extension ObjectPart {
    /// Creates the byte range of an object's metadata, which begins at `position`.
    ///
    /// The metadata is a footer, or the whole of a manifest or a manifest page.
    init(_ object: ObjectReference, _ kind: ObjectKeys.Kind, in log: LogID, at position: Int = 0) {
        self.init(
            key: ObjectKeys.key(of: object, kind, in: log),
            range: position..<(position + object.size),
            checksum: object.checksum)
    }
}
