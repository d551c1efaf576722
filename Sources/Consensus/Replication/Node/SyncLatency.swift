// SPDX-License-Identifier: Apache-2.0

/// Measures how slow a node's disk is, and derives how long its peers may be silent.
///
/// A log thread syncs some files itself, as when it creates or truncates a log, and sends nothing
/// meanwhile. A node with a slow disk assumes that its peers' disks are as slow, since an election
/// would only add syncs. A node with a fast disk grants no grace, so it replaces a slow leader.
struct SyncLatency {
    /// The syncs in a row that a silent peer may be waiting for.
    private static let syncsInARow = 4
    /// The longest grace, in timeouts; it bounds the failover from a frozen leader.
    private static let timeoutsMax = 12
    /// The timeouts for which a slow sync is remembered.
    private static let timeoutsRemembered = 16

    /// The ticks of silence after which a peer counts as lost if the disks are fast.
    let timeout: Int
    /// Ticks since the disk last completed a sync, while syncs are running.
    private var waitTicks = 0
    /// The longest wait in the current timeout and in each remembered one, as a ring.
    ///
    /// With a single peak, the grace would vanish when that peak expires, although the disk is slow.
    private var peaks = [Int](repeating: 0, count: SyncLatency.timeoutsRemembered + 1)
    /// The position of the current timeout in ``peaks``.
    private var current = 0
    /// Ticks since the current timeout began.
    private var currentTicks = 0

    init(timeout: Int) { self.timeout = timeout }

    /// The ticks for which a peer may be silent beyond ``timeout``.
    var graceTicks: Int {
        let peakTicks = peaks.reduce(0, max)
        return min(max(0, Self.syncsInARow * peakTicks - timeout), Self.timeoutsMax * timeout)
    }

    mutating func tick(isSyncing: Bool) {
        waitTicks = isSyncing ? waitTicks + 1 : 0
        peaks[current] = max(peaks[current], waitTicks)
        currentTicks += 1
        guard currentTicks >= timeout else { return }
        current = (current + 1) % peaks.count
        peaks[current] = 0
        currentTicks = 0
    }

    mutating func syncEnded() { waitTicks = 0 }
}
