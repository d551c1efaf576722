// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import CommitLog
internal import HostCore
internal import SimulationCore

/// The compaction that a seed draws.
struct CompactionPlan {
    private(set) var cleaner = CleanerSettings()
    /// The number of keys that the producers share.
    let keyCount: Int
    let tombstonePercent: Int

    init(_ random: inout SplitMix64) {
        cleaner.interval = random.pick([100, 300, 1000])
        cleaner.bytesPerSecond = random.pick([nil, nil, 20_000])
        // Tables for a few keys, and steps of single frames.
        cleaner.limits.memory = random.pick([80, 1 << 20])
        cleaner.limits.stepSize = random.pick([1, 600, 1 << 20])
        keyCount = random.pick([2, 4, 12])
        tombstonePercent = random.pick([10, 40])
    }

    /// Whether a backlog takes so many passes that it may outlast a run.
    var isSlow: Bool { cleaner.limits.memory < 1000 }

    /// Draws the settings of a new topic.
    func settings(_ random: inout SplitMix64) -> [TopicOverride] {
        [
            ("cleanup.policy", ["compact", "compact", "compact,delete"]),
            ("delete.retention.ms", ["0", "0", "500", "2000"]),
            ("max.compaction.lag.ms", ["300", "300", "1500"]),
            ("min.compaction.lag.ms", ["0", "0", "300"]),
        ].map { TopicOverride(name: $0, value: random.pick($1)) }
    }
}
