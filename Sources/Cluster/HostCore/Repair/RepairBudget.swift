// SPDX-License-Identifier: Apache-2.0

/// Limits the repairs per hour, so that a failing disk is reported rather than repaired forever.
struct RepairBudget {
    /// The period over which repairs are counted: one hour, in milliseconds.
    private static let window: Int64 = 3_600_000

    private let countMax: Int
    /// The times of the latest repairs, in milliseconds of the monotonic clock.
    private var times: [Int64] = []

    init(perHour countMax: Int) { self.countMax = countMax }

    /// Whether the repairs in the last hour have reached the limit.
    func isExhausted(at now: Int64) -> Bool {
        times.count >= countMax && now - times[0] < Self.window
    }

    /// Counts one repair toward the hourly limit.
    mutating func countRepair(at now: Int64) { times = Array((times + [now]).suffix(countMax)) }
}
