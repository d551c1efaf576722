// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import CordwoodClient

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
            GroupRedriveCommand.self, GroupDeleteCommand.self,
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
            Share groups also show their records in flight and dead letters. A dash means that the \
            lag is unknown in some partition; `cordwood group lag GROUP` shows the others.
            """))

    /// The most groups that are described one by one, where a server's pages lack descriptions.
    private static let singleCallsMax = 200

    @Option(
        help: ArgumentHelp("Only groups in this state; may be repeated.", valueName: "state"),
        transform: GroupStateText.option)
    var state: [ConsumerGroup.State] = []

    @Flag(help: "Omit the lag, for which the leaders of all partitions are asked.")
    var brief = false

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
        guard !brief else {
            return try await client.listGroups(states: state).map { GroupRows.fields(of: $0) }
        }
        var groups: [(group: ConsumerGroup, totals: GroupTotals?)] = []
        try await client.forEachGroup(states: state) { group, description in
            groups.append((group, description.map(GroupTotals.init)))
        }
        let undescribed = groups.indices.filter { groups[$0].totals == nil }
        for index in undescribed.prefix(Self.singleCallsMax) {
            // A group stays listed if it was just deleted, or the caller may not describe it.
            let description = try? await client.describeGroup(groups[index].group.name)
            try Task.checkCancellation()
            groups[index].totals = description.map(GroupTotals.init)
        }
        let hasShares = groups.contains(where: \.group.isShare)
        return groups.map {
            GroupRows.fields(of: $0.group) + GroupRows.fields(of: $0.totals, withShares: hasShares)
        }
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
