// SPDX-License-Identifier: Apache-2.0

internal import Records

/// Tracks the time up to which a log has all records of its source.
///
/// Under load a log never reaches the source's current end offset. So the clock keeps an earlier
/// high watermark of the source as a target. When the log reaches the target, the clock advances to
/// the time at which the target was observed.
struct CatchUpClock {
    /// The source's high watermark at some time.
    private struct Sample {
        var end: Offset
        var time: Timestamp
    }

    /// The latest time at which the source had no record that the log lacks;
    /// ``Records/Timestamp/none`` at first.
    private(set) var time = Timestamp.none
    /// The source's high watermark that the log must reach before `time` advances.
    private var target: Sample?
    private var latest: Sample?

    /// The source's high watermark in the last fetch response.
    var sourceEnd: Offset? { latest?.end }

    /// Advances the clock to a time at which the log is known to have had all of the source's
    /// records.
    mutating func raise(to known: Timestamp) { time = max(time, known) }

    mutating func observe(sourceEnd: Offset, at now: Timestamp) {
        latest = Sample(end: sourceEnd, time: now)
        // A high watermark can fall after an election at the source.
        if let target, target.end <= sourceEnd { return }
        target = latest
    }

    mutating func observe(logEnd: Offset) {
        guard let reached = target, logEnd >= reached.end, let latest else { return }
        if logEnd >= latest.end {
            time = latest.time
            target = nil
        } else {
            time = reached.time
            target = latest
        }
    }

    func checkInvariants() {
        guard let target else { return }
        precondition(
            target.end <= sourceEnd ?? .zero, "the target \(target.end) is after the source's end")
    }
}
