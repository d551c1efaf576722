// SPDX-License-Identifier: Apache-2.0

// Judges the partitions and the controller by the reports of their leaders.
extension ClusterSurvey {
    /// A group of replicas and what its leader reports.
    private struct Group {
        var key: Key
        var name: String
        /// The servers on which a replica is wanted, voters first.
        var wanted: ReplicaSet
        /// The voters that the group may have now.
        var possibleVoters: [[UInt32]]
        var leadership: (server: UInt32, report: ServerReport.Leadership)?
        /// The servers whose replicas have all records, and vote if they are to do so.
        var complete: [UInt32] = []
        /// The replicas that lack records.
        var behind: [ServerReport.Follower] = []
        /// Whether a replica that votes, or is to do so, is not complete.
        var lacksVoter = false

        /// The wanted servers whose replicas lack records or their vote, or that have none yet.
        var missing: [UInt32] { wanted.servers.filter { !complete.contains($0) } }

        /// The servers that vote now, or without a leader those that should.
        var voters: [UInt32] {
            guard let leadership else { return wanted.voters }
            return [leadership.server] + leadership.report.followers.filter(\.isVoter).map(\.server)
        }
    }

    /// Identifies a Raft group.
    struct Key: Hashable {
        var topic: TopicID
        var partition: UInt32
    }

    func judgeGroups(_ health: inout ClusterHealth) {
        let leaderships = leaderships
        let metadata = Key(topic: ServerReport.controller, partition: 0)
        let controller = group(
            metadata, "the metadata log", ReplicaSet(voters: []), [], leaderships[metadata])
        judgeController(controller, &health)
        let partitions = cluster.topics.flatMap { topic in
            topic.placements.enumerated().map { number, placement in
                let key = Key(topic: topic.id, partition: UInt32(number))
                return group(
                    key, "\(topic.name)-\(number)", placement.wanted, placement.possibleVoters,
                    leaderships[key])
            }
        }
        health.partitionCount = partitions.count
        health.leaderlessCount = partitions.count { $0.leadership == nil }
        health.underReplicatedCount = partitions.count { !$0.missing.isEmpty }
        if partitions.contains(where: { $0.leadership == nil || $0.lacksVoter }) {
            health.allowsRestart = false
        }
        judgeLeaderless(partitions.filter { $0.leadership == nil }, &health)
        judgeBehind([controller] + partitions, &health)
        judgeReplication(partitions.filter { $0.leadership != nil }, &health)
        health.problems += RackReview(of: self).problems(
            of: ([controller] + partitions).lazy.map { ($0.name, $0.voters) })
    }

    /// The controller, and its leadership of the metadata log's group; `nil` if there is none.
    public var controller: (server: UInt32, report: ServerReport.Leadership)? {
        leaderships[Key(topic: ServerReport.controller, partition: 0)]
    }

    /// The latest leadership of each group.
    var leaderships: [Key: (server: UInt32, report: ServerReport.Leadership)] {
        var latest: [Key: (server: UInt32, report: ServerReport.Leadership)] = [:]
        for server in numbers {
            for leadership in report(of: server)?.leaderships ?? [] {
                let key = Key(topic: leadership.topic, partition: leadership.partition)
                if let known = latest[key], known.report.term > leadership.term { continue }
                latest[key] = (server, leadership)
            }
        }
        return latest
    }

    private func group(
        _ key: Key, _ name: String, _ wanted: ReplicaSet, _ possibleVoters: [[UInt32]],
        _ leadership: (server: UInt32, report: ServerReport.Leadership)?
    ) -> Group {
        var group = Group(
            key: key, name: name, wanted: wanted, possibleVoters: possibleVoters,
            leadership: leadership)
        guard let leadership else { return group }
        group.complete = [leadership.server]
        for follower in leadership.report.followers {
            let isToVote = wanted.voters.contains(follower.server)
            let isReached =
                answers(follower.server) && !isLinkCut(follower.server, leadership.server)
            let hasAll = isReached && follower.isInSync
            if hasAll, follower.isVoter || !isToVote {
                group.complete.append(follower.server)
                continue
            }
            if follower.isVoter || isToVote { group.lacksVoter = true }
            // A server that does not answer, or a cut link, is a problem of its own.
            if isReached, !hasAll { group.behind.append(follower) }
        }
        return group
    }

