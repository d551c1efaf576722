// SPDX-License-Identifier: Apache-2.0

package import Replication

/// Splits the messages from other servers among the log shards, and keeps the order within each
/// Raft group.
///
/// A message also serves as its sender's heartbeat for all shards. A shard might otherwise never
/// hear from the sender, because the sender may divide the Raft groups among its own shards
/// differently.
package struct MessageSplitter: Sendable {
    /// The minimum milliseconds between two heartbeats that are made from one sender's messages.
    ///
    /// Such a heartbeat goes to each shard that gets no other part of the message.
    private static let heartbeatInterval: Int64 = 50

    private let router: ShardRouter
    /// For each sender, the time at which all shards last got a part of its message.
    private var heartbeatTimes: [UInt64: Int64] = [:]

    package init(_ router: ShardRouter) { self.router = router }

    /// Splits a message into at least one part; an empty part is a heartbeat.
    ///
    /// - Parameter now: Milliseconds of the monotonic clock.
    package mutating func split(
        _ message: NodeMessage, at now: Int64
    ) -> [(shard: Int, message: NodeMessage)] {
        guard router.count > 1 else { return [(0, message)] }
        let isDue =
            message.messages.isEmpty
            || heartbeatTimes[message.from].map { now - $0 >= Self.heartbeatInterval } ?? true
        if isDue { heartbeatTimes[message.from] = now }
        var heartbeat = message
        heartbeat.messages = []
        var parts = (0..<router.count).map { (shard: $0, message: heartbeat) }
        for inner in message.messages {
            parts[router.shard(of: inner.group)].message.messages.append(inner)
        }
        return isDue ? parts : parts.filter { !$0.message.messages.isEmpty }
    }
}
