// SPDX-License-Identifier: Apache-2.0

internal import Records

/// Tracks the time up to which a log has all records of its source.
///
/// Under load a log never has the source's end of the moment, so it aims at an end that it has seen.
struct CatchUpClock {
    private typealias Sample = (end: Offset, time: Timestamp)

    /// ``Records/Timestamp/none`` if it is not known.
    private(set) var time = Timestamp.none
    private var goal: Sample?
    private var latest: Sample?

    /// The source's high watermark at the last contact.
    var sourceEnd: Offset? { latest?.end }

    mutating func raise(to known: Timestamp) { time = max(time, known) }

    mutating func note(sourceEnd: Offset, at now: Timestamp) {
        latest = (sourceEnd, now)
        if goal.map({ $0.end > sourceEnd }) ?? true { goal = latest }
    }

    mutating func note(end: Offset) {
        guard let aim = goal, end >= aim.end, let latest else { return }
        (time, goal) = end >= latest.end ? (latest.time, nil) : (aim.time, latest)
    }
}
