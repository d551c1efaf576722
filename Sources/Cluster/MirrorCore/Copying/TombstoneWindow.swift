// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Records

/// Decides whether a compacted source may have removed tombstones or markers that were not copied.
///
/// That is possible once the partition has been behind for longer than `delete.retention.ms`. In two
/// cases, a copy that takes longer must still be able to finish:
/// - an operator has accepted the loss, and the partition has not caught up since;
/// - the retention is so brief that no reader can keep up with it.
///
/// In these cases only an interruption counts: the time since the last fetch whose transactions are
/// all decided. A marker that is still needed was kept by the source at that time.
struct TombstoneWindow {
    /// The milliseconds that stand in for a brief retention.
    private static let interruptionMax: Int64 = 60_000
    /// The start of 1970, which stands in for the catch-up time of a partition that has never
    /// caught up.
    ///
    /// Such a partition is therefore assumed to have missed tombstones, unless the source keeps
    /// them practically forever.
    private static let neverCaughtUpTime = Timestamp(rawValue: 0)

    /// The source's `delete.retention.ms`; `nil` if it does not compact the topic.
    var retention: Int64?
    /// When an operator last accepted a loss in the partition.
    var acceptTime: Timestamp?
    /// Tracks the last fetch up to which all copied transactions are decided.
    private var progress = CatchUpTracker()

    /// Returns the warning about a topic whose source keeps tombstones only briefly, else `nil`.
    static func warning(about topic: String, retention: Int64?) -> String? {
        guard let retention, retention <= MirroredTopic.briefRetentionMax else { return nil }
        return
            "\(topic) has delete.retention.ms=\(retention), so its source can remove a tombstone "
            + "before it is copied, and a deleted key can stay here; raise the setting at the source"
    }

    private var isBrief: Bool { retention ?? .max <= MirroredTopic.briefRetentionMax }

    /// Whether a gap that is found at a time may hide a tombstone or a marker.
    func isExceeded(at time: Timestamp, caughtUp: Timestamp?) -> Bool {
        guard let retention else { return false }
        let since = [caughtUp, acceptTime, progress.caughtUpTime].compactMap(\.self).max()
        let limit = isBrief ? Self.interruptionMax : retention
        return time.milliseconds(since: since ?? Self.neverCaughtUpTime) > limit
    }

    /// Records a fetch that was sent at a time, and has reached an offset.
    mutating func observe(fetchedEnd: Offset, at time: Timestamp, caughtUp: Timestamp?) {
        let isAccepted = acceptTime.map { caughtUp ?? Self.neverCaughtUpTime < $0 } ?? false
        guard isBrief || isAccepted, !isExceeded(at: time, caughtUp: caughtUp) else { return }
        progress.observe(sourceEnd: fetchedEnd, at: time)
    }

    /// Records the offset below which the local log has no open transaction.
    mutating func observe(decidedEnd: Offset) { progress.observe(logEnd: decidedEnd) }
}
