// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient
internal import Faults

/// `cordwood cluster balance`.
struct ClusterBalanceCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "balance", abstract: "Rebalance replicas across servers.",
        usage: "cordwood cluster balance [--dry-run | --wait] [options]",
        discussion: examples(
            "cordwood cluster balance --dry-run", "cordwood cluster balance --wait",
            """
            Balances replica counts first and then bytes, within rack and disk constraints. Only \
            moves that improve the balance are made, for at most 50 partitions at a time. --wait \
            first waits for moves in progress, and starts further moves as earlier ones finish.
            """))

    @Flag(help: "Print the planned moves without making them.")
    var dryRun = false

    @Flag(help: "Wait until all replicas have moved.")
    var wait = false

    @OptionGroup var waiting: WaitOptions
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        try waiting.check(isWaiting: wait)
        guard wait, dryRun else { return }
        throw Fault(
            .invalidUsage, "--dry-run and --wait cannot be used together", hint: "Omit one of them."
        )
    }

    func perform(in session: Session) async throws {
        guard !wait else { return try await balanceAll(in: session) }
        let (moves, begunCount, runningCount) = try await connection.withClient(in: session) {
            client in
            let runningCount = try await Self.runningMoves(client).count
            let (moves, begunCount) = try await client.balanceReplicas(dryRun: dryRun)
            return (moves, begunCount, runningCount)
        }
        let shown = dryRun ? moves : Array(moves.prefix(begunCount))
        if !moves.isEmpty || output.format != .table {
            try await session.output.write(
                Listing(shown.map(Self.fields)).text(as: output.format))
        }
        session.console.say(
            Self.summary(
                of: moves, begunCount: dryRun ? nil : begunCount, runningCount: runningCount))
    }

    /// The partitions that are moving already, which a plan leaves out.
    private static func runningMoves(
        _ client: CordwoodClient
    ) async throws -> [(topic: String, number: Int)] {
        do {
            let pending = try await client.listPendingPartitions() ?? []
            return pending.filter(\.isMoving).map { ($0.topic, $0.partition) }
        } catch {
            guard !error.isRetryable else { throw error }
            // A caller that may not balance either hears so from that call.
            return []
        }
    }

    /// Begins moves and waits for them, until all have begun or their number no longer falls.
    private func balanceAll(in session: Session) async throws {
        let balance = ClusterWait(session: session, options: waiting, outageMax: connection.timeout)
        var made: [ReplicaMove] = []
        var leftCount = Int.max
        try await connection.withClient(in: session) { client in
            while leftCount > 0 {
                let running = try await Self.runningMoves(client)
                guard running.isEmpty else {
                    try await balance.awaitMoves(of: running, client)
                    continue
                }
                let (moves, begunCount) = try await client.balanceReplicas()
                let begun = Array(moves.prefix(begunCount))
                session.console.say(Self.summary(of: begun, begunCount: begun.count))
                guard !begun.isEmpty else { return }
                try await balance.awaitMoves(of: begun.map { ($0.topic, $0.partition) }, client)
                made += begun
                guard moves.count - begun.count < leftCount else {
                    throw balance.failure(
                        "\(moves.count - begun.count) replicas remain to be moved",
                        .init(
                            reason: "the cluster is changing faster than it can be rebalanced",
                            remedy: "Run the command again."))
                }
                leftCount = moves.count - begun.count
            }
        }
        guard !made.isEmpty || output.format != .table else { return }
        try await session.output.write(Listing(made.map(Self.fields)).text(as: output.format))
        if !made.isEmpty { session.console.say("moved \(HumanText.noun(made.count, "replica"))") }
    }

    private static func fields(of move: ReplicaMove) -> [Listing.Field] {
        [
            .text("topic", move.topic), .count("partition", move.partition),
            .count("from", move.from), .count("to", move.to), .bytes("bytes", move.bytes),
        ]
    }

    /// - Parameter begunCount: The number of moves that have begun; `nil` for a dry run.
    /// - Parameter runningCount: The number of partitions that were moving before.
    static func summary(
        of moves: [ReplicaMove], begunCount: Int?, runningCount: Int = 0
    ) -> String {
        guard !moves.isEmpty else {
            guard runningCount > 0 else {
                return "nothing to move: the cluster is balanced within rack and disk "
                    + "constraints (a target must keep 20% of its disk free)"
            }
            return "nothing to move now, with \(HumanText.noun(runningCount, "partition")) "
                + "already moving: run the command again later, or with --wait"
        }
        func text(_ moves: ArraySlice<ReplicaMove>) -> String {
            let bytes = moves.reduce(0) { $0 + Double($1.bytes) }
            return "\(HumanText.noun(moves.count, "replica")), \(HumanText.bytes(bytes))"
        }
        guard let begunCount else { return "would move \(text(moves[...]))" }
        let moving = "moving \(text(moves.prefix(begunCount)))"
        guard begunCount < moves.count else { return moving }
        return "\(moving); \(moves.count - begunCount) more to move: run the command again "
            + "when these moves finish"
    }
}
