// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

/// `cordwood topic describe`.
struct TopicDescribeCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "describe", abstract: "Show a topic, its partitions and its settings.",
        usage: "cordwood topic describe TOPIC [options]",
        discussion: examples(
            "cordwood topic describe orders", "cordwood topic describe orders -o json"))

    @Argument(help: "The topic.")
    var topic: String

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let description = try await connection.withClient(in: session) { client in
            try await client.describeTopic(topic)
        }
        let isCompacted =
            description.topic[setting: "cleanup.policy"]?.contains("compact") == true
            || description.partitions.contains { $0.cleanOffset > .zero }
        let isArchived = description.partitions.contains { $0.tiers != nil }
        let partitions = Listing(
            description.partitions.map { partition in
                var fields = Self.fields(partition)
                if isCompacted {
                    fields.append(.count("cleaned", Int(partition.cleanOffset.rawValue)))
                }
                if isArchived { fields += RemoteText.fields(of: partition.tiers) }
                return fields + Self.servers(of: partition, sole: description.soleServer)
            })
        let phase = description.mirrorPhase ?? ""
        guard output.format == .table else {
            guard case .object(var members) = TopicRow(description.topic).json else { return }
            members.append(.init("partition_states", .array(partitions.objects)))
            if let point = description.newestPoint {
                members.append(.init("newest_point", RemoteText.json(of: point)))
            }
            if let name = description.mirror {
                members.append(.init("mirror", .row([.text("name", name), .text("phase", phase)])))
            }
            return try await session.output.write(JSON.object(members).text + "\n")
        }
        let settings = TopicConfigCommand.listing(of: description.topic)
        let point = description.newestPoint.map { RemoteText.line(of: $0) + "\n" } ?? ""
        let mirror = HumanText.lines([
            description.mirror.map {
                "mirror of \($0): \(phase)" + (phase == "promoted" ? "" : ", read-only")
            }
        ])
        try await session.output.write(
            "\(topic)  \(description.topic.id)\n\(mirror)\(point)\n"
                + "\(partitions.table())\n\(settings.table())")
    }

    /// The leader and the replicas of a partition; dashes where the server names none.
    private static func servers(of partition: PartitionDescription, sole: String?) -> [Listing
        .Field]
    {
        func list(_ name: String, _ servers: [String]) -> Listing.Field {
            Listing.Field(
                name: name, json: .texts(servers),
                text: servers.isEmpty ? "-" : servers.joined(separator: ","), isNumber: false)
        }
        let serving = partition.state == "failed" ? nil : sole
        return [
            .text("leader", serving ?? partition.leader),
            list("replicas", sole.map { [$0] } ?? partition.replicas),
            list("in_sync_replicas", serving.map { [$0] } ?? partition.inSyncReplicas),
        ]
    }

    private static func fields(_ partition: PartitionDescription) -> [Listing.Field] {
        let damaged = partition.damaged.map {
            "\($0.lowerBound.rawValue)-\($0.upperBound.rawValue)"
        }
        let ranges = partition.damaged.map { range in
            JSON.object([
                .init("start", .number(range.lowerBound.rawValue)),
                .init("end", .number(range.upperBound.rawValue)),
            ])
        }
        return [
            .count("partition", partition.number), .text("state", partition.state),
            .count("start", Int(partition.logStartOffset.rawValue)),
            .count("end", Int(partition.highWatermark.rawValue)),
            .count("records", partition.recordCount), .bytes("bytes", partition.sizeBytes),
            .count("segments", partition.segmentCount),
            Listing.Field(
                name: "damaged", json: .array(ranges),
                text: damaged.isEmpty ? nil : damaged.joined(separator: " "), isNumber: false),
        ]
    }
}

