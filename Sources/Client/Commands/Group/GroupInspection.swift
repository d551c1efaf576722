// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults

/// `cordwood group describe`.
struct GroupDescribeCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "describe", abstract: "Show a group's members, assignments and offsets.",
        usage: "cordwood group describe GROUP [options]",
        discussion: examples(
            "cordwood group describe billing", "cordwood group describe billing -o json",
            """
            TARGET-ASSIGNMENT lists the partitions that a member will own after the rebalance. \
            LAG-SECONDS is the age of the oldest unconsumed record. Without a committed offset, all \
            records of a partition count. A dash means that no offset is committed or the lag is unknown. \
            In a share group, all records before START-OFFSET are finished, those IN-FLIGHT were \
            delivered and are not finished, and EXHAUSTED ones reached the delivery limit.
            """))

    @Argument(help: "The group.")
    var group: String

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let description = try await connection.withClient(in: session) { client in
            try await client.describeGroup(group)
        }
        let members = Listing(description.members.map { GroupRows.fields(of: $0) })
        let offsets = Listing(description.offsets.map { GroupRows.fields(of: $0) })
        guard output.format == .table else {
            var fields = GroupRows.fields(of: description.group)
            // The list of members replaces their number.
            fields.removeAll { $0.name == "members" }
            let object = JSON.object(
                fields.map { .init($0.name, $0.json) } + [
                    .init("assignor", .string(description.assignor)),
                    .init("generation", .number(description.generation)),
                    .init("members", .array(members.objects)),
                    .init("offsets", .array(offsets.objects)),
                    .init(
                        "assignment_epoch",
                        description.assignmentEpoch.map { JSON.number($0) } ?? .null),
                ])
            return try await session.output.write(object.text + "\n")
        }
        var text = Self.headline(description) + "\n"
        if !members.rows.isEmpty { text += "\n\(members.table())" }
        if !offsets.rows.isEmpty { text += "\n\(offsets.table())" }
        try await session.output.write(text)
    }

    private static func headline(_ description: GroupDescription) -> String {
        let group = description.group
        var parts = [group.state.rawValue, HumanText.noun(group.memberCount, "member")]
        if !description.assignor.isEmpty { parts.append("assignor \(description.assignor)") }
        if let epoch = description.assignmentEpoch {
            parts += ["group epoch \(description.generation)", "assignment epoch \(epoch)"]
        } else {
            parts.append("generation \(description.generation)")
        }
        parts += ["coordinator \(group.coordinator.nodeID)", "type \(group.type)"]
        return Listing.printable("\(group.name)  \(parts.joined(separator: ", "))")
    }
}

/// `cordwood group lag`.
struct GroupLagCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "lag", abstract: "Show consumer lag in records and seconds.",
        usage: "cordwood group lag GROUP | --all [options]",
        discussion: examples(
            "cordwood group lag billing --watch 2s", "cordwood group lag --all -o jsonl",
            """
            Lag in records excludes those deleted by retention, and includes transaction markers \
            and aborted records after the first unconsumed record. Lag in seconds is the time since \
            that record arrived. All partitions of the topics that the group is subscribed to or has \
            offsets in are listed; without a committed offset, all their records count.
            """))

    @Argument(help: "The group.")
    var group: String?

    @Flag(help: "Show all groups, one per line.")
    var all = false

    @Option(
        help: ArgumentHelp("Refresh at this interval until Ctrl-C.", valueName: "duration"),
        transform: DurationText.duration)
    var watch: Duration?

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        if group != nil, all {
            throw Fault(
                .invalidUsage, "--all cannot be combined with a group name",
                hint: "Remove one of them.")
        }
        if group == nil, !all {
            throw Fault(
                .invalidUsage, "a group name or --all is required",
                hint: "cordwood group lag GROUP, or cordwood group lag --all")
        }
    }

    func perform(in session: Session) async throws {
        do {
            try await connection.withClient(in: session) { client in
                try await show(client, session)
                while let watch {
                    // The interval that the user has chosen.
                    try await Task.sleep(for: watch)
                    if output.format == .table { try await session.output.write("\n") }
                    try await show(client, session)
                }
            }
        } catch  where watch != nil && Task.isCancelled && !(error is Output.ReaderIsGone) {
            // Ctrl-C ends `--watch`, and is not an error.
        }
    }

    private func show(_ client: CordwoodClient, _ session: Session) async throws {
        let descriptions: [GroupDescription]
        if let group {
            descriptions = [try await client.describeGroup(group)]
        } else {
            descriptions = try await client.describeGroups()
        }
        let lags = descriptions.map(GroupLag.init)
        guard output.format == .table else {
            let objects = zip(lags, descriptions).map(Self.json)
            let text =
                group == nil && output.format == .json
                ? Listing.array(objects) : objects.map { $0.text + "\n" }.joined()
            return try await session.output.write(text)
        }
        guard group != nil, let lag = lags.first, let description = descriptions.first else {
            if lags.isEmpty { session.console.say("no groups") }
            return try await session.output.write(Listing(lags.map(\.fields)).table())
        }
        let offsets = Listing(description.offsets.map { GroupRows.fields(of: $0) })
        let table = offsets.rows.isEmpty ? "" : offsets.table() + "\n"
        try await session.output.write(table + lag.text + "\n")
    }

    private static func json(_ lag: GroupLag, _ description: GroupDescription) -> JSON {
        // The list of partitions replaces their number.
        let members = lag.fields.filter { $0.name != "partitions" }
            .map { JSON.Member($0.name, $0.json) }
        let offsets = Listing(description.offsets.map { GroupRows.fields(of: $0) })
        return .object(members + [.init("partitions", .array(offsets.objects))])
    }
}
