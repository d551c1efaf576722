// SPDX-License-Identifier: Apache-2.0

/// Decides when the keys of an issuer are fetched, and for how long they are trusted.
///
/// At most one fetch is under way. Times are milliseconds of a monotonic clock.
package struct KeySchedule: Sendable {
    private static let interval: Int64 = 300_000
    /// The pause after a failure, and between fetches for unknown keys, which any client can cause.
    private static let pause: Int64 = 10_000
    private static let ageMax: Int64 = 86_400_000

    private var isFetching = false
    private var due = Int64.min
    private var nextDemand = Int64.min
    private var keysEnd = Int64.min

    package init() {}

    /// Whether the keys of the last successful fetch may be used.
    package func hasKeys(at now: Int64) -> Bool { now < keysEnd }

    /// Whether a periodic fetch begins now.
    package mutating func beginIfDue(at now: Int64) -> Bool {
        guard !isFetching, now >= due else { return false }
        isFetching = true
        return true
    }

    /// Whether a fetch for an unknown key begins now.
    package mutating func beginOnDemand(at now: Int64) -> Bool {
        guard !isFetching, now >= nextDemand else { return false }
        (isFetching, nextDemand) = (true, now + Self.pause)
        return true
    }

    package mutating func finish(hasSucceeded: Bool, at now: Int64) {
        precondition(isFetching, "a fetch ends that has not begun")
        isFetching = false
        due = now + (hasSucceeded ? Self.interval : Self.pause)
        if hasSucceeded { keysEnd = now + Self.ageMax }
    }
}
