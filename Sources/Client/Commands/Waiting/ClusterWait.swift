// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient
internal import Faults

/// The option of all commands with `--wait`.
struct WaitOptions: ParsableArguments {
    @Option(
        help: ArgumentHelp(
            """
            With --wait: exit with status 6 after this long without progress. (default: 2m; 10s if \
            a move needs a majority that is down)
            """, valueName: "duration"),
        transform: DurationText.duration)
    var stallTimeout: Duration?

    func check(isWaiting: Bool) throws(Fault) {
        guard stallTimeout != nil, !isWaiting else { return }
        throw Fault(.invalidUsage, "--stall-timeout requires --wait", hint: "Add --wait.")
    }
}

/// Waits for work of the cluster: shows its progress, and fails with the reason if it stalls.
struct ClusterWait {
    /// The pause between two polls: servers do not announce the end of their work.
    private static let pause = Duration.milliseconds(500)

    let session: Session
    let options: WaitOptions
    /// The time for which no server may answer.
    let outageMax: Duration

    /// Polls until `remaining` returns `nil`.
    func run(_ remaining: () async throws -> RemainingWork?) async throws {
        let start = ContinuousClock.now
        var progress = WaitProgress(stallTimeout: options.stallTimeout)
        var lastAnswer = start
        var isOutage = false
        while true {
            do {
                guard let work = try await remaining() else { return }
                (lastAnswer, isOutage) = (.now, false)
                if let line = progress.note(work, at: lastAnswer - start) {
                    session.console.say(Listing.printable(line))
                }
                if let stall = progress.stall(at: lastAnswer - start) {
                    throw failure(
                        "no progress for \(HumanText.duration(stall)): \(work.summary)",
                        work.obstacle)
                }
            } catch let error as CordwoodError {
                guard error.isRetryable, .now - lastAnswer < outageMax else { throw error }
                // The servers that are named may be those that restart.
                if !isOutage { session.console.say("waiting: no server is responding") }
                isOutage = true
            }
            // No event reports progress. A cancellation ends the wait.
            try await Task.sleep(for: Self.pause)
        }
    }

    /// Waits until partitions have finished their moves.
    ///
    /// - Parameter check: Throws for a partition whose move cannot end as it was asked for.
    func awaitMoves(
        of partitions: [(topic: String, number: Int)], _ client: CordwoodClient,
        check: (PendingPartition) throws -> Void = { _ in }
    ) async throws {
        let topics = Set(partitions.map(\.topic)).sorted()
        try await run {
            let moving = try await client.listPendingPartitions(topics: topics)?.filter { found in
                found.isMoving && partitions.contains { $0 == (found.topic, found.partition) }
            }
            try moving?.forEach(check)
            let status = try await client.clusterStatus()
            // An earlier release only tells how many partitions lack replicas.
            let count = moving?.count ?? status.underReplicatedCount
            guard count > 0 else { return nil }
            return RemainingWork(
                "\(HumanText.noun(count, "partition")) moving", count: count, partitions: moving,
                in: status)
        }
    }

    /// Returns a server, unless it has left the mode that is waited on.
    func server(
        _ number: Int, in mode: ClusterServer.Mode, _ client: CordwoodClient
    ) async throws -> ClusterServer? {
        let server = try await client.listServers().first { $0.number == number }
        guard let server, server.mode != mode else { return server }
        throw failure(
            "the mode of server \(number) is \(server.mode.rawValue), not \(mode.rawValue)",
            .init(reason: "another command has changed it", remedy: "cordwood cluster servers"))
    }

    /// Reports why the wait ends, and returns the error that sets the exit status.
    func failure(_ message: String, _ obstacle: RemainingWork.Obstacle) -> Outcome {
        let style = session.console.style
        session.console.write(
            """
            \(style.red("error:")) \(Listing.printable(message))
              \(style.dim("why:")) \(Listing.printable(obstacle.reason))
              \(style.dim("try:")) \(Listing.printable(obstacle.remedy))

            """)
        return Outcome(status: .unavailable)
    }
}
