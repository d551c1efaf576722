// SPDX-License-Identifier: Apache-2.0

/// Chooses partitions in turn, for records without a key.
struct RoundRobin: Sendable {
    private var next = 0

    /// Returns the next partition out of `count`.
    mutating func partition(of count: Int) -> Int {
        precondition(count > 0, "a topic has partitions, not \(count)")
        defer { next = (next + 1) & 0xffff }
        return next % count
    }
}
