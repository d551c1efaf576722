// SPDX-License-Identifier: Apache-2.0

/// Decides whether the reconciler must check a replica again.
///
/// Checking every replica once a second would keep a server with a thousand idle partitions busy.
/// So a replica is skipped while neither it nor the cluster changes.
struct Attention {
    /// The state at the last check.
    private var seen: (inputCount: UInt64, view: UInt64)?
    /// The number of checks of that state.
    private var lookCount = 0

    /// The number of checks of an unchanged state; two, because the owner compares consecutive checks.
    private static let looksMax = 2

    /// Whether the replica needs another check even if nothing changes.
    var isWanted: Bool { lookCount < Self.looksMax }

    /// Returns whether the replica needs a check, and counts that check.
    ///
    /// - Parameters:
    ///   - inputCount: See ``Replication/Replica/inputCount``.
    ///   - view: A version that changes with each command that may affect the replica.
    mutating func isDue(inputCount: UInt64, view: UInt64) -> Bool {
        if seen?.inputCount != inputCount || seen?.view != view {
            seen = (inputCount, view)
            lookCount = 0
        }
        guard isWanted else { return false }
        lookCount += 1
        return true
    }

    /// Requests further checks, because the replica has work that depends on time alone.
    mutating func renew() { lookCount = 0 }
}
