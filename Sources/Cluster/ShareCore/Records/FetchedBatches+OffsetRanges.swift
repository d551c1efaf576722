// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Records

extension FetchedBatches {
    /// The largest batch that is decompressed on the share node's thread, in decompressed bytes.
    private static let inflatedSizeMax = 8 << 20

    /// The offsets that still have records after compaction, as ranges of consecutive offsets.
    ///
    /// It is `nil` if a batch is too large to decompress.
    var recordOffsetRanges: [Range<Int64>]? {
        var ranges: [Range<Int64>] = []
        /// Adds a record's offset to the ranges; returns `false` to skip the record's content.
        func extendRanges(_ offset: Offset, size: Int) -> Bool {
            let continues = ranges.last?.upperBound == offset.rawValue
            let first = continues ? ranges.removeLast().lowerBound : offset.rawValue
            ranges.append(first..<offset.advanced(by: 1).rawValue)
            return false
        }
        do throws(BatchError) {
            try forEachRecord(inflatedSizeMax: Self.inflatedSizeMax, where: extendRanges) { _ in
                true
            }
            return ranges
        } catch {
            // Without the ranges, the caller delivers all offsets of the batch. Clients then
            // acknowledge the compacted offsets as gaps.
            return nil
        }
    }
}
