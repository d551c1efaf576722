// SPDX-License-Identifier: Apache-2.0

/// Counts the logs that have been opened, and decides when a slow start reports its progress.
struct OpeningProgress: Sendable {
    /// The shortest time between two reports, and before the first one.
    static let intervalMilliseconds: Int64 = 10_000

    private let total: Int
    private var opened = 0
    private var lastReport: Int64

    /// Begins to count at a time of the monotonic clock.
    init(of total: Int, at now: Int64) {
        self.total = total
        lastReport = now
    }

    /// Counts one more log, and returns the report if one is due.
    mutating func countLog(at now: Int64) -> StorageEvent? {
        opened += 1
        guard now - lastReport >= Self.intervalMilliseconds else { return nil }
        lastReport = now
        return .opening(opened: opened, total: total)
    }
}
