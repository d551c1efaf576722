// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient
internal import Faults

/// `cordwood group delete`.
struct GroupDeleteCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete groups, or their committed offsets for a topic.",
        usage: "cordwood group delete [GROUP ...] [--pattern REGEX] [options]",
        discussion: examples(
            "cordwood group delete billing --topic orders",
            "cordwood group delete --pattern 'console-consumer-.*'",
            """
            A named group must have no members; with --topic, none that subscribe to the topic. \
            A pattern skips the groups that have members. No \
            records are deleted. Later members start at their auto.offset.reset position. A share \
            group must be empty in both cases, and starts again at its share.auto.offset.reset.
            """))

    @Argument(help: ArgumentHelp("The groups to delete.", valueName: "group"))
    var groups: [String] = []

    @Option(
        name: [.short, .long],
        help: "Delete only the offsets of this topic, and not the group; may be repeated.")
    var topic: [String] = []

    @OptionGroup var options: DeletionOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) { try options.check(groups, noun: "group") }

    func perform(in session: Session) async throws {
        try await connection.withClient(in: session) { client in
            let names = try await options.select(groups, noun: "group", missing: .groupNotFound) {
                try await client.listGroups().map(\.name)
            }
            var items: [Deletion.Item] = []
            for name in names {
                let description = try await describe(name, client)
                if let reason = try reasonToSkip(description) {
                    session.console.say(Listing.printable(reason))
                } else {
                    items.append(item(description, client))
                }
            }
            let command = ["group", "delete"] + groups + topic.flatMap { ["--topic", $0] }
            try await Deletion(
                items: items, noun: "group", singleCommand: options.isSingle(groups) ? command : nil
            ).carryOut(options, in: session)
        }
    }

    private func describe(_ name: String, _ client: CordwoodClient) async throws -> GroupDescription
    {
        do throws(CordwoodError) {
            return try await client.describeGroup(name)
        } catch {
            guard error.code == .groupNotFound, let hint = NamePattern.hint(forName: name) else {
                throw error
            }
            throw Fault(.groupNotFound, error.message, hint: hint)
        }
    }

    /// Returns why a group stays as it is, or throws if the server would refuse a named group.
    private func reasonToSkip(_ description: GroupDescription) throws(Fault) -> String? {
        let name = description.group.name
        if !topic.isEmpty, offsetCount(of: description) == 0 {
            return "\(name) has no committed offsets for \(topic.joined(separator: ", "))"
        }
        guard !description.members.isEmpty else { return nil }
        let members = "\(name) has \(HumanText.noun(description.members.count, "member"))"
        guard groups.contains(name) else { return "skipped: \(members)" }
        guard topic.isEmpty else { return nil }
        throw Fault(.groupNotEmpty, members)
    }

    private func offsetCount(of description: GroupDescription) -> Int {
        description.offsets.count {
            $0.committedOffset != nil && (topic.isEmpty || topic.contains($0.topic))
        }
    }

    private func item(_ description: GroupDescription, _ client: CordwoodClient) -> Deletion.Item {
        let name = description.group.name
        let offsets = HumanText.noun(offsetCount(of: description), "committed offset")
        guard !topic.isEmpty else {
            return Deletion.Item(name: name, summary: "\(name) and its \(offsets)") {
                try await client.deleteGroup(name)
                return "deleted \(name)"
            }
        }
        let summary = "\(offsets) of \(name) for \(topic.joined(separator: ", "))"
        return Deletion.Item(name: name, summary: summary) {
            let deleted = try await client.deleteOffsets(
                of: name, topics: topic.map { TopicPartitions($0) })
            return "deleted \(HumanText.noun(deleted.count, "committed offset")) of \(name)"
        }
    }
}
