// SPDX-License-Identifier: Apache-2.0

/// Runs simulated histories of consumer groups.
public enum GroupSimulator {
    /// Runs a history of each protocol for each seed, and stops at the first failure.
    ///
    /// - Parameters:
    ///   - seeds: The seeds, in order.
    ///   - sabotage: The bug to plant, if any.
    ///   - report: Called after each seed with its digest.
    public static func run(
        seeds: Range<UInt64>, sabotage: GroupSabotage? = nil,
        report: (UInt64, UInt64) -> Void = { _, _ in }
    ) throws(HistoryFailure) -> HistorySummary<GroupHistoryEvent> {
        var summary = HistorySummary<GroupHistoryEvent>()
        for seed in seeds {
            var history = GroupHistory(seed: seed, sabotage: sabotage)
            let digest = try history.run()
            var consumers = ConsumerHistory(seed: seed, sabotage: sabotage)
            let consumersDigest = try consumers.run()
            report(seed, digest ^ consumersDigest)
            summary.add(seed: seed, digest: digest, counts: history.counts)
            summary.add(seed: seed, digest: consumersDigest, counts: consumers.counts)
        }
        return summary
    }
}
