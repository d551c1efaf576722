// SPDX-License-Identifier: Apache-2.0

internal import Positions

/// The time that a leader's followers take to make an entry durable on a majority without the leader.
///
/// One entry is timed at a time: the last one at a tick in which the followers lack it.
struct FollowerLatency: Sendable {
    /// The entry that is being timed.
    private(set) var sample: LogIndex?
    /// The ticks in which the followers have lacked that entry.
    private var sampleTicks = 0
    /// The highest of the recent results, which loses a quarter with each later one.
    private var peakTicks = 0

    /// The latency in ticks; it includes the wait of the timed entry.
    var ticks: Int { max(peakTicks, sampleTicks) }

    /// Counts a tick in which the followers lack an entry; times the last entry unless one is timed.
    ///
    /// - Parameter ticksMax: The highest result; a longer wait means that a follower is down.
    mutating func tick(lastIndex: LogIndex, ticksMax: Int) {
        if sample == nil { sample = lastIndex }
        sampleTicks = min(sampleTicks + 1, ticksMax)
    }

    /// Takes the result for the timed entry, which the followers have now.
    mutating func endSample() {
        peakTicks = max(sampleTicks, peakTicks * 3 / 4)
        sample = nil
        sampleTicks = 0
    }
}
