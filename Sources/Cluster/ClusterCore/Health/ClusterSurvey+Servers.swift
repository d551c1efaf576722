// SPDX-License-Identifier: Apache-2.0

// Judges the servers, their disks and clocks, and those that want to join.
extension ClusterSurvey {
    /// Milliseconds by which clocks may differ.
    ///
    /// A report takes up to a second, so a smaller difference may be one of the survey.
    private static let clockLeadMax: Int64 = 5000

    /// Names hung servers; before the other problems, which they may cause.
    func judgeHangs(_ health: inout ClusterHealth) {
        health.problems += numbers.compactMap { hangs[$0]?.problem(of: $0, named: name($0)) }
    }

    /// The servers whose disks are slow, ascending.
    var slowServers: [UInt32] { numbers.filter { report(of: $0)?.slowSyncTime != nil } }

    /// Names slow disks; those of all servers together, since they then have a common cause.
    func judgeSlowDisks(_ health: inout ClusterHealth) {
        let slow = slowServers
        func report(_ subject: String, _ servers: [UInt32]) {
            let time = servers.compactMap { self.report(of: $0)?.slowSyncTime }.max() ?? 0
            health.problems.append(
                ClusterProblem(
                    "disk-slow", like: .serverSilent, "\(subject) slow: a sync takes \(time) ms",
                    remedy: SlowDiskDetector.remedy, servers: servers))
        }
        if slow.count > 1, slow == numbers { return report("the disks of all servers are", slow) }
        for server in slow { report("the disk of \(name(server)) is", [server]) }
    }

    func judgeServers(_ health: inout ClusterHealth) {
        for server in numbers {
            guard let report = report(of: server) else {
                if !isEmptied(server) { health.allowsRestart = false }
                guard hangs[server] == nil, !isBehindFaultyLink(server) else { continue }
                // Without a majority, its replicas cannot move to other servers.
                let isNeeded = health.problems.contains {
                    [.noController, .noLeader].contains($0.kind) && $0.servers.contains(server)
                }
                health.problems.append(
                    connected.contains(server) ? silent(server) : down(server, isNeeded: isNeeded))
                continue
            }
            judge(server, report, &health)
            judgeName(of: server, &health)
        }
    }

    /// Names a server that has the `node.id` of an earlier one that runs as well.
    private func judgeName(of server: UInt32, _ health: inout ClusterHealth) {
        guard let known = cluster.server(server),
            let other = cluster.servers.first(where: {
                $0.name == known.name && $0.number < server && answers($0.number)
            })
        else { return }
        health.problems.append(
            ClusterProblem(
                .sameName, isWarning: true,
                "servers \(other.number) and \(server) both have the name \(known.name)",
                remedy: "Restart one of them with a unique node.id. Server \(server) took over the "
                    + "replicas of server \(other.number) while it was down; to return it to "
                    + "service: cordwood cluster maintenance \(other.number) off",
                servers: [other.number, server]))
    }

    /// Reminds of servers that an operator has taken out of use.
    func judgeModes(_ health: inout ClusterHealth) {
        for server in servers where server.mode != .open {
            guard
                server.state != .down || server.mode == .draining && heir(of: server.number) == nil
            else { continue }
            let name = name(server.number)
            let replicas =
                server.replicaCount == 1 ? "1 replica" : "\(server.replicaCount) replicas"
            health.problems.append(
                server.mode == .maintenance
                    ? ClusterProblem(
                        .notInUse, isWarning: true, "\(name) is in maintenance",
                        remedy: "When maintenance is complete: cordwood cluster maintenance "
                            + "\(server.number) off", servers: [server.number])
                    : ClusterProblem(
                        .notInUse, isWarning: true,
                        server.replicaCount > 0
                            ? "\(name) is draining and has \(replicas)" : "\(name) is drained",
                        remedy: server.replicaCount > 0
                            ? "Wait until they have moved to other servers."
                            : "Remove the server: cordwood cluster remove \(server.number)",
                        servers: [server.number]))
        }
    }

    /// Whether a server is drained and has no replicas, so that nothing depends on it.
    private func isEmptied(_ server: UInt32) -> Bool {
        cluster.server(server)?.mode == .draining
            && !cluster.topics.contains { topic in
                topic.placements.contains { $0.replicas.contains { $0.server == server } }
            }
    }

    private func silent(_ server: UInt32) -> ClusterProblem {
        ClusterProblem(
            .serverSilent, "\(name(server)) is connected but not responding",
            remedy: "Check the load and the disk of its machine, then the server log.",
            servers: [server])
    }

