// SPDX-License-Identifier: Apache-2.0

public import Records

/// The wall clocks of the other nodes, compared with this one's.
///
/// A leader with a wrong clock would remove records long before their time, on all replicas. So it
/// removes none by age while its clock is far from the median. With an even number of clocks both
/// middle ones count: of two nodes that disagree, neither can know which one is right.
///
/// A reading from before a step of this clock does not confirm the step: the other clock may have been
/// wrong in the same way, and corrected since.
public struct PeerClocks: Sendable {
    private struct Reading {
        /// The other node's wall clock, less this node's monotonic one.
        var difference: Int64
        /// The same for this node's wall clock, at that time.
        var ownDifference: Int64
        /// When it came, by the monotonic clock.
        var time: Int64
    }

    /// Milliseconds by which the clock may differ from the median.
    public static let differenceMax: Int64 = 60_000
    /// Milliseconds after which a reading no longer counts: the node is gone, or silent.
    package static let ageMax: Int64 = 60_000

    private var readings: [UInt64: Reading] = [:]

    /// No readings.
    public init() {}

    /// Whether no node has told its clock yet.
    package var isEmpty: Bool { readings.isEmpty }

    /// Notes the wall clock of a node, which it has just told.
    public mutating func note(_ wall: Timestamp, of node: UInt64, at now: NodeTime) {
        readings[node] = Reading(
            difference: wall.rawValue &- now.milliseconds,
            ownDifference: now.wall.rawValue &- now.milliseconds, time: now.milliseconds)
    }

    /// Milliseconds by which this node's clock is ahead of the median, if that is too much.
    ///
    /// `nil` if the clock is good enough to remove records by their age.
    public func error(at now: NodeTime) -> Int64? {
        let own = now.wall.rawValue &- now.milliseconds
        let leads = readings.values.filter { now.milliseconds - $0.time <= Self.ageMax }.map {
            let (lead, step) = (Self.lead(own, $0.difference), Self.lead(own, $0.ownDifference))
            return Self.isTooMuch(step) && !Self.isTooMuch(lead) ? step : lead
        }
        let all = (leads + [0]).sorted(by: >)
        return [all[(all.count - 1) / 2], all[all.count / 2]].first(where: Self.isTooMuch)
    }

    private static func isTooMuch(_ lead: Int64) -> Bool { lead.magnitude > UInt64(differenceMax) }

    /// Milliseconds by which this node's clock is ahead of another one, which may tell any time.
    private static func lead(_ own: Int64, _ other: Int64) -> Int64 {
        let (lead, overflow) = own.subtractingReportingOverflow(other)
        return overflow ? (own > other ? .max : -.max) : lead
    }
}
