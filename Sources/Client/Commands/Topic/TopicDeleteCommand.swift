// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import ClusterCore
internal import CordwoodClient
internal import Faults

/// `cordwood topic delete`.
struct TopicDeleteCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete topics and all their records.",
        usage: "cordwood topic delete [TOPIC ...] [--pattern REGEX] [options]",
        discussion: examples(
            "cordwood topic delete orders refunds",
            "cordwood topic delete --pattern 'test-.*' --dry-run",
            """
            Lists the topics with their records, and asks once. Nothing is deleted if a name is \
            unknown, or a pattern matches no topic.
            """))

    @Argument(help: ArgumentHelp("The topics to delete.", valueName: "topic"))
    var topics: [String] = []

    @OptionGroup var options: DeletionOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        try options.check(topics, noun: "topic")
        // The server would refuse it only after the topics before it were deleted.
        if let topic = topics.first(where: TopicName.isInternal), !options.isSingle(topics) {
            throw Fault(.invalidTopicName, "\(topic) is an internal topic and cannot be deleted")
        }
        for topic in topics {
            guard let hint = NamePattern.hint(forName: topic) else { continue }
            throw Fault(.invalidTopicName, "a topic name cannot contain *", hint: hint)
        }
    }

    func perform(in session: Session) async throws {
        try await connection.withClient(in: session) { client in
            let names = try await options.select(topics, noun: "topic", missing: .topicNotFound) {
                try await client.listTopics().map(\.name)
            }
            var items: [Deletion.Item] = []
            for name in names { items.append(try await item(name, client)) }
            let command = options.isSingle(topics) ? ["topic", "delete"] + topics : nil
            try await Deletion(items: items, noun: "topic", singleCommand: command)
                .carryOut(options, in: session)
        }
    }

    private func item(_ name: String, _ client: CordwoodClient) async throws -> Deletion.Item {
        // A description waits for the topic's leaders, which its deletion does not need.
        let isSilent = options.yes && !options.dryRun && options.isSingle(topics)
        let description = isSilent ? nil : try await client.describeTopic(name)
        let summary = description.map { "\(name) and \(Self.records(of: $0))" } ?? name
        return Deletion.Item(name: name, summary: summary) {
            if let description, !options.yes {
                try await client.requireUnchanged(description.topic)
            }
            try await client.deleteTopic(name)
            return "deleted \(name)"
        }
    }

    static func records(of description: TopicDescription) -> String {
        let count = HumanText.noun(
            description.partitions.reduce(0) { $0 + $1.recordCount }, "record")
        let unknown = description.partitions.count { ["elsewhere", "failed"].contains($0.state) }
        guard unknown > 0 else { return "its \(count)" }
        return
            "all its records: \(count), and those of \(HumanText.noun(unknown, "partition")) that "
            + "cannot be counted now"
    }
}

extension CordwoodClient {
    /// Throws if a topic was deleted and created again while a prompt about it was waiting.
    func requireUnchanged(_ topic: Topic) async throws {
        guard try await describeTopic(topic.name).topic.id != topic.id else { return }
        throw Fault(
            .invalidArgument, "\(topic.name) was created again meanwhile; nothing of it was deleted"
        )
    }
}