    // MARK: Leaders

    private func judgeController(_ controller: Group, _ health: inout ClusterHealth) {
        if controller.leadership == nil || controller.lacksVoter { health.allowsRestart = false }
        guard controller.leadership == nil else { return judgeVoters(of: controller, &health) }
        let away = numbers.filter { !answers($0) }
        health.problems.append(
            ClusterProblem(
                .noController,
                "the cluster has no controller, so topics and servers cannot be changed"
                    + (away.isEmpty
                        ? ""
                        : ": \(Self.list(away)) of \(numbers.count) "
                            + (away.count == 1 ? "is not responding" : "are not responding")),
                remedy: remedy(forLackOf: away), servers: away))
    }

    /// The number of servers that get votes when a group has too few.
    private var openCount: Int { cluster.servers.count { $0.mode == .open } }

    private func judgeVoters(of controller: Group, _ health: inout ClusterHealth) {
        guard openCount >= 3, controller.voters.count < 3 else { return }
        health.allowsRestart = false
        health.problems.append(
            ClusterProblem(
                .underReplicated, "the metadata log still has fewer than three voters",
                remedy: remedyOfLastingFault
                    ?? "Wait: the other servers become voters once they have caught up."))
    }

    private func judgeLeaderless(_ partitions: [Group], _ health: inout ClusterHealth) {
        func isMinority(_ partition: Group) -> Bool {
            partition.possibleVoters.contains { 2 * $0.count(where: answers) <= $0.count }
        }
        let lost = partitions.filter(isMinority)
        if !lost.isEmpty {
            let away = numbers.filter { number in
                !answers(number)
                    && lost.contains { $0.possibleVoters.joined().contains(number) }
            }
            health.problems.append(
                ClusterProblem(
                    .noLeader,
                    "\(Self.partitions(lost.count)) offline because a majority of the replicas "
                        + "is unavailable: \(Self.list(lost.map(\.name)))",
                    remedy: remedy(forLackOf: away), servers: away))
        }
        let others = partitions.filter { !isMinority($0) }
        if !others.isEmpty {
            health.problems.append(
                ClusterProblem(
                    .noLeader,
                    "\(Self.partitions(others.count)) currently without a leader: "
                        + Self.list(others.map(\.name)),
                    remedy: remedy(forLackOf: [])))
        }
    }

    private func remedy(forLackOf servers: [UInt32]) -> String {
        let hung = servers.filter { hangs[$0] != nil }
        guard hung.isEmpty else { return "Fix the hang of \(Self.list(hung)) first." }
        let cutOff = servers.filter(isBehindFaultyLink)
        guard cutOff.isEmpty else { return "Fix the network to \(Self.list(cutOff)) first." }
        guard servers.isEmpty else {
            return "Start \(Self.list(servers)) again. If the disks are permanently lost: cordwood "
                + "cluster recover"
        }
        return remedyOfLastingFault
            ?? "Wait a few seconds for a leader election. If none succeeds, check the server logs."
    }

    /// The remedy that replaces the advice to wait while a link or a disk holds the cluster up.
    private var remedyOfLastingFault: String? {
        if answers.values.contains(where: { $0.report.linkFaults != LinkFaults() }) {
            return "Fix the network between the servers first."
        }
        let slow = slowServers
        return slow.isEmpty ? nil : "Fix the slow disk of \(Self.list(slow)) first."
    }

    // MARK: Replicas

