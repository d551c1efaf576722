// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import ControlCore
internal import SimulationCore

/// The use of a bucket that a seed draws, with times in milliseconds.
struct RemotePlan {
    private(set) var points = RestorePointSettings()
    /// The number of rows in a page of a manifest.
    let pageCount: Int
    /// The time for which a producer's retry is recognized, however much is evicted.
    let retryTime: Int64
    /// The share of the bucket's calls that fail, and of the steps that pause for seconds.
    let (failurePercent, pausePercent): (Int, Int)
    /// The share of upload steps during which the leader is deposed.
    let deposePercent: Int
    /// When a second cluster begins to restore this one; `nil` for never.
    let drillTime: Int64?
    /// `nil` for a bucket that loses nothing.
    let losses: LossPlan?

    /// - Parameters:
    ///   - isCopied: Whether a copy of the cluster will run, which takes some points to notice.
    ///   - losesObjects: `nil` to draw it.
    init(_ random: inout SplitMix64, duration: Int64, isCopied: Bool, losesObjects: Bool?) {
        points.interval = random.pick([700, 700, 1900])
        points.retainedCount = isCopied ? 4 : random.pick([1, 2, 4])
        points.pointsPerSweep = random.pick([1, 1, 2])
        points.timeoutMin = random.pick([400, 4000])
        pageCount = random.pick([2, 2, 256])
        retryTime = random.pick([0, 0, 1000, 4000])
        (failurePercent, pausePercent) = (random.pick([0, 1, 5]), random.pick([0, 2, 10]))
        drillTime = random.happens(percent: 50) ? random.time(duration / 3...duration + 2000) : nil
        deposePercent = random.pick([0, 0, 3])
        // A generator of its own leaves the runs without losses as they are.
        var aside = random.fork()
        let isDrawn = aside.happens(percent: 50)
        losses = losesObjects ?? isDrawn ? LossPlan(&aside, duration: duration) : nil
    }

    /// Draws the settings of a new topic.
    func settings(_ random: inout SplitMix64) -> [TopicOverride] {
        guard random.happens(percent: 90) else { return [] }
        return [
            (RemoteTopicSettings.enableName, ["true"]),
            ("local.retention.ms", ["0", "0", "700", "-2"]),
            ("local.retention.bytes", ["-2", "-2", "0", "400"]),
        ].map { TopicOverride(name: $0, value: random.pick($1)) }
    }
}
