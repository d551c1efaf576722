// SPDX-License-Identifier: Apache-2.0

internal import Positions

/// The entries that a replica cannot read, and when it asks whom for them.
///
/// Each attempt asks one member for one range. Attempts take turns through both, since any member may be
/// down or have the same damage, and slow down while none succeeds.
struct RepairQueue: Sendable {
    /// A range of unreadable entries.
    struct Range: Sendable {
        var first: LogIndex
        var last: LogIndex
        var termsAreKnown: Bool
        /// Whether the damage was there at the start, so that the state derived from the log lacks them.
        var isFromStart: Bool
    }

    /// The most ticks between two attempts.
    private static let pauseMax = 64

    private(set) var ranges: [Range]
    /// The ticks until the next attempt.
    private var pause = 0
    private var attempt = 0
    /// The attempts since the last success.
    private var failureCount = 0

    init(_ found: [RaftStart.DamagedRange]) {
        ranges = found.map {
            Range(
                first: $0.first, last: $0.last, termsAreKnown: $0.termsAreKnown, isFromStart: true)
        }
    }

    var isEmpty: Bool { ranges.isEmpty }

    /// Whether the replica must not lead: it does not know all producers and members.
    var preventsLeading: Bool { ranges.contains(where: \.isFromStart) }

    var hasUnknownTerms: Bool { ranges.contains { !$0.termsAreKnown } }

    func range(with index: LogIndex) -> Range? {
        ranges.first { $0.first <= index && index <= $0.last }
    }

    /// Adds entries that were readable at the start.
    mutating func add(first: LogIndex, last: LogIndex) {
        guard !ranges.contains(where: { $0.first <= last && first <= $0.last }) else { return }
        ranges.append(Range(first: first, last: last, termsAreKnown: true, isFromStart: false))
        hurry()
    }

    /// Forgets the entries outside of the log's new bounds.
    mutating func keep(from first: LogIndex, through last: LogIndex) {
        for index in ranges.indices {
            ranges[index].first = max(ranges[index].first, first)
            ranges[index].last = min(ranges[index].last, last)
        }
        ranges.removeAll { $0.first > $0.last }
    }

    /// Forgets the first entries of a range, which were rewritten.
    mutating func remove(first: LogIndex, last: LogIndex) {
        guard let index = ranges.firstIndex(where: { $0.first == first }) else { return }
        ranges[index].first = last.next
        if ranges[index].last <= last { ranges.remove(at: index) }
        // Stay with the member that has answered.
        (pause, failureCount, attempt) = (0, 0, max(0, attempt - 1))
    }

    /// Makes the next attempt due, at the shortest interval.
    mutating func hurry() { (pause, failureCount) = (0, 0) }

    mutating func tick() { pause = max(0, pause - 1) }

    /// Returns the attempt that is due, if any.
    ///
    /// - Parameter interval: The ticks after which an attempt counts as failed.
    mutating func nextAttempt(
        among members: [ReplicaID], interval: Int
    ) -> (range: Range, member: ReplicaID)? {
        guard pause == 0, !ranges.isEmpty, !members.isEmpty else { return nil }
        let rounds = failureCount / (members.count * ranges.count)
        pause = min(Self.pauseMax, max(1, interval) << min(rounds, 6))
        defer { (attempt, failureCount) = (attempt + 1, failureCount + 1) }
        return (ranges[attempt / members.count % ranges.count], members[attempt % members.count])
    }
}
