// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
internal import CommitLog
package import Records

extension UnifiedLog {
    /// A segment on the disk or in the bucket.
    private struct Segment {
        /// Where a segment is; an `evicted` segment exists only in the bucket.
        enum Location { case evicted, closed, active }

        var location: Location
        var end: Offset
        var size: UInt64
        /// The time from which retention measures the segment's age.
        var newestTime: Timestamp
    }

    /// Predicts which records retention would delete under `limits`; blocks on the bucket if
    /// records were evicted from the disk.
    ///
    /// Retention deletes whole segments. A segment without usable timestamps counts as expired.
    package func forecast(under limits: RetentionForecast.Limits, now: Timestamp)
        throws(UnifiedLogError)
        -> RetentionForecast
    {
        let segments = try segments()
        var forecast = RetentionForecast(
            recordCount: max(0, highWatermark.rawValue - logStartOffset.rawValue))
        var kept = segments.reduce(0) { $0 + Int64(clamping: $1.size) }
        for segment in segments {
            kept -= Int64(clamping: segment.size)
            let count = segment.end.rawValue - logStartOffset.rawValue
            guard count > forecast.deletedCount else { continue }
            let isUndated = segment.newestTime == .none || segment.newestTime > now
            let age = isUndated ? Int64.max : now.milliseconds(since: segment.newestTime)
            let isOld = age > limits.milliseconds ?? .max
            let isSurplus = segment.location != .active && kept >= limits.bytes ?? .max
            guard isOld || isSurplus || segment.location == .evicted && limits.deletesEvicted else {
                break
            }
            forecast.deletedCount = count
            forecast.deletedBytes += Int64(clamping: segment.size)
        }
        return forecast
    }

    /// All segments, oldest first.
    private func segments() throws(UnifiedLogError) -> [Segment] {
        let evicted = try evictedObjects().map {
            Segment(
                location: .evicted, end: min($0.end.offset, snapshot.localStart), size: $0.size,
                newestTime: $0.newestTime)
        }
        let local = snapshot.segments.enumerated().map { number, segment in
            Segment(
                location: number + 1 < snapshot.segmentCount ? .closed : .active,
                end: segment.endOffset, size: segment.size, newestTime: segment.maxTimestamp)
        }
        return evicted + local
    }
}
