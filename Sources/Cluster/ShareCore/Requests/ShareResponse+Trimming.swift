// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import GroupCore
internal import Records

extension ShareResponse {
    /// Removes the records that were not acquired from the partitions where they are at least half.
    ///
    /// The node responds with whole batches. Its caller trims them, since that may need a thread
    /// that can decompress for long. A batch that cannot be opened stays whole, for the client to
    /// judge.
    ///
    /// - Parameter inflatedSizeMax: The most bytes to decompress, for all partitions together.
    /// - Returns: `false` if a partition has stayed whole because of that limit.
    @discardableResult
    package mutating func trimBatches(inflatedSizeMax: Int) -> Bool {
        var bytesLeft = inflatedSizeMax
        for key in partitions.filter(\.value.isWorthTrimming).keys.sorted() {
            guard let row = partitions[key], let batches = row.batches else { continue }
            do throws(BatchError) {
                partitions[key]?.batches = try batches.selecting(
                    row.acquired.map(\.offsets), inflatedSizeMax: &bytesLeft)
            } catch {
                if case .decompression(.overLimit) = error { return false }
            }
        }
        return true
    }
}

extension ShareResponse.PartitionResult {
    /// Whether at most half of the records in the batches were acquired.
    fileprivate var isWorthTrimming: Bool {
        guard let batches else { return false }
        let sentCount = batches.slices.reduce(0) { $0 + Int(batches.header($1).recordCount) }
        return 2 * acquired.reduce(0) { $0 + $1.offsets.count } <= sentCount
    }
}
