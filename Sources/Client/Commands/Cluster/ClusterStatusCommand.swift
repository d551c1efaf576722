// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

/// `cordwood cluster status`.
struct ClusterStatusCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show cluster health, problems and suggested fixes.",
        discussion: examples(
            "cordwood cluster status",
            "cordwood cluster status --wait",
            """
            Exits with status 0 if the cluster is healthy, even with warnings, and with status 6 \
            otherwise. With --wait, exits with status 0 as soon as the next server can be \
            restarted, and fails if no server responds within --timeout or there is no progress \
            within --stall-timeout.
            """))

    @Flag(
        help: "Wait until all servers are up and in sync, so that one can be restarted.")
    var wait = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) { try waiting.check(isWaiting: wait) }

    func perform(in session: Session) async throws {
        let status = try await connection.withClient(in: session) { client in
            wait
                ? try await waitForRestart(client, session) : try await client.clusterStatus()
        }
        try await session.output.write(
            output.format == .table ? ClusterText.text(of: status) : ClusterText.json(of: status))
        if !wait, !status.isHealthy { throw Outcome(status: .unavailable) }
    }

    /// Returns the status as soon as a server can be restarted.
    private func waitForRestart(
        _ client: CordwoodClient, _ session: Session
    ) async throws -> ClusterStatus {
        var result: ClusterStatus?
        let restart = ClusterWait(session: session, options: waiting, outageMax: connection.timeout)
        try await restart.run {
            let status = try await client.clusterStatus()
            guard !status.allowsRestart else {
                result = status
                return nil
            }
            let down = status.problems.count { $0.kind == "server-down" }
            var work = RemainingWork(
                "waiting: \(status.problems.first?.message ?? "servers are still connecting")",
                count: status.underReplicatedCount + status.leaderlessCount + down,
                partitions: try await client.listPendingPartitions(), in: status)
            // This wait is for servers that are being restarted, however many they are.
            work.isBlocked = false
            return work
        }
        guard let result else {
            preconditionFailure("no cluster status was received while waiting")
        }
        return result
    }
}

/// Formats the status of a cluster.
enum ClusterText {
    static func text(of status: ClusterStatus) -> String {
        var counts = [
            HumanText.noun(status.serverCount, "server"),
            HumanText.noun(status.partitionCount, "partition"),
        ]
        if status.leaderlessCount > 0 {
            counts.append("\(status.leaderlessCount) without a leader")
        }
        if status.underReplicatedCount > 0 {
            counts.append("\(status.underReplicatedCount) without all replicas")
        }
        let summary = status.isHealthy ? "healthy" : "unhealthy"
        return "\(summary): \(counts.joined(separator: ", "))\n"
            + status.problems.map { problem in
                """
                \(problem.isWarning ? "warning" : "error"): \(Listing.printable(problem.message))
                  try: \(Listing.printable(problem.remedy))

                """
            }.joined() + level(of: status) + (status.remote.map(RemoteText.summary) ?? "")
    }

    private static func level(of status: ClusterStatus) -> String {
        guard status.featureLevel > 0 else { return "" }
        let holders = status.featureLevelHolders
        let list = holders.map(String.init).joined(separator: ", ")
        let hold = holders.isEmpty ? "" : ", held by server\(holders.count == 1 ? "" : "s") \(list)"
        return "feature level \(status.featureLevel)\(hold)\n"
    }

    static func json(of status: ClusterStatus) -> String {
        let problems = status.problems.map { problem in
            JSON.object([
                .init("kind", .string(problem.kind)),
                .init("severity", .string(problem.isWarning ? "warning" : "error")),
                .init("message", .string(problem.message)),
                .init("remedy", .string(problem.remedy)),
                .init("servers", .array(problem.servers.map { .number(Int64($0)) })),
            ])
        }
        return JSON.object(
            [
                .init("healthy", .bool(status.isHealthy)),
                .init("restart_allowed", .bool(status.allowsRestart)),
                .init("servers", .number(status.serverCount)),
                .init("partitions", .number(status.partitionCount)),
                .init("leaderless_partitions", .number(status.leaderlessCount)),
                .init("under_replicated_partitions", .number(status.underReplicatedCount)),
                .init("feature_level", .number(status.featureLevel)),
                .init(
                    "feature_level_held_by", .array(status.featureLevelHolders.map { .number($0) })),
                .init("problems", .array(problems)),
            ] + (status.remote.map { [.init("remote", RemoteText.json(of: $0))] } ?? [])
        ).text + "\n"
    }
}
