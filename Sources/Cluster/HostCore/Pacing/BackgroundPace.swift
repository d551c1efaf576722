// SPDX-License-Identifier: Apache-2.0

internal import CommitLog

/// The speed that a ``Pacer`` allows background work at one moment.
///
/// Durations are in microseconds.
package enum BackgroundPace: Sendable, Equatable {
    /// No producer uses the disk, so steps are large and follow each other at once.
    case full
    /// The disk is short of space, which background work may free; steps follow each other at once.
    case urgent(stepSize: Int)
    /// Producers use the disk, so a thread uses it for half of the time at most.
    case shared(stepSize: Int)
    /// The syncs of producers are slow, so a thread uses the disk for an eighth of the time.
    case yielding(stepSize: Int)

    /// A shorter step has not delayed a sync noticeably; a read from the page cache is one.
    private static let stepTimeMin: Int64 = 100
    /// The longest pause, which bounds the time until a paused thread notices another pace.
    private static let pauseMax: Int64 = 100_000
    /// The bytes a second at which appends are spread however low the rate limit is: 128 KiB a
    /// millisecond.
    private static let appendRateMin = 1000 * (128 << 10)

    /// The bytes that one step may read or write.
    package var stepSize: Int {
        switch self {
        case .full: NoPacing.stepSize
        case .urgent(let size), .shared(let size), .yielding(let size): size
        }
    }

    /// The ratio of a pause to the step before it.
    private var pauseFactor: Int64 {
        switch self {
        case .full, .urgent: 0
        case .shared: 1
        case .yielding: 7
        }
    }

    /// The pause that follows a step of some duration.
    package func pause(after stepTime: Int64) -> Int64 {
        stepTime < Self.stepTimeMin ? 0 : min(stepTime * pauseFactor, Self.pauseMax)
    }

    /// The bytes that one append of a mirror may have.
    ///
    /// An append occupies the log thread as well as the disk, so it gets half of a step.
    package var appendSize: Int { max(1, stepSize / 2) }

    /// The time from a mirror's append to its next one, while producers use the disk.
    ///
    /// The time of an append on the disk is unknown, since it shares a sync with producers. So
    /// appends are spread evenly, a little faster than the mirror's rate limit lets batches arrive.
    package func interval(afterAppending size: Int, bytesPerSecond: Int) -> Int64 {
        let rate = max(bytesPerSecond + bytesPerSecond / 4, Self.appendRateMin)
        let slowdown: Int64 = if case .yielding = self { 4 } else { 1 }
        return Int64(size) * 1_000_000 * slowdown / Int64(rate)
    }
}
