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
    /// The longest recent wait.
    private var peakTicks = 0
    /// Ticks since ``peakTicks`` was set.
    private var peakAge = 0

    init(timeout: Int) { self.timeout = timeout }

    /// The ticks for which a peer may be silent beyond ``timeout``.
    var graceTicks: Int {
        min(max(0, Self.syncsInARow * peakTicks - timeout), Self.timeoutsMax * timeout)
    }

    mutating func tick(isSyncing: Bool) {
        waitTicks = isSyncing ? waitTicks + 1 : 0
        peakAge += 1
        guard waitTicks >= peakTicks || peakAge > Self.timeoutsRemembered * timeout else { return }
        peakTicks = waitTicks
        peakAge = 0
    }

    mutating func syncEnded() { waitTicks = 0 }
}
