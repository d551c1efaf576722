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
