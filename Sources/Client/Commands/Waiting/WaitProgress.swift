// SPDX-License-Identifier: Apache-2.0

/// Follows the remaining work of a wait, and decides what to report and when to give up.
///
/// It has no clock: times are durations since the wait began.
struct WaitProgress {
    /// The time without progress after which a wait fails, unless the user sets another.
    static let stallDefault = Duration.seconds(120)
    /// The same for blocked work: enough for an election, or for a server that has just started.
    static let blockedDefault = Duration.seconds(10)
    /// The interval of progress lines.
    private static let reportInterval = Duration.seconds(5)
    /// The shortest time over which a rate is measured.
    private static let rateTimeMin = Duration.seconds(1)
    /// Decreases in a row that are progress although the bytes were lower before.
    private static let decreasesMin = 3

    private let stallTimeout: Duration?
    private var last: RemainingWork?
    private var counts: ClosedRange<Int>?
    private var bytesMin = Double.infinity
    private var decreaseCount = 0
    private var progressTime = Duration.zero
    private var blockedSince: Duration?
    private var reported: (time: Duration, summary: String, hasRate: Bool)?
    /// The start of the interval over which the rate is measured, and the bytes copied since.
    private var copied = (since: Duration.zero, bytes: 0.0)

    /// - Parameter stallTimeout: The time without progress after which the wait fails; `nil` for the
    ///   defaults.
    init(stallTimeout: Duration?) { self.stallTimeout = stallTimeout }

    /// Notes the work that is left, and returns a line for the user if one is due.
    mutating func note(_ work: RemainingWork, at time: Duration) -> String? {
        if isProgress(work) { progressTime = time }
        blockedSince = work.isBlocked ? blockedSince ?? time : nil
        copied.bytes += max(0, (last?.bytes ?? 0) - work.bytes)
        last = work
        return report(work, at: time)
    }

    /// Returns the time without progress, once it is long enough to give up.
    func stall(at time: Duration) -> Duration? {
        let stall = time - progressTime
        if stall >= stallTimeout ?? Self.stallDefault { return stall }
        guard stallTimeout == nil, let blockedSince,
            time - max(blockedSince, progressTime) >= Self.blockedDefault
        else { return nil }
        return stall
    }

    /// Work that goes back and forth between known amounts makes no progress.
    private mutating func isProgress(_ work: RemainingWork) -> Bool {
        guard let last, let counts, counts.contains(work.count) else {
            let known = counts ?? work.count...work.count
            counts = min(known.lowerBound, work.count)...max(known.upperBound, work.count)
            bytesMin = work.bytes
            return last == nil || work.count < known.lowerBound
        }
        guard work.bytes > 0 else { return work.reports != last.reports }
        guard work.bytes != last.bytes else { return false }
        decreaseCount = work.bytes < last.bytes ? decreaseCount + 1 : 0
        defer { bytesMin = min(bytesMin, work.bytes) }
        return work.bytes < bytesMin || decreaseCount >= Self.decreasesMin
    }

    private mutating func report(_ work: RemainingWork, at time: Duration) -> String? {
        let elapsed = time - copied.since
        let rate = elapsed >= Self.rateTimeMin ? copied.bytes / elapsed.seconds : 0
        if let reported {
            // A summary with a changing number in it would otherwise fill the screen.
            let isNews = reported.summary != work.summary && work.bytes == 0
            let isFirstRate = rate > 0 && !reported.hasRate
            let isDue = time - reported.time >= Self.reportInterval
            guard isNews || work.bytes > 0 && (isFirstRate || isDue) else { return nil }
        }
        reported = (time, work.summary, rate > 0 || reported?.hasRate == true)
        copied = (time, 0)
        guard work.bytes > 0 else { return work.summary }
        let left = "\(work.summary); \(HumanText.bytes(work.bytes)) left"
        return rate > 0 ? "\(left), \(HumanText.bytes(rate))/s" : left
    }
}
