// SPDX-License-Identifier: Apache-2.0

/// Decides whether a host has to look after a replica again.
///
/// It does so once a second, which would keep a server with a thousand idle partitions busy. So a
/// replica is left alone while nothing happens to it or to the cluster.
struct Attention {
    /// The state that was looked at last.
    private var seen: (inputCount: UInt64, view: UInt64)?
    /// The number of looks at that state.
    private var lookCount = 0

    /// The looks that tell everything: the owner compares each one with the one before.
    private static let looksMax = 2

    /// Whether the next look may tell something new even if nothing happens.
    var isWanted: Bool { lookCount < Self.looksMax }

    /// Notes a look at the replica, unless it would tell nothing new.
    ///
    /// - Parameters:
    ///   - inputCount: See ``Replication/Replica/inputCount``.
    ///   - view: Changes with each command that may concern the replica.
    /// - Returns: Whether to look.
    mutating func isDue(inputCount: UInt64, view: UInt64) -> Bool {
        if seen?.inputCount != inputCount || seen?.view != view {
            seen = (inputCount, view)
            lookCount = 0
        }
        guard isWanted else { return false }
        lookCount += 1
        return true
    }

    /// Has the replica looked after the next time too, because time alone may change something.
    mutating func renew() { lookCount = 0 }
}