    /// The server that has taken the place of an earlier one with its name.
    private func heir(of server: UInt32) -> UInt32? {
        let name = cluster.server(server)?.name
        return cluster.servers.last { $0.name == name && $0.number > server }?.number
    }

    private func down(_ server: UInt32, isNeeded: Bool) -> ClusterProblem {
        let known = cluster.server(server)
        if heir(of: server) == nil,
            answers.values.contains(where: { $0.report.oldCopies.contains(server) })
        {
            return ClusterProblem(
                .oldCopy,
                "\(name(server)) was rejected: it was started with an old copy of its data directory",
                remedy:
                    "Start it with the latest data directory. If that is lost, start it with an "
                    + "empty one: it rejoins as a new server. " + ClusterProblem.restoreHint,
                servers: [server])
        }
        if known?.mode == .maintenance {
            return ClusterProblem(
                .serverDown, isWarning: true, "\(name(server)) is down for maintenance",
                remedy: "Start it again when maintenance is complete.", servers: [server])
        }
        if let heir = heir(of: server) {
            return ClusterProblem(
                .serverDown, isWarning: isEmptied(server),
                "\(name(server)) is down and has been replaced by server \(heir)",
                remedy: isEmptied(server)
                    ? "Remove it: cordwood cluster remove \(server)"
                    : "Wait until server \(heir) has copied its replicas. Partitions with no other "
                        + "replica need server \(server) back.",
                servers: [server])
        }
        if known?.mode == .draining {
            return ClusterProblem(
                .serverDown, isWarning: isEmptied(server), "\(name(server)) is down",
                remedy: "Its replicas are being reassigned to other servers.", servers: [server])
        }
        let member = members.last { $0.storeID == known?.store.text }
        guard member?.status == .alive else {
            let cause =
                member?.status == .left || member?.status == .leaving ? "was stopped" : "is down"
            return ClusterProblem(
                .serverDown, "\(name(server)) \(cause)",
                remedy: "Start it again. If its disk is lost: cordwood cluster "
                    + (isNeeded ? "recover" : "drain \(server)"),
                servers: [server])
        }
        let address = known?.start?.peersAddress ?? ""
        return ClusterProblem(
            .serverDown,
            "server \(asker) has no connection to \(name(server)) at \(address)",
            remedy: "Start it again if it is down. Otherwise check that the servers can reach each "
                + "other's listen.peers.address and share a gossip key; their logs give the "
                + "reason.",
            servers: [server])
    }

    private func judge(_ server: UInt32, _ report: ServerReport, _ health: inout ClusterHealth) {
        let free = "\(report.freeBytes >> 20) MiB free"
        switch report.disk {
        case .hasRoom: break
        case .low:
            health.problems.append(
                ClusterProblem(
                    .diskLow, isWarning: true,
                    "the disk of \(name(server)) is nearly full: \(free)",
                    remedy: "Free disk space, or shorten topic retention.", servers: [server]))
        case .full:
            health.allowsRestart = false
            health.problems.append(
                ClusterProblem(
                    .diskFull,
                    "the disk of \(name(server)) is full and writes are rejected: \(free)",
                    remedy:
                        "Free disk space, delete records or topics, or shorten topic retention. "
                        + "Writes then resume automatically.",
                    servers: [server]))
        }
        if !report.failures.isEmpty {
            health.allowsRestart = false
            health.problems.append(RepairReview(of: self).problem(of: server, report.failures))
        }
        health.problems += CompactionReview(of: self).problems(of: server, report)
        health.problems += report.limits.compactMap { $0.problem(of: server, named: name(server)) }
        health.problems += report.deadLetterFailures.map {
            $0.problem(of: server, named: name(server))
        }
        health.problems += report.issuerFailures.map { $0.problem(of: server, named: name(server)) }
        if !report.gossipTrouble.isEmpty {
            health.problems.append(
                ClusterProblem(
                    .gossipEnded,
                    "\(name(server)) is not running gossip: \(report.gossipTrouble)",
                    remedy: "Fix the cause, then restart the server.", servers: [server]))
        }
        judge(server, report.plaintext, &health)
        if report.lacksSeeds, numbers.count > 1 {
            health.problems.append(
                ClusterProblem(
                    .noSeeds, isWarning: true,
                    "\(name(server)) has no seeds: if it lost its disk, it would bootstrap a new "
                        + "cluster",
                    remedy:
                        "Set its gossip.seeds to the gossip address of another server\(example(for: server)).",
                    servers: [server]))
        }
    }