    /// Names the servers that lack records, and what keeps them from catching up.
    private func judgeBehind(_ groups: [Group], _ health: inout ClusterHealth) {
        for server in numbers {
            guard let report = report(of: server) else { continue }
            // Waiting does not help these replicas; ``RepairReview`` names them with their remedy.
            let stopped = Set(
                report.failures.filter(\.needsOperator).map {
                    Key(topic: $0.topic, partition: $0.partition)
                })
            let late = groups.filter { group in
                !stopped.contains(group.key) && group.behind.contains { $0.server == server }
            }
            guard !late.isEmpty else { continue }
            let replicas = late.flatMap(\.behind).filter { $0.server == server }
            let missing = replicas.reduce(0) { $0 + $1.missingCount }
            let names = Self.list(late.map(\.name))
            let isRepairing = report.failures.contains { !$0.needsOperator }
            let obstacle =
                report.disk == .full
                ? "its disk is full" : isRepairing ? "replicas on it have failed" : nil
            health.allowsRestart = false
            var problem = ClusterProblem(
                .behind,
                "\(name(server)) is catching up with \(names): "
                    + "\(missing) \(missing == 1 ? "batch" : "batches") behind",
                remedy: remedyOfLastingFault
                    ?? "Wait, and do not restart any other server: cordwood cluster status --wait",
                servers: [server])
            if let obstacle {
                problem.message = "\(name(server)) cannot catch up with \(names): \(obstacle)"
                problem.remedy =
                    report.disk == .full
                    ? "Fix the cause; the server then catches up automatically."
                    : "Wait for the repair, and do not restart any other server: cordwood cluster status --wait"
            } else if missing == 0 {
                problem.message = "\(name(server)) is not responding to the leaders of \(names)"
                problem.remedy =
                    "If this persists, check connectivity between the servers on listen.peers.address."
            }
            health.problems.append(problem)
        }
    }

    private func judgeReplication(_ partitions: [Group], _ health: inout ClusterHealth) {
        // Servers that are away, cut off or behind are problems of their own.
        let unfinished = partitions.filter { partition in
            guard let leader = partition.leadership?.server else { return false }
            return partition.missing.contains { server in
                answers(server) && !isLinkCut(server, leader)
                    && !partition.behind.contains { $0.server == server }
            }
        }
        if !unfinished.isEmpty {
            health.allowsRestart = false
            health.problems.append(
                ClusterProblem(
                    .underReplicated,
                    "\(unfinished.count) under-replicated "
                        + (unfinished.count == 1 ? "partition: " : "partitions: ")
                        + Self.list(unfinished.map(\.name)),
                    remedy: remedyOfLastingFault
                        ?? "Wait: their leaders copy the records to the new replicas."))
        }
    }

    /// Names the partitions that one server can stop, although there are enough servers.
    func judgeReplicaCounts(_ health: inout ClusterHealth) {
        guard numbers.count >= 3 else { return }
        func names(where isWanted: (ReplicaCount, _ voters: Int) -> Bool) -> [String] {
            cluster.topics.flatMap { topic in
                topic.placements.indices.filter { number in
                    let placement = topic.placements[number]
                    let voters = placement.wanted.voters.count
                    return voters < 3 && isWanted(topic.replicaCount(of: placement), voters)
                }
                .map { "\(topic.name)-\($0)" }
            }
        }
        func grows(_ count: ReplicaCount, from voters: Int) -> Bool {
            if case .fixed(let count) = count { count > voters } else { true }
        }
        func report(_ names: [String], isPlanned: Bool, _ remedy: String) {
            guard !names.isEmpty else { return }
            if !isPlanned { health.allowsRestart = false }
            health.problems.append(
                ClusterProblem(
                    .fewReplicas, isWarning: isPlanned,
                    "\(Self.partitions(names.count)) with fewer than three replicas, which one "
                        + "server failure can take offline: \(Self.list(names))",
                    remedy: remedy))
        }
        report(
            names(where: grows), isPlanned: openCount < 3,
            "Wait: replicas are added as soon as three servers accept new ones.")
        report(
            names { !grows($0, from: $1) }, isPlanned: true,
            "Let the cluster choose the replication factor: cordwood topic config TOPIC --set replicas=auto"
        )
    }
}
