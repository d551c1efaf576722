// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient

/// `cordwood topic defaults`.
struct TopicDefaultsCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "defaults", abstract: "Show or change the cluster's topic defaults.",
        usage: "cordwood topic defaults [--set name=value] [--reset name]",
        discussion: examples(
            "cordwood topic defaults",
            "cordwood topic defaults --set retention.ms=30d --set partitions=3",
            """
            Changes also apply to existing topics that do not override the setting. These keep \
            their cleanup policy and their tiering if they could lose records otherwise. On a \
            terminal, a shorter retention shows how many records it deletes, and asks.
            """))

    @Option(
        help: ArgumentHelp(
            "A default and its new value; may be repeated.", valueName: "name=value"),
        transform: TopicSettingText.init)
    var set: [TopicSettingText] = []

    @Option(
        help: ArgumentHelp(
            "A default to reset to its built-in value; may be repeated.", valueName: "name"))
    var reset: [String] = []

    @Flag(name: [.short, .long], help: "Do not prompt for confirmation.")
    var yes = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let defaults = try await connection.withClient(in: session) { client in
            if set.isEmpty, reset.isEmpty { return try await client.topicDefaults() }
            let values = TopicSettingText.values(set)
            if !yes {
                try await SettingsQuestion(topic: nil, set: values, reset: reset)
                    .ask(client, session)
            }
            return try await client.configureTopicDefaults(set: values, reset: reset)
        }
        let listing = TopicConfigCommand.listing(of: defaults.settings) { _ in
            defaults.isRecorded ? "cluster" : "server"
        }
        try await session.output.write(listing.text(as: output.format))
        let kept = Dictionary(grouping: defaults.kept) { "\($0.name)=\($0.value)" }
        for (setting, topics) in kept.sorted(by: { $0.key < $1.key }) {
            let names = topics.map { $0.topic.isEmpty ? "(hidden)" : $0.topic }
            session.console.say("existing topics keep \(setting): \(HumanText.list(names))")
        }
        guard !kept.isEmpty else { return }
        session.console.say("to change one of them: cordwood topic config TOPIC --reset NAME")
    }
}
