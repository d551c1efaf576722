// SPDX-License-Identifier: Apache-2.0

internal import ArchiveCore
internal import Buckets
internal import CommitLog
internal import Records

extension Range<Offset> {
    /// The parts that are in none of some ranges, ascending.
    func uncovered(by ranges: [Range<Offset>]) -> [Range<Offset>] {
        var (parts, next) = ([Range<Offset>](), lowerBound)
        for range in ranges.filter(overlaps).sorted(by: { $0.lowerBound < $1.lowerBound }) {
            if next < range.lowerBound { parts.append(next..<range.lowerBound) }
            next = Swift.max(next, range.upperBound)
        }
        return next < upperBound ? parts + [next..<upperBound] : parts
    }

    mutating func extend(to end: Offset) {
        self = lowerBound..<Swift.max(upperBound, end)
    }
}

extension Manifest.Row {
    var offsets: Range<Offset> { first.offset..<end.offset }
}

extension LogArchive {
    /// The rows of the segment objects, ascending.
    func segments() throws(BucketError) -> [Manifest.Row] {
        var segments: [Manifest.Row] = []
        for row in try manifest().rows { segments += try rows(of: row) }
        return segments
    }
}