/// `cordwood topic config`.
struct TopicConfigCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "config", abstract: "Show or change the settings of a topic.",
        usage: "cordwood topic config TOPIC [--set name=value] [--reset name]",
        discussion: examples(
            "cordwood topic config orders",
            "cordwood topic config orders --set retention.ms=7d --reset segment.bytes",
            "On a terminal, a change that removes records sooner shows how many, and asks."))

    @Argument(help: "The topic.")
    var topic: String

    @Option(
        help: ArgumentHelp(
            "A setting and its new value; may be repeated.", valueName: "name=value"),
        transform: TopicSettingText.init)
    var set: [TopicSettingText] = []

    @Option(
        help: ArgumentHelp(
            "A setting to reset to its default; may be repeated.", valueName: "name"))
    var reset: [String] = []

    @Flag(name: [.short, .long], help: "Do not prompt for confirmation.")
    var yes = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let found = try await connection.withClient(in: session) { client in
            if set.isEmpty, reset.isEmpty { return try await client.describeTopic(topic).topic }
            let values = TopicSettingText.values(set)
            if !yes {
                try await SettingsQuestion(topic: topic, set: values, reset: reset)
                    .ask(client, session)
            }
            return try await client.configureTopic(topic, set: values, reset: reset)
        }
        try await session.output.write(Self.listing(of: found).text(as: output.format))
        if let warning = ReplicaWarning.text(for: TopicSettingText.values(set), of: topic) {
            session.console.say(warning)
        }
    }

    /// The settings of a topic with their sources.
    static func listing(of topic: Topic) -> Listing {
        listing(of: topic.settings) { $0.isSet ? "topic" : "default" }
    }

    /// Settings with the source of each.
    static func listing(of settings: [Topic.Setting], source: (Topic.Setting) -> String) -> Listing
    {
        Listing(
            settings.map { setting in
                [
                    .text("setting", setting.name),
                    Listing.Field(
                        name: "value", json: .string(setting.value),
                        text: TopicSettingText.readable(setting), isNumber: false),
                    .text("source", source(setting)),
                ]
            })
    }
}

/// `cordwood topic trim`.
struct TopicTrimCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "trim", abstract: "Delete the oldest records of a topic.",
        usage: "cordwood topic trim TOPIC --before POSITION [options]",
        discussion: examples(
            "cordwood topic trim orders --before @-7d",
            "cordwood topic trim orders --before 1200 -p 0 --yes",
            """
            Deletes the records before POSITION, which has the syntax of `cordwood consume --from`.
            """))

    @Argument(help: "The topic.")
    var topic: String

    @Option(
        parsing: .unconditional,
        help: ArgumentHelp(
            "The first record to keep: an offset, @2026-01-31T10:00Z, @-7d, -1000 or end.",
            valueName: "position"),
        transform: StartText.option)
    var before: StartText

    @Option(name: [.short, .long], help: "The partition; may be repeated. (default: all)")
    var partition: [Int] = []

    @Flag(help: "Do not prompt for confirmation.")
    var yes = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let rows = try await connection.withClient(in: session) { client in
            let found = try await client.listOffsets(
                topic, partitions: partition.isEmpty ? nil : partition,
                at: before.position(now: session.now()))
            let count = found.reduce(0) { $0 + max(0, $1.offset.distance(from: $1.logStartOffset)) }
            if !yes, count > 0 {
                let asked = try await client.describeTopic(topic).topic
                try await Confirmation.ask(
                    "This deletes \(HumanText.noun(count, "record")) of \(topic).", name: topic,
                    repeated: "Repeat the command with --yes.", session)
                try await client.requireUnchanged(asked)
            }
            var rows: [[Listing.Field]] = []
            for index in found {
                let start = try await client.deleteRecords(
                    topic, partition: index.partition, before: index.offset)
                rows.append([
                    .count("partition", index.partition), .count("start", Int(start.rawValue)),
                    .count("deleted", max(0, start.distance(from: index.logStartOffset))),
                ])
            }
            return rows
        }
        try await session.output.write(Listing(rows).text(as: output.format))
    }
}
