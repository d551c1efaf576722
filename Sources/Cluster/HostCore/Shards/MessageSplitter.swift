// SPDX-License-Identifier: Apache-2.0

package import Replication

/// Divides the messages of other servers among the log shards, keeping the order of each group.
///
/// Any message is a sign of life for all shards, since the sender's shards divide the groups differently.
package struct MessageSplitter: Sendable {
    /// The least milliseconds between two signs of life that are derived for one sender.
    private static let signPause: Int64 = 50

    private let router: ShardRouter
    /// When all shards last got a part of a sender's message.
    private var signTimes: [UInt64: Int64] = [:]

    package init(_ router: ShardRouter) { self.router = router }

    /// At least one part; one without messages is a sign of life.
    ///
    /// - Parameter now: Milliseconds of the monotonic clock.
    package mutating func split(
        _ message: NodeMessage, at now: Int64
    ) -> [(shard: Int, message: NodeMessage)] {
        guard router.count > 1 else { return [(0, message)] }
        let isDue =
            message.messages.isEmpty
            || signTimes[message.from].map { now - $0 >= Self.signPause } ?? true
        if isDue { signTimes[message.from] = now }
        var sign = message
        sign.messages = []
        var parts = (0..<router.count).map { (shard: $0, message: sign) }
        for inner in message.messages {
            parts[router.shard(of: inner.group)].message.messages.append(inner)
        }
        return isDue ? parts : parts.filter { !$0.message.messages.isEmpty }
    }
}
