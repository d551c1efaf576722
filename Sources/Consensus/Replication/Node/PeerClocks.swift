// SPDX-License-Identifier: Apache-2.0

package import Records

/// The wall clocks of a cluster's nodes as one of them knows them, and the cluster's time that follows.
///
/// A time that is too early dates records so that retention deletes them too soon; one that is too late
/// deletes the records of others. So a node uses its own clock only while that is near the median, and
/// otherwise the median, which it carries forward on its monotonic clock.
///
/// With an even number of clocks both middle ones count. If they disagree, the last time on which a
/// majority agreed decides. Without one, the later clock dates records, which only delays their deletion.
///
/// A reading from before a step of this clock neither confirms nor refutes the step: the other clock may
/// have been wrong in the same way, or all machines may have been suspended.
package struct PeerClocks: Sendable {
    /// A clock is kept as its origin: the time that it showed when this node's monotonic clock was 0.
    private struct Reading {
        var origin: Timestamp
        /// The origin of this node's wall clock at that time.
        var ownOrigin: Timestamp
        /// When it came, by the monotonic clock.
        var time: Int64
    }

    /// Milliseconds by which the clock may differ from the median.
    static let differenceMax: Int64 = 60_000
    /// Milliseconds after which a reading no longer counts: the node is gone, or silent.
    static let ageMax: Int64 = 60_000
    /// Another node may tell any time; this is the end of the year 9999.
    private static let timeMax = Timestamp(milliseconds: 253_402_300_799_999)

    /// Whether the cluster has other nodes.
    package var hasOthers = false
    private let start: Int64
    private var readings: [UInt32: Reading] = [:]
    /// The last time on which a majority agreed.
    private var agreed: Reading?
    /// The origin of a clock that continues from the latest time in the node's files.
    private var storedOrigin: Timestamp?

    /// No readings.
    ///
    /// - Parameter start: The start of the node, by its monotonic clock.
    package init(since start: Int64) { self.start = start }

    /// Whether two clocks, or their origins, are too far apart to show the same time.
    package static func differ(_ first: Timestamp, _ second: Timestamp) -> Bool {
        isTooMuch(first.milliseconds(since: second))
    }

    /// Notes the wall clock of a node, which it has just told.
    package mutating func note(_ wall: Timestamp, of node: UInt32, at now: NodeTime) {
        readings[node] = Reading(
            origin: Self.origin(of: wall, at: now), ownOrigin: now.machineOrigin,
            time: now.milliseconds)
    }

    /// Notes a time that the node has stored before its start: a clock that shows less is behind.
    package mutating func noteStored(_ time: Timestamp, at now: NodeTime) {
        let origin = Self.origin(of: time, at: now)
        storedOrigin = max(origin, storedOrigin ?? origin)
    }

    /// The cluster's time at a time of the machine's clocks.
    package mutating func time(at now: NodeTime) -> NodeTime {
        let own = now.machineOrigin
        let fresh = readings.values.filter { now.milliseconds - $0.time <= Self.ageMax }
        let heard = fresh.filter { !Self.differ($0.ownOrigin, own) }.map(\.origin)
        let origins = heard.isEmpty ? originsAlone(own) : origins(beside: heard, at: now)
        let (earliest, latest) = (origins.lowerBound, origins.upperBound)
        let leads = [own.milliseconds(since: latest), own.milliseconds(since: earliest)]
        let verdict = ClockVerdict(
            correction: latest.milliseconds(since: own),
            spread: latest.milliseconds(since: earliest),
            error: Self.error(of: own, beside: fresh) ?? leads.first(where: Self.isTooMuch),
            isCompared: !readings.isEmpty || !hasOthers || now.milliseconds - start >= Self.ageMax)
        return NodeTime(machine: now, verdict)
    }

    /// The clocks that may be right, given those of other nodes; remembers an agreement.
    private mutating func origins(beside heard: [Timestamp], at now: NodeTime)
        -> ClosedRange<Timestamp>
    {
        let own = now.machineOrigin
        let all = (heard + [own]).sorted()
        let (lower, upper) = (all[(all.count - 1) / 2], all[all.count / 2])
        var median = upper
        if Self.differ(lower, upper) {
            guard let last = agreed?.origin,
                let kept = [lower, upper].first(where: { !Self.differ($0, last) })
            else { return lower...upper }
            median = kept
        }
        let origin = Self.differ(own, median) ? median : own
        agreed = Reading(origin: origin, ownOrigin: own, time: now.milliseconds)
        return origin...origin
    }

    /// The clocks that may be right while no other node is heard.
    private func originsAlone(_ own: Timestamp) -> ClosedRange<Timestamp> {
        guard hasOthers else { return own...own }
        guard let agreed else {
            guard let storedOrigin, Self.differ(own, storedOrigin) else { return own...own }
            return own...max(own, storedOrigin)
        }
        guard Self.differ(own, agreed.origin) else { return own...own }
        guard Self.differ(own, agreed.ownOrigin) else { return agreed.origin...agreed.origin }
        // After a step either may be right, since the monotonic clock of a suspended machine stands.
        return min(own, agreed.origin)...max(own, agreed.origin)
    }

    /// Milliseconds by which a clock is ahead of the median, if that is too much; an unconfirmed step counts.
    private static func error(of own: Timestamp, beside readings: [Reading]) -> Int64? {
        let leads = readings.map { reading in
            let lead = own.milliseconds(since: reading.origin)
            let step = own.milliseconds(since: reading.ownOrigin)
            return isTooMuch(step) && !isTooMuch(lead) ? step : lead
        }
        let all = (leads + [0]).sorted(by: >)
        return [all[(all.count - 1) / 2], all[all.count / 2]].first(where: isTooMuch)
    }

    private static func isTooMuch(_ lead: Int64) -> Bool { lead.magnitude > UInt64(differenceMax) }

    private static func origin(of wall: Timestamp, at now: NodeTime) -> Timestamp {
        max(Timestamp(milliseconds: 0), min(wall, timeMax)).advanced(by: -now.milliseconds)
    }
}
