// SPDX-License-Identifier: Apache-2.0

internal import CommitLog

/// Decides how fast a server's background work may use the disk, from the syncs of its producers.
///
/// ```
///          a sync              a slow sync
/// full ──────────────▶ shared ─────────────────────────▶ yielding
///      ◀──────────────        ◀─────────────────────────
///       1 s without one        4 times that sync's duration
/// ```
///
/// A sync is slow if it takes several times as long as is usual on this disk. So a disk that is slow
/// for everybody does not hold up background work.
///
/// Invariant: no pace stops background work; see ``BackgroundPace/pause(after:)``.
///
/// Pure: the caller passes the time. Times and durations are in microseconds.
package struct Pacer: Sendable {
    /// The recent syncs of producers.
    private struct Syncs {
        /// The duration that about a fifth of the syncs stay below.
        var usualTime: Double
        var lastEnd: Int64
        /// The time until which background work yields.
        var yieldEnd: Int64
    }

    /// The time without a sync after which producers count as absent.
    private static let activeTime: Int64 = 1_000_000
    /// A sync is slow if it takes this many times the usual time, and at least ``slowTimeMin``.
    private static let slowFactor = 4.0
    private static let slowTimeMin = 1000.0
    /// The ratio of the time of yielding to the slow sync that causes it.
    private static let yieldFactor: Int64 = 4
    /// The time in which the usual duration grows by its own value, while all syncs take longer.
    ///
    /// It is long, so that the delays that background work causes do not become usual.
    private static let riseTime = 4_000_000.0
    private static let fallTime = 1_000_000.0
    /// The smallest step, which delays a sync on a local SSD by about 0.2 ms.
    private static let stepSizeMin = 256 << 10
    /// The bytes of a step for each microsecond that a sync usually takes.
    private static let stepBytesPerMicrosecond = 256.0

    /// `nil` before the first sync.
    private var syncs: Syncs?

    package init() {}

    /// Notes the end of a sync for which a producer has waited.
    package mutating func noteSync(lasting duration: Int64, at now: Int64) {
        let time = Double(max(1, duration))
        var syncs = syncs ?? Syncs(usualTime: time, lastEnd: now, yieldEnd: now)
        if time >= max(Self.slowTimeMin, Self.slowFactor * syncs.usualTime) {
            let end = max(syncs.yieldEnd, now) + Self.yieldFactor * duration
            syncs.yieldEnd = min(end, now + Self.activeTime)
        }
        // Another shard may have noted a later sync.
        let elapsed = Double(min(max(0, now - syncs.lastEnd), Self.activeTime))
        syncs.usualTime =
            time > syncs.usualTime
            ? min(time, syncs.usualTime * (1 + elapsed / Self.riseTime))
            : max(time, syncs.usualTime / (1 + elapsed / Self.fallTime))
        syncs.lastEnd = max(syncs.lastEnd, now)
        self.syncs = syncs
    }

    /// The pace of the next step.
    package func pace(at now: Int64, isShortOfSpace: Bool) -> BackgroundPace {
        guard let syncs, now - syncs.lastEnd < Self.activeTime else { return .full }
        let size = min(syncs.usualTime * Self.stepBytesPerMicrosecond, Double(NoPacing.stepSize))
        let stepSize = max(Int(size), Self.stepSizeMin)
        if isShortOfSpace { return .urgent(stepSize: stepSize) }
        return now < syncs.yieldEnd ? .yielding(stepSize: stepSize) : .shared(stepSize: stepSize)
    }
}
