// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient

/// `cordwood topic add-partitions`.
struct TopicAddPartitionsCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "add-partitions", abstract: "Add partitions to a topic.",
        usage: "cordwood topic add-partitions TOPIC --total NUMBER [options]",
        discussion: examples(
            "cordwood topic add-partitions orders --total 12",
            "cordwood topic add-partitions orders --total 12 -o json",
            """
            Existing records stay where they are, so later records of a key may go to another \
            partition than earlier ones. Partitions cannot be removed.
            """))

    @Argument(help: "The topic.")
    var topic: String

    @Option(help: ArgumentHelp("The new number of partitions.", valueName: "number"))
    var total: Int

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let grown = try await connection.withClient(in: session) { client in
            try await client.addPartitions(to: topic, total: total)
        }
        switch output.format {
        case .table: session.console.say("\(topic) has \(grown.partitionCount) partitions")
        case .json, .jsonl: try await session.output.write(TopicRow(grown).json.text + "\n")
        }
    }
}
