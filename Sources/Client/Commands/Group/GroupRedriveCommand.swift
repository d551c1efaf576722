// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults

/// `cordwood group redrive`.
struct GroupRedriveCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "redrive", abstract: "Send a share group's dead letters back to their topics.",
        usage: "cordwood group redrive GROUP [options]",
        discussion: examples(
            "cordwood group redrive mailers --dry-run",
            "cordwood group redrive mailers -p 0 --from 17 -n 1",
            """
            Appends each failed record to its partition again, where all consumers see it. The \
            dead letters stay. The consumer group GROUP.redrive stores how far they were handled, \
            and the next run continues there. Exits with status 1 if a dead letter was skipped.
            """))

    @Argument(help: "The share group.")
    var group: String

    @Option(
        help: ArgumentHelp(
            "The topic with the dead letters. (default: the group's setting)", valueName: "topic"))
    var deadLetterTopic: String?

    @Option(
        name: [.short, .long],
        help: "The partition of the dead-letter topic; may be repeated. (default: all)")
    var partition: [Int] = []

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "The first dead letter: start, an offset, -10 or @-1h. (default: after the last run)",
            valueName: "position"),
        transform: StartText.option)
    var from: StartText?

    @Option(
        name: [.customShort("n"), .long],
        help: ArgumentHelp("The most dead letters to handle.", valueName: "number"))
    var count: Int?

    @Flag(help: "Show what would be sent, and send nothing.")
    var dryRun = false

    @Flag(help: "Do not prompt for confirmation.")
    var yes = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard let count, count < 1 else { return }
        throw Fault(
            .invalidUsage, "--count must be positive, not \(count)",
            hint: "Omit --count to send all dead letters.")
    }

    func perform(in session: Session) async throws {
        let tally = try await connection.withClient(in: session) { client in
            let redrive = try await Redrive(
                of: group, in: findTopic(client), partitions: partition,
                from: from?.position(now: session.now()), countMax: count ?? .max, client)
            var tally = RedriveTally()
            if dryRun || !yes { try await redrive.run(isSending: false, &tally) }
            guard !dryRun, yes || !tally.isEmpty else { return tally }
            if !yes { try await confirm(tally, session) }
            return try await send(redrive, session)
        }
        session.console.write(tally.isEmpty ? "no dead letters to send\n" : tally.skippedText)
        try await session.output.write(tally.listing.text(as: output.format))
        if dryRun, !tally.isEmpty { session.console.say("dry run: nothing was sent") }
        if !dryRun, tally.skippedCount > 0 { throw Outcome(status: .failed) }
    }

    private func findTopic(_ client: CordwoodClient) async throws -> String {
        if let deadLetterTopic { return deadLetterTopic }
        let name = "errors.deadletterqueue.topic.name"
        let topic = try await client.groupSettings(group).first { $0.name == name }?.value
        guard let topic, !topic.isEmpty else {
            throw Fault(
                .invalidUsage, "group \(group) has no setting \(name)",
                hint: "Check the group's name, or name the topic with --dead-letter-topic.")
        }
        return topic
    }

    private func confirm(_ plan: RedriveTally, _ session: Session) async throws {
        session.console.write(plan.skippedText + plan.planText)
        try await Confirmation.ask(
            "This appends \(HumanText.noun(plan.sentCount, "record")) again, for all consumers.",
            name: group, repeated: "Repeat the command with --yes.", session)
    }

    private func send(_ redrive: Redrive, _ session: Session) async throws -> RedriveTally {
        var tally = RedriveTally()
        do {
            try await redrive.run(isSending: true, &tally)
        } catch {
            session.console.write(tally.skippedText)
            session.console.say(
                "stopped after \(HumanText.noun(tally.sentCount, "record")); the next run continues "
                    + "at the offsets of the group \(Listing.printable(redrive.positionGroup)), and "
                    + "may send some records again")
            throw error
        }
        return tally
    }
}
