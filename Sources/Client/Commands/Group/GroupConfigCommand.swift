// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient

/// `cordwood group config`.
struct GroupConfigCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "config", abstract: "Show or change the settings of a group.",
        usage: "cordwood group config GROUP [--set name=value] [--reset name]",
        discussion: examples(
            "cordwood group config billing",
            "cordwood group config workers --set share.auto.offset.reset=earliest",
            """
            The group need not exist yet. The consumer.* settings apply to members that use the \
            consumer protocol (KIP-848); classic members set their own timeouts. The share.* and \
            errors.* settings apply to share groups. Durations take units, as in 30s or by_duration:12h.
            """))

    @Argument(help: "The group.")
    var group: String

    @Option(
        help: ArgumentHelp(
            "A setting and its new value; may be repeated.", valueName: "name=value"),
        transform: TopicSettingText.init)
    var set: [TopicSettingText] = []

    @Option(
        help: ArgumentHelp("A setting to reset to its default; may be repeated.", valueName: "name")
    )
    var reset: [String] = []

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let settings = try await connection.withClient(in: session) { client in
            if set.isEmpty, reset.isEmpty { return try await client.groupSettings(group) }
            return try await client.configureGroup(
                group, set: TopicSettingText.values(set), reset: reset)
        }
        let listing = TopicConfigCommand.listing(of: settings) { $0.isSet ? "group" : "default" }
        try await session.output.write(listing.text(as: output.format))
    }
}
