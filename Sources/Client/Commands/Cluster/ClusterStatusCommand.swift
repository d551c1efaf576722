// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient

/// `cordwood cluster status`.
struct ClusterStatusCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show what is wrong in the cluster, and what helps.",
        discussion: examples(
            "cordwood cluster status",
            "cordwood cluster status --wait",
            """
            Exits with status 0 if the cluster is healthy, even with warnings, and with status 6 \
            otherwise. With --wait it exits with status 0 as soon as the next server can be \
            restarted, and fails if no server answers for as long as --timeout says.
            """))

    @Flag(
        help: """
            Wait until a server can be restarted: all are up, and have all records.
            """)
    var wait = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    /// The pause between two questions of `--wait`.
    private static let pause = Duration.milliseconds(500)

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
        var lastAnswer = ContinuousClock.now
        var known: String?
        while true {
            let obstacle: String
            do throws(CordwoodError) {
                let status = try await client.clusterStatus()
                if status.allowsRestart { return status }
                lastAnswer = .now
                obstacle = status.problems.first?.message ?? "servers are still connecting"
            } catch {
                guard error.isRetryable, .now - lastAnswer < connection.timeout else { throw error }
                // The servers that are named may be those that restart.
                obstacle = "no server answers"
            }
            if obstacle != known {
                session.console.say("waiting: \(Listing.printable(obstacle))")
            }
            known = obstacle
            // Servers do not announce their health, so the command asks again.
            try await Task.sleep(for: Self.pause)
        }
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
            }.joined()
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
        return JSON.object([
            .init("healthy", .bool(status.isHealthy)),
            .init("restart_allowed", .bool(status.allowsRestart)),
            .init("servers", .number(status.serverCount)),
            .init("partitions", .number(status.partitionCount)),
            .init("leaderless_partitions", .number(status.leaderlessCount)),
            .init("under_replicated_partitions", .number(status.underReplicatedCount)),
            .init("problems", .array(problems)),
        ]).text + "\n"
    }
}
