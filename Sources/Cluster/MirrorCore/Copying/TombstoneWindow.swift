// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Records

/// Decides whether a compacted source may have removed tombstones or markers that were not copied.
///
/// That is possible once the partition has been behind for longer than `delete.retention.ms`. After an
/// operator has accepted the loss, a copy that takes longer must still be able to finish. Until the
/// partition has caught up, only an interruption then counts: the time since the last fetch whose
/// transactions are all decided. A marker that is still needed was kept by the source at that time.
///
/// No reader can keep up with a *brief* retention, so time decides nothing there. The partition copies
/// only decided transactions, and needs no markers. Before its first gap it records that it may lack
/// tombstones, and the promotion then requires a comparison of the keys. A change of the retention leaves
/// the same record, which the controller commits together with the new value.
struct TombstoneWindow {
    /// The start of 1970, which stands in for the catch-up time of a partition that has never
    /// caught up.
    ///
    /// Such a partition is therefore assumed to have missed tombstones, unless the source keeps
    /// them practically forever.
    private static let neverCaughtUpTime = Timestamp(rawValue: 0)
    private static let comparisonNote =
        "a deleted key can stay here; cordwood mirror promote compares the records first"

    /// The source's `delete.retention.ms`; `nil` if it does not compact the topic.
    private(set) var retention: Int64?
    /// The partition's last stop, which an operator or the mirror may have accepted.
    private var lastStop: MirrorStop?
    /// Tracks the last fetch up to which all copied transactions are decided.
    private var progress = CatchUpTracker()

    /// Returns the warning about a topic whose source keeps tombstones only briefly, else `nil`.
    static func warning(about topic: String, retention: Int64?) -> String? {
        guard let retention, MirroredTopic.isBrief(retention) else { return nil }
        return
            "\(topic) has delete.retention.ms=\(retention), so its source can remove a tombstone "
            + "before it is copied, and \(comparisonNote)"
    }

    /// Returns the warning about a copy that may lack tombstones, else `nil`.
    static func warning(about topic: String, _ copy: MirroredTopic) -> String? {
        guard copy.needsComparison else { return nil }
        return warning(about: topic, retention: copy.tombstoneRetention)
            ?? "\(topic) may have missed tombstones of its source, so \(comparisonNote)"
    }

    var isBrief: Bool { MirroredTopic.isBrief(retention) }

    private var acceptTime: Timestamp? { lastStop?.acceptTime.map { Timestamp(rawValue: $0) } }

    /// Takes the source's setting and the partition's last stop from the cluster's state.
    mutating func update(retention: Int64?, lastStop: MirrorStop?) {
        self.retention = retention
        self.lastStop = lastStop
    }

    /// Whether the partition may pass over a gap that is found at a time.
    func allowsGap(at time: Timestamp, caughtUp: Timestamp?, hasOpenTransaction: Bool) -> Bool {
        // An open transaction was copied under a longer retention, and the gap may hide its marker.
        isBrief
            ? lastStop?.awaitsComparison == true && !hasOpenTransaction
            : !isExceeded(at: time, caughtUp: caughtUp)
    }

    private func isExceeded(at time: Timestamp, caughtUp: Timestamp?) -> Bool {
        guard let retention else { return false }
        let since = [caughtUp, acceptTime, progress.caughtUpTime].compactMap(\.self).max()
        return time.milliseconds(since: since ?? Self.neverCaughtUpTime) > retention
    }

    /// Records a fetch that was sent at a time, and has reached an offset.
    mutating func observe(fetchedEnd: Offset, at time: Timestamp, caughtUp: Timestamp?) {
        let isAccepted = acceptTime.map { caughtUp ?? Self.neverCaughtUpTime < $0 } ?? false
        guard isAccepted, !isExceeded(at: time, caughtUp: caughtUp) else { return }
        progress.observe(sourceEnd: fetchedEnd, at: time)
    }

    /// Records the offset below which the local log has no open transaction.
    mutating func observe(decidedEnd: Offset) { progress.observe(logEnd: decidedEnd) }
}
