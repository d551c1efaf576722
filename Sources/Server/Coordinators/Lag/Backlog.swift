// SPDX-License-Identifier: Apache-2.0

package import Faults
package import PartitionRuntime
package import Records

/// How far a committed offset is behind the end of its partition, in records and in time.
package struct Backlog: Sendable, Equatable {
    package var logStartOffset: Offset
    package var highWatermark: Offset
    /// Readable records from the committed offset on.
    package var records: Int64
    /// How long ago the first such record arrived, in milliseconds; `nil` if a leader of an earlier
    /// release cannot tell.
    package var milliseconds: Int64?

    package init(
        logStartOffset: Offset, highWatermark: Offset, records: Int64, milliseconds: Int64?
    ) {
        self.logStartOffset = logStartOffset
        self.highWatermark = highWatermark
        self.records = records
        self.milliseconds = milliseconds
    }

    /// The records without those that a share group has finished after its start offset.
    func records(from start: Offset, without finishedCount: Int64) -> Int64 {
        guard finishedCount > 0, start >= .zero, start <= highWatermark else { return records }
        return min(records, max(0, highWatermark.rawValue - start.rawValue - finishedCount))
    }

    /// Measures the backlog from the partition's bounds and the group's next record.
    ///
    /// Deleted records do not count: an offset before the log start is taken as the log start. Nor do
    /// the markers and aborted records that follow the offset, or a finished consumer would stay behind.
    package static func measure(
        _ partition: Partition, from committed: Offset
    ) async throws(Fault) -> Backlog {
        let bounds = try partition.bounds
        let readable = await partition.firstVisibleOffset(from: max(committed, bounds.lowerBound))
        let next = min(readable, bounds.upperBound)
        var backlog = Backlog(
            logStartOffset: bounds.lowerBound, highWatermark: bounds.upperBound,
            records: Int64(bounds.upperBound.distance(from: next)), milliseconds: 0)
        if backlog.records > 0 { backlog.milliseconds = await partition.age(of: next) }
        return backlog
    }
}
