// SPDX-License-Identifier: Apache-2.0

/// Finds the groups that miss the ``RackSpread``, or that the loss of one rack would stop.
struct RackReview {
    private enum Finding: CaseIterable {
        /// The loss of a rack would stop the group, until the controller has moved its voters.
        case exposed
        /// The controller is about to move voters, and no more than a warning is due.
        case uneven
        /// Voters would move if all servers were able to take part.
        case blocked
        /// The loss of a rack would stop the group, wherever its voters are.
        case fewServers
    }

    private let racks: RackSpread
    private let eventual: RackSpread
    private let rackCount: Int
    /// Whether every possible controller moves voters; a rolling upgrade must not wait for one
    /// that does not.
    private let isAutomatic: Bool

    init(of survey: ClusterSurvey) {
        racks = RackSpread(
            survey.cluster.loads.map { load in
                var load = load
                let report = survey.report(of: load.number)
                load.isSilent = report == nil
                guard let report else { return load }
                // The controller's figure may be a hundredth of the disk behind, and status must
                // not wait for a move that it does not make.
                load.totalBytes = report.totalBytes
                load.freeBytes = report.freeBytes - min(report.freeBytes, report.totalBytes / 50)
                return load
            })
        eventual = racks.eventual
        rackCount = racks.rackCount
        isAutomatic = survey.cluster.featureLevel >= ClusterState.epochLevel
    }

    /// Returns one problem for each kind of finding.
    func problems(of groups: some Sequence<(name: String, voters: [UInt32])>) -> [ClusterProblem] {
        guard rackCount > 1 else { return [] }
        let findings = groups.compactMap { group in
            finding(group.voters).map { (finding: $0, name: group.name, voters: group.voters) }
        }
        return Finding.allCases.compactMap { finding in
            let found = findings.filter { $0.finding == finding }
            guard !found.isEmpty else { return nil }
            let vital = Set(found.compactMap { racks.vitalRack(of: $0.voters) }).sorted()
            return problem(
                finding, names: ClusterSurvey.list(found.map(\.name)),
                racks: vital.joined(separator: " or "))
        }
    }

    private func finding(_ voters: [UInt32]) -> Finding? {
        let isVital = racks.vitalRack(of: voters) != nil
        guard !eventual.isSpread(voters) else {
            // With two racks or fewer than three voters, no placement survives each loss.
            return isVital && rackCount >= 3 && voters.count >= 3 ? .fewServers : nil
        }
        let spread = racks.spread(voters)
        guard spread != voters else { return .blocked }
        return isVital && racks.vitalRack(of: spread) == nil ? .exposed : .uneven
    }

    private func problem(_ finding: Finding, names: String, racks: String) -> ClusterProblem {
        let loss = "the loss of rack \(racks) would take \(names) offline"
        let crowding = "the replicas of \(names) are unevenly distributed across racks"
        let wait =
            isAutomatic
            ? "Wait: the controller moves replicas to other racks. If none move, raise the open "
                + "file limit of the servers in those racks."
            : "Upgrade all servers: the controller then moves replicas to other racks."
        let (message, remedy) =
            switch finding {
            case .exposed: (loss, wait)
            case .uneven: (crowding, wait)
            case .blocked:
                (
                    crowding,
                    "Replicas move once their servers and a target server in another rack are up "
                        + "and in service, and the target has 20 % of its disk free."
                )
            case .fewServers:
                (loss, "Add servers to the other racks, and use an odd number of replicas.")
            }
        return ClusterProblem(
            .rackSpread, isWarning: finding != .exposed || !isAutomatic, message, remedy: remedy)
    }
}
