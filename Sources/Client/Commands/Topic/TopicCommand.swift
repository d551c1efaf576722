// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults

/// `cordwood topic`.
package struct TopicCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "topic", abstract: "Create, describe, configure and delete topics.",
        discussion: examples(
            "cordwood topic create orders -p 3 --set retention.ms=7d", "cordwood topic list"),
        subcommands: [
            TopicCreateCommand.self, TopicListCommand.self, TopicDescribeCommand.self,
            TopicConfigCommand.self, TopicAddPartitionsCommand.self, TopicDefaultsCommand.self,
            TopicDeleteCommand.self,
            TopicTrimCommand.self,
        ])

    package init() {}
}

/// `cordwood topic create`.
struct TopicCreateCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "create", abstract: "Create a topic.",
        usage: "cordwood topic create TOPIC [options]",
        discussion: examples(
            "cordwood topic create orders",
            "cordwood topic create logs -p 3 --set retention.ms=7d --set durability=os"))

    @Argument(help: "The topic name: 1 to 249 characters of A-Z a-z 0-9 . _ -")
    var topic: String

    @Option(
        name: [.short, .long],
        help: "The initial number of partitions. (default: see cordwood topic defaults)")
    var partitions: Int?

    @Option(
        help: ArgumentHelp(
            "The replication factor. (default: 3 in a cluster of three or more servers, else 1)",
            valueName: "number"))
    var replicas: Int?

    @Option(
        help: ArgumentHelp(
            "A setting, such as retention.ms=7d; may be repeated.", valueName: "name=value"),
        transform: TopicSettingText.init)
    var set: [TopicSettingText] = []

    @Flag(help: "Do nothing if the topic exists.")
    var ifNotExists = false

    @Flag(help: "Validate the request without creating the topic.")
    var dryRun = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard replicas != nil, TopicSettingText.values(set)["replicas"] != nil else { return }
        throw Fault(
            .invalidUsage, "the replicas are set by both --replicas and --set",
            hint: "Omit one of them.")
    }

    func perform(in session: Session) async throws {
        var settings = TopicSettingText.values(set)
        if let replicas { settings["replicas"] = "\(replicas)" }
        // A new topic needs about ten syncs in a row, and more with many partitions.
        var connection = connection
        connection.chosenTimeout = connection.chosenTimeout ?? .seconds(120)
        let created: Topic? = try await connection.withClient(in: session) { client in
            do {
                return try await client.createTopic(
                    topic, partitions: partitions, settings: settings,
                    validateOnly: dryRun)
            } catch let error as CordwoodError
                where error.code == .topicExists && ifNotExists
            {
                return nil
            }
        }
        guard let created else { return session.console.say("\(topic) already exists") }
        switch output.format {
        case .table:
            let partitions = HumanText.noun(created.partitionCount, "partition")
            session.console.say("\(dryRun ? "would create" : "created") \(topic), \(partitions)")
        case .json, .jsonl:
            try await session.output.write(TopicRow(created).json.text + "\n")
        }
        if let warning = ReplicaWarning.text(for: settings, of: topic) {
            session.console.say(warning)
        }
    }
}
