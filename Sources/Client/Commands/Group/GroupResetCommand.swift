// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient
internal import Faults

/// `cordwood group reset`.
struct GroupResetCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "reset", abstract: "Reset a group's offsets.",
        usage: "cordwood group reset GROUP --to POSITION | --shift NUMBER [options]",
        discussion: examples(
            "cordwood group reset billing --topic orders --to @-1h --dry-run",
            "cordwood group reset billing --topic orders -p 0 --shift -100 --yes",
            """
            The group must have no members. POSITION is as in `cordwood consume --from`; an offset \
            out of range is clamped to the partition's start or end. With --topic, a missing group \
            is created as a consumer group; for a new share group, set share.auto.offset.reset with \
            `cordwood group config` instead. A share group forgets its records in flight and their \
            pending dead letters.
            """))

    @Argument(help: "The group.")
    var group: String

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            StartText.forms,
            valueName: "position"),
        transform: StartText.option)
    var to: StartText?

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "Shift the committed offsets by this number, such as 1 or -100.", valueName: "number"))
    var shift: Int?

    @Option(
        name: [.short, .long],
        help: "The topic; may be repeated. (default: all with committed offsets)")
    var topic: [String] = []

    @Option(
        name: [.short, .long], help: "The partition of the topic; may be repeated. (default: all)")
    var partition: [Int] = []

    @Flag(help: "Show the new offsets without committing them.")
    var dryRun = false

    @Flag(help: "Skip the confirmation prompt.")
    var yes = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard (to == nil) != (shift == nil) else {
            throw Fault(
                .invalidUsage,
                to == nil
                    ? "--to or --shift is required"
                    : "--to cannot be combined with --shift",
                hint: "Use --to start, --to end, --to @-15m, or --shift -100.")
        }
        if !partition.isEmpty, topic.count != 1 {
            throw Fault(
                .invalidUsage, "--partition requires exactly one topic, not \(topic.count)",
                hint: "Use --topic once with --partition.")
        }
    }

    func perform(in session: Session) async throws {
        let target = target
        let topics = topic.map {
            TopicPartitions($0, partitions: partition.isEmpty ? nil : partition)
        }
        let resets = try await connection.withClient(in: session) { client in
            let planned = try await client.resetOffsets(
                of: group, topics: topics, to: target, dryRun: true)
            guard !dryRun, !planned.isEmpty else { return planned }
            let isNew = try await !exists(client)
            if !yes {
                let count = HumanText.noun(planned.count, "partition")
                try await Confirmation.ask(
                    isNew
                        ? "The group \(group) does not exist. This creates a consumer group, with offsets in \(count)."
                        : "This resets the offsets of \(group) in \(count).", name: group,
                    repeated: isNew
                        ? "The group does not exist; --yes would create it. See cordwood group list."
                        : "the same command with --yes, or with --dry-run for a preview",
                    session)
            }
            let resets = try await client.resetOffsets(of: group, topics: topics, to: target)
            if isNew { session.console.say("created the group \(group), which did not exist") }
            return resets
        }
        try await session.output.write(
            Listing(resets.map { GroupRows.fields(of: $0) }).text(as: output.format))
        if resets.isEmpty {
            session.console.say("\(group) has no committed offsets; specify a topic with --topic")
        } else if dryRun {
            session.console.say("dry run: nothing was changed")
        }
    }

    private func exists(_ client: CordwoodClient) async throws -> Bool {
        do {
            _ = try await client.describeGroup(group)
            return true
        } catch  where error.code == .groupNotFound {
            return false
        }
    }

    private var target: OffsetTarget {
        switch to {
        case .position(let position): .position(position)
        case .ago(let milliseconds): .ago(.milliseconds(milliseconds))
        case nil: .shift(shift ?? 0)
        }
    }
}
