// SPDX-License-Identifier: Apache-2.0

package import Records

/// Finds the transactions that have been open at participants for a whole interval.
///
/// Their coordinators may have lost them, together with a majority of their replicas.
package struct InquirySchedule: Sendable {
    /// The default milliseconds between two rounds.
    package static let defaultInterval: Int64 = 30_000

    /// The milliseconds between two rounds.
    package var interval: Int64
    /// The monotonic time of the next round.
    package private(set) var nextTime: Int64 = 0
    /// The inquiries that were possible in the last round; never iterated.
    private var earlier: Set<TransactionCall> = []

    package init(interval: Int64 = Self.defaultInterval) { self.interval = interval }

    /// Runs a round, and returns the inquiries about the transactions that the last one has seen too.
    package mutating func inquiries(
        about open: [(TransactionIdentity, Participant)], at now: Int64
    ) -> [TransactionCall] {
        nextTime = now + max(1, interval)
        var seen: Set<TransactionCall> = []
        defer { earlier = seen }
        return open.map { .inquire($0, $1) }.filter {
            seen.insert($0).inserted && earlier.contains($0)
        }
    }
}
