// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults

/// `cordwood group`.
package struct GroupCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "group",
        abstract: "Inspect, join, configure, reset and delete groups.",
        discussion: examples(
            "cordwood group lag billing",
            "cordwood group reset billing --topic orders --to @-1h",
            "A consumer group or a share group is created when its first member joins."),
        subcommands: [
            GroupListCommand.self, GroupDescribeCommand.self, GroupLagCommand.self,
            GroupConsumeCommand.self, GroupConfigCommand.self, GroupResetCommand.self,
            GroupDeleteCommand.self,
        ])

    package init() {}
}

/// `cordwood group list`.
struct GroupListCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List consumer groups and share groups.",
        discussion: examples(
            "cordwood group list", "cordwood group list --state stable --state empty -o json",
            """
            STATES: stable, empty (no members), dead (being deleted). During a rebalance: assigning \
            and reconciling, or, for classic groups, preparing-rebalance and completing-rebalance. \
            Share groups also show their lag, records in flight and dead letters.
            """))

    @Option(
        help: ArgumentHelp("Only groups in this state; may be repeated.", valueName: "state"),
        transform: GroupStateText.option)
    var state: [ConsumerGroup.State] = []

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let rows = try await connection.withClient(in: session) { client in
            try await listRows(client)
        }
        if rows.isEmpty, output.format == .table {
            session.console.say(
                state.isEmpty
                    ? "no groups; a group is created when its first consumer joins"
                    : "no groups in this state")
        }
        try await session.output.write(Listing(rows).text(as: output.format))
    }

    private func listRows(_ client: CordwoodClient) async throws -> [[Listing.Field]] {
        let groups = try await client.listGroups(states: state)
        guard groups.contains(where: \.isShare) else {
            return groups.map { GroupRows.fields(of: $0) }
        }
        var rows: [[Listing.Field]] = []
        for group in groups {
            // A group stays listed if it was just deleted, or the caller may not describe it.
            let description = group.isShare ? try? await client.describeGroup(group.name) : nil
            try Task.checkCancellation()
            rows.append(GroupRows.fields(of: group) + GroupRows.shareTotals(of: description))
        }
        return rows
    }
}

/// `cordwood group delete`.
struct GroupDeleteCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a group, or its committed offsets for a topic.",
        usage: "cordwood group delete GROUP [--topic TOPIC] [--yes]",
        discussion: examples(
            "cordwood group delete billing", "cordwood group delete billing --topic orders --yes",
            """
            The group must have no members; with --topic, none that subscribe to the topic. No \
            records are deleted. Later members start at their auto.offset.reset position. A share \
            group must be empty in both cases, and starts again at its share.auto.offset.reset.
            """))

    @Argument(help: "The group to delete.")
    var group: String

    @Option(
        name: [.short, .long],
        help: "Delete only the offsets of this topic, and not the group; may be repeated.")
    var topic: [String] = []

    @Flag(help: "Skip the confirmation prompt.")
    var yes = false

    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let said = try await connection.withClient(in: session) { client in
            let description = try await client.describeGroup(group)
            if !topic.isEmpty { return try await deleteOffsets(of: description, client, session) }
            // Check before asking for confirmation; the server would refuse only afterwards.
            guard description.members.isEmpty else {
                throw Fault(
                    .groupNotEmpty,
                    "\(group) has \(HumanText.noun(description.members.count, "member"))")
            }
            let count = description.offsets.count { $0.committedOffset != nil }
            try await confirm(
                "This deletes \(group) and its \(HumanText.noun(count, "committed offset")).",
                session)
            try await client.deleteGroup(group)
            return "deleted \(group)"
        }
        session.console.say(said)
    }

    private func deleteOffsets(
        of description: GroupDescription, _ client: CordwoodClient, _ session: Session
    ) async throws -> String {
        let names = topic.joined(separator: ", ")
        let count = description.offsets.count {
            $0.committedOffset != nil && topic.contains($0.topic)
        }
        guard count > 0 else { return "\(group) has no committed offsets for \(names)" }
        let offsets = HumanText.noun(count, "committed offset")
        try await confirm("This deletes \(offsets) of \(group) for \(names).", session)
        let deleted = try await client.deleteOffsets(
            of: group, topics: topic.map { TopicPartitions($0) })
        return "deleted \(HumanText.noun(deleted.count, "committed offset")) of \(group)"
    }

    private func confirm(_ question: String, _ session: Session) async throws {
        guard !yes else { return }
        let words =
            ["cordwood", "group", "delete", group] + topic.flatMap { ["--topic", $0] } + ["--yes"]
        try await Confirmation.ask(
            question, name: group, repeated: words.map(ShellWord.quoted).joined(separator: " "),
            session)
    }
}

/// The state of a group as typed: `stable`, `PreparingRebalance`, `preparing-rebalance`.
enum GroupStateText {
    private static let states: [ConsumerGroup.State] = [
        .stable, .empty, .assigning, .reconciling, .preparingRebalance, .completingRebalance, .dead,
    ]

    /// Parses the value of an option.
    static func option(_ text: String) throws -> ConsumerGroup.State {
        let word = text.lowercased().filter { $0 != "-" && $0 != "_" }
        guard let state = states.first(where: { $0.rawValue.lowercased() == word }) else {
            throw ValidationError(
                "unknown state '\(text)'; expected stable, empty, assigning, reconciling,"
                    + " preparing-rebalance, completing-rebalance or dead")
        }
        return state
    }
}
