// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import Records

extension FetchedBatches {
    /// The maximum decompressed size of a batch that the share node's thread reads, in bytes.
    private static let inflatedSizeMax = 8 << 20

    /// The ranges of consecutive offsets that have records; `nil` if a batch is too large to
    /// decompress.
    var recordRuns: [Range<Int64>]? {
        var runs: [Range<Int64>] = []
        func extendRuns(_ offset: Offset, size: Int) -> Bool {
            let continues = runs.last?.upperBound == offset.rawValue
            let first = continues ? runs.removeLast().lowerBound : offset.rawValue
            runs.append(first..<offset.advanced(by: 1).rawValue)
            return false
        }
        do throws(BatchError) {
            try forEachRecord(inflatedSizeMax: Self.inflatedSizeMax, where: extendRuns) { _ in true
            }
            return runs
        } catch {
            // The caller then delivers all offsets of the batch, and clients acknowledge the
            // compacted offsets as gaps.
            return nil
        }
    }
}
