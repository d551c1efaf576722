// SPDX-License-Identifier: Apache-2.0

internal import Records

/// Tracks when a mirrored log was last caught up with its source, to measure the lag in time.
///
/// Under load a log never reaches the source's current end offset. So the tracker keeps an earlier
/// high watermark of the source as a target. When the log reaches the target, the log counts as
/// caught up to the time at which the target was observed.
struct CatchUpTracker {
    /// The source's high watermark at some time.
    private struct Sample {
        var end: Offset
        var time: Timestamp
    }

    /// The local log has every record that the source had at this time.
    ///
    /// It is `nil` until such a time is known.
    private(set) var caughtUpTime: Timestamp?
    /// The source's high watermark that the log must reach before `caughtUpTime` advances.
    private var target: Sample?
    /// The source's high watermark in the last fetch response, and the time of that fetch.
    private var latest: Sample?

    /// The source's high watermark in the last fetch response.
    var sourceEnd: Offset? { latest?.end }

    /// Records a time at which the log had all of the source's records, unless `caughtUpTime` is
    /// later already.
    mutating func markCaughtUp(at known: Timestamp) {
        caughtUpTime = max(caughtUpTime ?? known, known)
    }

    /// Records the source's high watermark from a fetch response.
    mutating func observe(sourceEnd: Offset, at now: Timestamp) {
        latest = Sample(end: sourceEnd, time: now)
        // Keep the target, unless the source's high watermark has fallen below it. That can happen
        // after an election at the source.
        if let target, target.end <= sourceEnd { return }
        target = latest
    }

    /// Advances `caughtUpTime` if the local log's end offset has reached the target.
    mutating func observe(logEnd: Offset) {
        guard let reached = target, logEnd >= reached.end, let latest else { return }
        if logEnd >= latest.end {
            caughtUpTime = latest.time
            target = nil
        } else {
            caughtUpTime = reached.time
            target = latest
        }
    }

    func checkInvariants() {
        guard let target else { return }
        precondition(
            target.end <= sourceEnd ?? .zero, "the target \(target.end) is after the source's end")
    }
}
