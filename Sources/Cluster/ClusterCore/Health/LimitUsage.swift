// SPDX-License-Identifier: Apache-2.0

/// How full a table of a server is that clients can grow.
package struct LimitUsage: Sendable, Equatable {
    /// The share from which the status warns, in percent.
    private static let warningPercent: UInt16 = 80

    /// The name of the limit; a setting, where it has one.
    package var limit: String
    package var percent: UInt16
    /// The action that helps, for people.
    package var remedy: String

    package init(_ limit: String, percent: UInt16, remedy: String) {
        self.limit = limit
        self.percent = percent
        self.remedy = remedy
    }

    package init(_ limit: String, used: Int, of maximum: Int, remedy: String) {
        let percent = min(Double(used) * 100 / Double(max(1, maximum)), 10_000)
        self.init(limit, percent: UInt16(max(0, percent)), remedy: remedy)
    }

    /// The usage of `memory.limit` by the whole process; `nil` up to 90 %, or if the limit is 0.
    ///
    /// The threshold is above that of tables, so only a usage that needs a warning is reported.
    package init?(resident bytes: Int, of limit: Int) {
        guard limit > 0, bytes > limit / 10 * 9 else { return nil }
        self.init(
            "memory.limit", used: bytes, of: limit,
            remedy: "Raise memory.limit and the container's limit, or reduce partitions or clients."
        )
    }

    /// The warning about a server with this usage, if it needs one.
    func problem(of server: UInt32, named name: String) -> ClusterProblem? {
        guard percent > Self.warningPercent else { return nil }
        var problem = ClusterProblem(
            .settingsDiffer, isWarning: true, "\(name) uses \(percent) % of \(limit)",
            remedy: remedy, servers: [server])
        problem.name = "near-limit"
        return problem
    }
}
