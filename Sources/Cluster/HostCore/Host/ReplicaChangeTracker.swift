// SPDX-License-Identifier: Apache-2.0

/// Decides whether the ``RaftGroupReconciler`` must check a replica's members and leader again.
///
/// Checking every replica once a second would keep a server with a thousand idle partitions busy.
/// So a replica is skipped while neither it nor the cluster changes.
struct ReplicaChangeTracker {
    /// The values that ``isDue(inputCount:version:)`` was given at the last check of the replica.
    private var lastChecked: (inputCount: UInt64, version: UInt64)?
    /// The number of checks since `lastChecked` last changed.
    private var checkCount = 0

    /// The number of times that a replica is checked after each change.
    ///
    /// Two checks are needed to find the followers that keep up with their leader. At each check,
    /// the shard's thread compares their progress with the commit index of the previous check.
    private static let checksMax = 2

    /// Whether the replica needs another check even if nothing changes.
    var needsCheck: Bool { checkCount < Self.checksMax }

    /// Returns whether the replica needs a check, and counts that check.
    ///
    /// - Parameters:
    ///   - inputCount: See ``Replication/Replica/inputCount``.
    ///   - version: A version number that changes with each command that may affect the replica.
    mutating func isDue(inputCount: UInt64, version: UInt64) -> Bool {
        if lastChecked?.inputCount != inputCount || lastChecked?.version != version {
            lastChecked = (inputCount, version)
            checkCount = 0
        }
        guard needsCheck else { return false }
        checkCount += 1
        return true
    }

    /// Makes the replica due for checks again, even though it has not changed.
    ///
    /// This is for a replica whose pending work waits only for time to pass.
    mutating func requestChecks() { checkCount = 0 }
}
