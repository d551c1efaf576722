// SPDX-License-Identifier: Apache-2.0

internal import Positions

/// The time that a leader's followers take to make an entry durable on a majority without the leader.
///
/// One entry is timed at a time, from its append.
struct FollowerLatency: Sendable {
    /// The entry that is being timed.
    private(set) var sample: LogIndex?
    /// Ticks since that entry was appended.
    private var sampleTicks = 0
    /// The highest of the recent results, which loses a quarter with each later one.
    private var peakTicks = 0

    /// The latency in ticks; at least the time for which the timed entry has waited.
    var ticks: Int { max(peakTicks, sampleTicks) }

    mutating func noteAppend(of index: LogIndex) {
        if sample == nil { sample = index }
    }

    /// Counts a tick in which the followers lack the timed entry.
    mutating func tick() { sampleTicks += 1 }

    /// Takes the result for the timed entry, which the followers have now.
    mutating func endSample() {
        peakTicks = max(sampleTicks, peakTicks * 3 / 4)
        sample = nil
        sampleTicks = 0
    }
}
