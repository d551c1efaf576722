// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient
internal import Faults
internal import Logging
internal import Telemetry

/// `cordwood group consume`: prints records as a member of a group.
struct GroupConsumeCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "consume", abstract: "Print records as a member of a consumer group.",
        usage: "cordwood group consume GROUP [TOPIC ...] [--pattern REGEX] [options]",
        discussion: examples(
            "cordwood group consume billing orders",
            "cordwood group consume audit --pattern 'orders-.*' --from end -o jsonl",
            """
            Shares the partitions with the group's other members, and runs until Ctrl-C or --count. \
            Offsets are committed after their records are printed. Assigned, revoked and lost \
            partitions are reported on standard error. Output formats are those of `cordwood consume`.
            """))

    @Argument(help: "The group to join.")
    var group: String

    @Argument(help: ArgumentHelp("The topics to subscribe to.", valueName: "topic"))
    var topics: [String] = []

    @Option(
        help: ArgumentHelp("Subscribe to all topics whose whole name matches.", valueName: "regex"))
    var pattern: String?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Where to start without a committed offset, as in `cordwood consume`. (default: start)",
            valueName: "position"),
        transform: StartText.option)
    var from: StartText?

    @Option(
        name: [.customShort("n"), .long],
        help: ArgumentHelp("Exit after this many records.", valueName: "number"))
    var count: Int?

    @Option(
        help: ArgumentHelp(
            "uncommitted also prints open and aborted transactions.", valueName: "level"))
    var isolation = IsolationText.committed

    @Option(help: ArgumentHelp("Join as a static member with this id.", valueName: "id"))
    var instanceId: String?

    @Option(help: ArgumentHelp("The member's client id.", valueName: "id"))
    var clientId = "cordwood"

    @Option(help: ArgumentHelp("The preferred assignor: uniform or range.", valueName: "name"))
    var assignor: String?

    @OptionGroup var format: RecordFormatOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        if topics.isEmpty, pattern?.isEmpty != false {
            throw Fault(
                .invalidUsage, "a topic or --pattern is required",
                hint: "cordwood group consume GROUP TOPIC")
        }
        if let count, count < 1 {
            throw Fault(.invalidUsage, "--count must be positive, not \(count)", hint: "-n 10")
        }
    }

    func perform(in session: Session) async throws {
        var printer = RecordPrinter(
            try format.form(isTerminal: session.output.isTerminal), decodes: format.decode)
        var options = GroupConsumerOptions(
            start: from?.position(now: session.now()) ?? .start, instanceID: instanceId)
        options.clientID = clientId
        options.assignor = assignor
        options.isolation = isolation == .committed ? .committed : .uncommitted
        // Warnings report reset offsets, failed commits and unavailable partitions.
        let logger = LogOutput.standardError(
            format: .auto, identity: .init(nodeID: "cordwood", version: Version.number),
            environment: session.environment
        ).logger(label: "cordwood.client", level: connection.verbose ? .debug : .warning)
        do {
            try await connection.withClient(in: session, logger: logger) { client in
                try await client.withGroupConsumer(
                    group, topics: topics, pattern: pattern, options: options
                ) { consumer in
                    try await print(consumer, client, &printer, session)
                }
            }
            try await session.output.write(printer.closing)
        } catch  where Task.isCancelled && !(error is Output.ReaderIsGone) {
            // Ctrl-C is the normal way to leave, and is not an error.
            session.output.writeNow(printer.closing)
        }
        if let note = printer.undecodedNote { session.console.say(note) }
    }

    private func print(
        _ consumer: GroupConsumer, _ client: CordwoodClient, _ printer: inout RecordPrinter,
        _ session: Session
    ) async throws {
        func report(_ change: String, _ partitions: [GroupPartition]) {
            session.console.say(
                Listing.printable("\(clientId): \(change) \(GroupRows.text(of: partitions))"))
        }
        var remaining = count ?? .max
        try await session.output.write(printer.opening)
        for try await event in consumer {
            switch event {
            case .assigned(let partitions): report("assigned", partitions)
            case .revoked(let partitions): report("revoked", partitions)
            case .lost(let partitions): report("lost", partitions)
            case .records(let batch):
                let location = RecordLocation(topic: batch.topic, partition: batch.partition)
                let records = batch.records.prefix(remaining)
                var bytes: [UInt8] = []
                await printer.prepare(for: records, client)
                for record in records { try printer.append(record, from: location, to: &bytes) }
                try await session.output.write(bytes)
                remaining -= records.count
                if remaining == 0, let last = records.last {
                    let next = last.offset.advanced(by: 1)
                    return try await consumer.commit([batch.groupPartition: next])
                }
            }
        }
    }
}
