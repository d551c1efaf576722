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
            "Changes also apply to existing topics that do not override the setting."))

    @Option(
        help: ArgumentHelp(
            "A default and its new value; may be repeated.", valueName: "name=value"),
        transform: TopicSettingText.init)
    var set: [TopicSettingText] = []

    @Option(
        help: ArgumentHelp(
            "A default to reset to its built-in value; may be repeated.", valueName: "name"))
    var reset: [String] = []

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let defaults = try await connection.withClient(in: session) { client in
            if set.isEmpty, reset.isEmpty { return try await client.topicDefaults() }
            return try await client.configureTopicDefaults(
                set: TopicSettingText.values(set), reset: reset)
        }
        let listing = TopicConfigCommand.listing(of: defaults.settings) { _ in
            defaults.isRecorded ? "cluster" : "server"
        }
        try await session.output.write(listing.text(as: output.format))
    }
}
