// SPDX-License-Identifier: Apache-2.0

/// Judges the replicas of a server that have failed or are damaged.
struct RepairReview {
    private let survey: ClusterSurvey

    init(of survey: ClusterSurvey) { self.survey = survey }

    /// The problem for a server's failures, of which there is at least one.
    ///
    /// It gives the reason and the remedy of the first replica that needs an operator, if any does.
    func problem(of server: UInt32, _ failures: [ServerReport.Failure]) -> ClusterProblem {
        let lasting = failures.first { $0.reason.hasSuffix(ServerReport.Failure.keepsFailing) }
        let conflicts = failures.filter { $0.reason.hasSuffix(ServerReport.Failure.isKept) }
        let kept = conflicts.first { $0.topic == ServerReport.controller } ?? conflicts.first
        let single = failures.first { !hasMajority(without: server, $0) }
        let remedy =
            if kept?.topic == ServerReport.controller {
                "Stop the server, move its data directory away, and start it with an empty one: "
                    + "it rejoins as a new server. " + ClusterProblem.restoreHint
            } else if kept != nil {
                "Stop the server, move the replica's directory out of the data directory, and "
                    + "start the server: the replica is then rebuilt. `cordwood debug "
                    + "dump-segment` lists the batches in its files. " + ClusterProblem.restoreHint
            } else if lasting != nil {
                "Replace the disk, and start the server with an empty data directory."
            } else if single != nil {
                "The other replicas have no majority to rebuild it from. After a failed write or sync, "
                    + "restart the server. For damaged or missing files, see docs/durability.md#damage."
            } else {
                "Wait for the repair from the other replicas, and do not restart any other "
                    + "server: cordwood cluster status --wait. If it does not finish, see "
                    + "docs/durability.md#damage."
            }
        let names = ClusterSurvey.list(failures.map(name))
        let reason = (kept ?? lasting ?? single ?? failures[0]).reason
        return ClusterProblem(
            .replicasFailed,
            "\(survey.name(server)) has failed or damaged replicas of \(names): \(reason)",
            remedy: remedy, servers: [server])
    }

    /// Whether the voters of a replica's group have a majority without it, so that it is rebuilt.
    private func hasMajority(without server: UInt32, _ failure: ServerReport.Failure) -> Bool {
        let voters: [UInt32]
        if failure.topic == ServerReport.controller {
            guard let controller = survey.controller else { return survey.numbers.count >= 3 }
            voters =
                [controller.server] + controller.report.followers.filter(\.isVoter).map(\.server)
        } else {
            let placements = survey.cluster.topic(id: failure.topic)?.placements ?? []
            guard placements.indices.contains(Int(failure.partition)) else { return false }
            voters = placements[Int(failure.partition)].wanted.voters
        }
        return 2 * voters.count { $0 != server } > voters.count
    }

    private func name(of failure: ServerReport.Failure) -> String {
        guard failure.topic != ServerReport.controller else { return "the metadata log" }
        let topic = survey.cluster.topic(id: failure.topic)?.name
        // A standalone server has no topic for it.
        if topic == nil, failure.topic == .groupLog { return "the log of consumer groups" }
        return "\(topic ?? failure.topic.text)-\(failure.partition)"
    }
}