    private func judge(
        _ server: UInt32, _ plaintext: ServerReport.Plaintext, _ health: inout ClusterHealth
    ) {
        let (fault, remedy): (String, String)
        switch plaintext {
        case .refused: return
        case .optional:
            fault = "accepts clients without TLS, because its tls.mode is optional"
            remedy =
                "When cordwood clients --plaintext lists only itself, restart the server with "
                + "tls.mode required."
        case .open:
            fault = "accepts clients from other machines without TLS"
            remedy =
                "Set tls.cert, tls.key and tls.ca; docs/guides/security.md describes the migration to TLS."
        }
        health.problems.append(
            ClusterProblem(
                .plaintext, isWarning: true, "\(name(server)) \(fault)", remedy: remedy,
                servers: [server]))
    }

    /// The gossip address of another server, if one is known.
    private func example(for server: UInt32) -> String {
        let own = cluster.server(server)?.store.text
        let other = members.first { $0.status == .alive && $0.isServer && $0.storeID != own }
        return other.map { ", such as \($0.address)" } ?? ""
    }

    // MARK: New servers

    func judgeNewcomers(_ health: inout ClusterHealth) {
        var refusals: [ServerReport.Refusal] = []
        for refusal in numbers.flatMap({ report(of: $0)?.refusals ?? [] })
        where !refusals.contains(where: { $0.name == refusal.name }) {
            refusals.append(refusal)
        }
        for refusal in refusals {
            let hasNamesake = cluster.servers.contains { $0.name == refusal.name }
            health.problems.append(
                ClusterProblem(
                    hasNamesake ? .sameName : .notAdmitted, isWarning: true,
                    "a new server with the name \(refusal.name) was not admitted: \(refusal.reason)",
                    remedy: hasNamesake
                        ? "Start the new server with a unique node.id."
                        : "Fix the cause; the server retries automatically."))
        }
        // A new server publishes the id of its store once it was admitted.
        let waiting = members.filter { member in
            member.status == .alive && !member.isServer && member.version != nil
                && member.cluster == clusterName
                && !refusals.contains { $0.name == member.name }
        }
        for member in waiting {
            health.problems.append(
                ClusterProblem(
                    .notAdmitted, isWarning: true,
                    "the server \(member.name) at \(member.address) is waiting to be admitted",
                    remedy: "If this persists, check its log."))
        }
    }

    // MARK: Clocks

    func judgeClocks(_ health: inout ClusterHealth) {
        let clocks = numbers.compactMap { server in
            answers[server].map { (server: server, lead: $0.clockLead) }
        }.sorted { ($0.lead, $0.server) < ($1.lead, $1.server) }
        guard !clocks.isEmpty else { return }
        let median = clocks[(clocks.count - 1) / 2]
        for clock in clocks where abs(clock.lead - median.lead) > Self.clockLeadMax {
            let seconds = abs(clock.lead - median.lead) / 1000
            health.problems.append(
                ClusterProblem(
                    .clocksApart,
                    "the clock of \(name(clock.server)) is \(seconds) s "
                        + "\(clock.lead > median.lead ? "ahead of" : "behind") that of "
                        + name(median.server),
                    remedy:
                        "Synchronize the clocks, for example with chrony. Timestamp lookups "
                        + "depend on them, and time-based retention is suspended on a server "
                        + "whose clock is more than a minute off.",
                    servers: [clock.server, median.server].sorted()))
        }
    }
    /// Names the servers whose files with access rules are not those of most others.
    func judgeRuleFiles(_ health: inout ClusterHealth) {
        let files = numbers.compactMap { server in
            report(of: server)?.ruleFiles.map { (server: server, hash: $0) }
        }
        let groups = files.map { own in files.filter { $0.hash == own.hash }.map(\.server) }
        guard let usual = groups.max(by: { $0.count < $1.count }), usual.count < files.count else {
            return
        }
        let others = files.map(\.server).filter { !usual.contains($0) }
        health.problems.append(
            ClusterProblem(
                .rulesDiffer,
                "\(Self.list(others)) and \(Self.list(usual)) have different Casbin files, and so "
                    + "different access rules",
                remedy:
                    "Copy the files of auth.casbin.model and auth.casbin.policy to all servers, "
                    + "which reload them within 10 seconds.",
                servers: others))
    }
}
