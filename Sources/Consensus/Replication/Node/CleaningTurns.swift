// SPDX-License-Identifier: Apache-2.0

/// The order in which the log shards of a server compact: it has memory for one pass at a time.
struct CleaningTurns: Sendable {
    /// The shards that want to run a pass; the first one may.
    private var queue: [Int] = []

    /// Queues a shard, and returns whether it is its turn.
    mutating func take(by shard: Int) -> Bool {
        if !queue.contains(shard) { queue.append(shard) }
        return queue.first == shard
    }

    /// Ends a shard's turn, or its wait for one.
    mutating func end(of shard: Int) { queue.removeAll { $0 == shard } }
}
