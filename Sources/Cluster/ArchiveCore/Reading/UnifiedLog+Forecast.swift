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

        /// Whether the segment has outlived a retention time; `nil` and `Int64.max` mean no limit.
        func isExpired(after retention: Int64?, at now: Timestamp) -> Bool {
            guard let retention, retention < Int64.max else { return false }
            let isUndated = newestTime == .none || newestTime > now
            return isUndated || now.milliseconds(since: newestTime) > retention
        }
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
            let isOld = segment.isExpired(after: limits.milliseconds, at: now)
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
