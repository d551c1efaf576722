// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import ClusterCore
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

    @Flag(
        name: [.short, .long],
        help: "Change the cleanup policy of existing topics without confirmation.")
    var yes = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let defaults = try await connection.withClient(in: session) { client in
            if set.isEmpty, reset.isEmpty { return try await client.topicDefaults() }
            let values = TopicSettingText.values(set)
            let name = TopicSettingDefinition.policyName
            if !yes, let policy = values[name] ?? (reset.contains(name) ? "delete" : nil) {
                try await confirm(policy, for: client.listTopics(), session)
            }
            return try await client.configureTopicDefaults(set: values, reset: reset)
        }
        let listing = TopicConfigCommand.listing(of: defaults.settings) { _ in
            defaults.isRecorded ? "cluster" : "server"
        }
        try await session.output.write(listing.text(as: output.format))
    }

    /// Each policy removes records that the other one keeps.
    private func confirm(_ policy: String, for topics: [Topic], _ session: Session) async throws {
        let name = TopicSettingDefinition.policyName
        let affected = topics.filter { topic in
            !TopicName.isInternal(topic.name)
                && !topic.settings.contains { $0.name == name && ($0.isSet || $0.value == policy) }
        }.map(\.name)
        guard !affected.isEmpty else { return }
        let list = affected.prefix(10).joined(separator: ", ") + (affected.count > 10 ? ", …" : "")
        let effect =
            "This changes \(name) of \(HumanText.noun(affected.count, "topic")), which may then lose "
            + "records: \(list)."
        try await Confirmation.ask(
            effect, name: name,
            repeated: "\(effect) Set \(name) on those that must keep theirs, then add --yes.",
            session)
    }
}
