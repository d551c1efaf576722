// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import Records

/// Entries without records, which stand in for those of lost objects so that readers get past them.
package struct EmptySlice: Sendable {
    /// The most offsets, and the most indexes, of a slice; it then has at most 8,192 frames.
    private static let spanMax = FrameHeader.spanMax << 12

    package let positions: Range<LogPosition>
    /// Skips that cover the positions.
    package private(set) var entries: [LogEntry] = []

    /// Returns `nil` if no log can have these positions.
    package init?(over positions: Range<LogPosition>, term: Term) {
        self.positions = positions
        var offset = positions.lowerBound.offset
        var indexCount = positions.upperBound.index.distance(from: positions.lowerBound.index)
        var offsetCount = positions.upperBound.offset.distance(from: offset)
        guard (1...Self.spanMax).contains(indexCount), (0...Self.spanMax).contains(offsetCount)
        else { return nil }
        while indexCount > 0 {
            let count = min(offsetCount, FrameHeader.spanMax)
            let span = count < offsetCount ? 1 : min(indexCount, FrameHeader.spanMax)
            entries.append(.skip(span: span, from: offset, count: count, term: max(term, Term(1))))
            offset = offset.advanced(by: count)
            (indexCount, offsetCount) = (indexCount - span, offsetCount - count)
        }
        guard offsetCount == 0 else { return nil }
    }

    /// The header and the frames of the slice's object, and its footer.
    package func object(group: UInt64, salt: UInt64) -> (frames: [UInt8], footer: SliceFooter) {
        let header = StoreHeader(
            group: group, salt: salt, baseOffset: positions.lowerBound.offset,
            baseIndex: positions.lowerBound.index, previous: nil, created: .none)
        var (bytes, index) = (header.encoded, header.baseIndex)
        for entry in entries {
            FrameHeader(
                kind: .skip, payloadLength: 0, recordCount: entry.recordCount, group: group,
                salt: salt, index: index, term: entry.term, baseOffset: entry.baseOffset,
                maxTimestamp: entry.maxTimestamp, durableIndex: .zero,
                payloadChecksum: entry.payloadChecksum
            ).append(to: &bytes)
            index = index.advanced(by: entry.span)
        }
        precondition(bytes.count <= SliceFooter.blockSize, "an empty slice of several blocks")
        var footer = SliceFooter(header)
        footer.blockChecksums = [CRC32C.checksum(bytes)]
        return (bytes, footer)
    }
}

extension LogEntry {
    /// A skip over `span` indexes and `count` offsets.
    static func skip(span: Int, from offset: Offset, count: Int, term: Term) -> LogEntry {
        LogEntry(
            term: term, kind: .skip, baseOffset: offset, recordCount: count,
            maxTimestamp: Timestamp(rawValue: Int64(span)), payloadChecksum: CRC32C.checksum([]),
            payload: EntryBytes(copying: []))
    }
}
