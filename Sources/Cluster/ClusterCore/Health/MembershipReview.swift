// SPDX-License-Identifier: Apache-2.0

/// Finds servers that are in contact with a cluster without being its members: copies of members,
/// removed servers, other clusters, and founders that have not joined yet.
struct MembershipReview {
    private let survey: ClusterSurvey
    /// The living servers in gossip that have this cluster's name.
    private let living: [ClusterMember]

    init(of survey: ClusterSurvey) {
        self.survey = survey
        living = survey.members.filter { $0.status == .alive && $0.cluster == survey.clusterName }
    }

    /// Adds the problems; a server without a cluster has none.
    func judge(_ health: inout ClusterHealth) {
        guard let id = survey.cluster.clusterID else { return }
        if let problem = missingFounders(of: id) {
            health.problems.append(problem)
            health.allowsRestart = false
        }
        health.problems += foreignClusters(besides: id) + standalone + removed(from: id) + copies
    }

    private func missingFounders(of id: StoreID) -> ClusterProblem? {
        let expected = living.filter { PublishedServer($0)?.cluster == id }
            .compactMap { $0.tag(ClusterMember.TagName.expect).flatMap { UInt32($0) } }.max()
        // The founder may answer before gossip has its own tags.
        let promised = living.count { member in
            guard let notice = member.tag(ClusterMember.TagName.seed).flatMap(SeedNotice.init)
            else { return false }
            return notice.promise == id
                && !survey.cluster.servers.contains { $0.store == notice.store }
        }
        // Numbers are never given twice, so servers that were removed since count as well.
        let joined = Int(survey.cluster.lastServer)
        let total = max(Int(expected ?? 0), joined + promised)
        guard joined < total else { return nil }
        return ClusterProblem(
            .notAdmitted, "only \(joined) of the \(total) expected servers have joined",
            remedy: "Wait. If the other servers do not join, check their logs.")
    }

    private func foreignClusters(besides id: StoreID) -> [ClusterProblem] {
        let foreign = living.compactMap { member in
            PublishedServer(member).map { (cluster: $0.cluster, member: member) }
        }.filter { $0.cluster != id }
        return Set(foreign.map(\.cluster)).sorted().map { cluster in
            let servers = foreign.filter { $0.cluster == cluster }
                .map { "\($0.member.name) at \($0.member.address)" }
            return ClusterProblem(
                .foreignCluster,
                "another cluster, \(cluster.text), is also named \(survey.clusterName): "
                    + ClusterSurvey.list(servers),
                remedy: "Clusters do not merge. To move servers, restart them with the other "
                    + "cluster's gossip.seeds and, unless they are unused, with empty data "
                    + "directories. To keep both clusters, change the cluster.name of one.")
        }
    }

    private var standalone: [ClusterProblem] {
        living.filter { $0.isServer && PublishedServer($0) == nil }.map { member in
            ClusterProblem(
                .foreignCluster, isWarning: true,
                "the server \(member.name) at \(member.address) runs standalone, outside the cluster",
                remedy: "To let it join, restart it with listen.peers.address.")
        }
    }

    private func removed(from id: StoreID) -> [ClusterProblem] {
        living.compactMap { member in
            guard let server = PublishedServer(member), server.cluster == id,
                survey.cluster.hasRemoved(server.number)
            else { return nil }
            return ClusterProblem(
                .notAdmitted, isWarning: true,
                "server \(server.number) (\(member.name)) was removed, but gossip still lists it "
                    + "at \(member.address)",
                remedy: "If it is running, stop it; otherwise wait until gossip has noticed. With "
                    + "an empty data directory, it joins as a new server.")
        }
    }

    private var copies: [ClusterProblem] {
        var copies: [ServerReport.Refusal] = []
        for copy in survey.numbers.flatMap({ survey.report(of: $0)?.copies ?? [] })
        where !copies.contains(where: { $0.name == copy.name }) {
            copies.append(copy)
        }
        return copies.sorted { $0.name < $1.name }.map { copy in
            ClusterProblem(
                .copyRefused, isWarning: true, "\(copy.name) was rejected: \(copy.reason)",
                remedy: "Stop the copy, or give it its own cluster.name and gossip keys. This "
                    + "warning clears 10 minutes after its last connection attempt.")
        }
    }
}
