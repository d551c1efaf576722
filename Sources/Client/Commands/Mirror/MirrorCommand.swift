// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

/// `cordwood mirror`.
package struct MirrorCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "mirror", abstract: "Copy topics and group offsets from another cluster.",
        discussion: examples(
            "cordwood mirror add old --topics 'orders*' --groups '*' --dry-run",
            "cordwood mirror status",
            """
            A mirror's topics have the records of a Kafka or Cordwood cluster at the same offsets, \
            and are read-only until they are promoted. The servers' settings define the source: \
            mirror.sources.NAME.bootstrap. add, sync, promote, remove and rules wait for up to 10 \
            minutes, or for a longer --timeout.
            """),
        subcommands: [
            MirrorAddCommand.self, MirrorStatusCommand.self, MirrorPauseCommand.self,
            MirrorResumeCommand.self, MirrorSyncCommand.self, MirrorPromoteCommand.self,
            MirrorVerifyCommand.self, MirrorRulesCommand.self, MirrorRemoveCommand.self,
        ])

    package init() {}

    /// Reports a change: as a sentence for people, or as an object.
    static func report(
        _ sentence: String, _ row: [Listing.Field], as format: OutputFormat, in session: Session
    ) async throws {
        guard format != .table else { return session.console.say(sentence) }
        try await session.output.write(JSON.row(row).text + "\n")
    }
}

/// The name of a mirror, which may be left out if the cluster has only one.
struct MirrorChoice: ParsableArguments {
    @Argument(help: "The mirror. (default: the only one)")
    var name: String?

    func resolve(_ client: CordwoodClient) async throws -> String {
        if let name { return name }
        let names = try await client.mirrors(named: nil).map(\.name)
        guard names.count != 1 else { return names[0] }
        throw Fault(
            .invalidUsage, "the cluster has \(names.isEmpty ? "no mirror" : "several mirrors")",
            hint: names.isEmpty
                ? "See `cordwood mirror add --help`." : "Name one: \(HumanText.list(names)).")
    }
}

/// `cordwood mirror add`.
struct MirrorAddCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Start copying from a source, or preview the copy.",
        usage: "cordwood mirror add NAME --topics PATTERNS [--groups PATTERNS] [options]",
        discussion: examples(
            "cordwood mirror add old --topics 'orders*' --groups '*' --dry-run",
            "cordwood mirror add old --topics '*,!tmp-*' --groups billing --from @-7d",
            """
            In a pattern, * stands for any characters, and a leading ! excludes. Topics and groups \
            that appear later are copied too. Adding a mirror again replaces its patterns and its \
            --from. Compacted topics are always copied whole.
            """))

    @Argument(help: "The source, as in the servers' settings mirror.sources.NAME.")
    var name: String

    @Option(
        help: ArgumentHelp(
            "The topics, separated by commas; may be repeated.", valueName: "patterns"))
    var topics: [String] = []

    @Option(
        help: ArgumentHelp(
            "The groups whose offsets are imported, separated by commas; may be repeated.",
            valueName: "patterns"))
    var groups: [String] = []

    @Option(
        name: .customLong("from"), parsing: .unconditional,
        help: ArgumentHelp(
            "Leave out the records before a time: @2026-01-31T10:00Z or @-7d. (default: start)",
            valueName: "time"),
        transform: StartText.option)
    var start: StartText?

    @Flag(help: "Show what would be copied, and change nothing.")
    var dryRun = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard Self.patterns(topics).isEmpty else { return }
        throw Fault(.invalidUsage, "no topics specified", hint: "Use --topics '*' for all topics.")
    }

    func perform(in session: Session) async throws {
        let (topics, groups) = (Self.patterns(topics), Self.patterns(groups))
        var request = Cordwood_V1_AddMirrorRequest()
        request.name = name
        request.topics = topics
        request.groups = groups
        request.dryRun = dryRun
        let startTime = try startTime(now: session.now())
        if let startTime { request.startTimeMs = startTime }
        let plan = try await connection.withClient(in: session) { client in
            if startTime != nil { try await Self.checkSupportForStart(of: request, at: client) }
            return try await client.call(request, timeout: .mirrorOperation)
        }
        let text = MirrorPlanText(name: name, plan: plan, startTime: startTime)
        guard output.format == .table else {
            return try await session.output.write(text.json(isDryRun: dryRun).text + "\n")
        }
        try await session.output.write(
            dryRun ? text.report(topics: topics, groups: groups) : text.summary)
    }

    /// Refuses a server of an earlier release, which would ignore the time and copy all records.
    private static func checkSupportForStart(
        of request: Cordwood_V1_AddMirrorRequest, at client: CordwoodClient
    ) async throws {
        var preview = request
        preview.dryRun = true
        guard try await client.call(preview, timeout: .mirrorOperation).hasInventory else {
            throw Fault(
                .unsupportedFormat, "the server does not support --from", hint: "Upgrade it.")
        }
    }

    /// The time of `--from` in milliseconds since 1970; `nil` to copy all records.
    private func startTime(now: Timestamp) throws(Fault) -> Int64? {
        switch start?.position(now: now) ?? .start {
        case .start: return nil
        case .timestamp(let time): return time.rawValue
        default:
            throw Fault(
                .invalidUsage, "--from takes a time", hint: "Write @2026-01-31T10:00Z or @-7d.")
        }
    }

    private static func patterns(_ values: [String]) -> [String] {
        values.flatMap { $0.split(separator: ",").map(String.init) }
    }
}

/// `cordwood mirror status`.
struct MirrorStatusCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "status", abstract: "Show the progress, lag and problems of mirrors.",
        usage: "cordwood mirror status [NAME] [--partitions] [--groups] [options]",
        discussion: examples(
            "cordwood mirror status old --partitions",
            "cordwood mirror status old --groups",
            """
            LAG counts offsets, as of the last contact with the source. LAG-TIME also grows while \
            the source is unreachable.
            """))

    @Argument(help: "The mirror. (default: all)")
    var name: String?

    @Flag(help: "List all partitions, not only those that are not copying.")
    var partitions = false

    @Flag(
        help: "Compare the groups' offsets with the source, and list whatever is not carried over.")
    var groups = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let mirrors = try await connection.withClient(in: session) { client in
            guard groups else { return try await client.mirrors(named: name) }
            var request = Cordwood_V1_ListMirrorsRequest()
            request.name = name ?? ""
            request.inventory = true
            return try await client.read(request, timeout: .mirrorOperation).mirrors
        }
        if groups, !mirrors.allSatisfy(\.hasInventory) {
            throw Fault(
                .unsupportedFormat, "the server does not support --groups", hint: "Upgrade it.")
        }
        guard output.format == .table else {
            let json = JSON.object([.init("mirrors", .array(mirrors.map(MirrorText.json)))])
            return try await session.output.write(json.text + "\n")
        }
        if mirrors.isEmpty { session.console.say("no mirrors; see cordwood mirror add --help") }
        try await session.output.write(
            mirrors.map { MirrorText.text(of: $0, listsAll: partitions) }.joined(separator: "\n"))
    }
}

/// `cordwood mirror pause`.
struct MirrorPauseCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "pause", abstract: "Stop copying until the mirror is resumed.",
        usage: "cordwood mirror pause [NAME] [options]",
        discussion: examples(
            "cordwood mirror pause", "cordwood mirror pause old",
            "The topics stay readable. Records that the source deletes meanwhile are missed."))

    @OptionGroup var mirror: MirrorChoice
    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let name = try await connection.withClient(in: session) { client in
            var request = Cordwood_V1_PauseMirrorRequest()
            request.name = try await mirror.resolve(client)
            try await client.call(request)
            return request.name
        }
        try await MirrorCommand.report(
            "paused \(name)", [.text("name", name), .flag("paused", true)], as: output.format,
            in: session)
    }
}

/// `cordwood mirror resume`.
struct MirrorResumeCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "resume", abstract: "Continue a paused mirror, or its stopped partitions.",
        usage: "cordwood mirror resume [NAME] [--accept] [options]",
        discussion: examples("cordwood mirror resume", "cordwood mirror resume old --accept"))

    @OptionGroup var mirror: MirrorChoice

    @Flag(help: "Also continue stale and overtaken partitions, without what they have missed.")
    var accept = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let name = try await connection.withClient(in: session) { client in
            var request = Cordwood_V1_ResumeMirrorRequest()
            request.name = try await mirror.resolve(client)
            request.accept = accept
            try await client.call(request)
            return request.name
        }
        try await MirrorCommand.report(
            "resumed \(name)", [.text("name", name), .flag("paused", false)], as: output.format,
            in: session)
    }
}

/// `cordwood mirror remove`.
struct MirrorRemoveCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "remove", abstract: "Remove a mirror; its promoted topics stay.",
        usage: "cordwood mirror remove [NAME] [--delete-topics [--yes]] [options]",
        discussion: examples(
            "cordwood mirror remove old", "cordwood mirror remove old --delete-topics --yes",
            """
            Topics that are not promoted prevent the removal, unless they are deleted with it. That \
            needs the right to delete each of them. If the removal is refused, nothing is deleted.
            """))

    @OptionGroup var mirror: MirrorChoice

    @Flag(help: "Delete the mirror's topics that are not promoted, in this cluster.")
    var deleteTopics = false

    @Flag(help: "Do not prompt for confirmation.")
    var yes = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let (name, deleted) = try await connection.withClient(in: session) { client in
            let name = try await mirror.resolve(client)
            let request = try await confirmedRemoval(of: name, with: client, in: session)
            return (name, try await client.call(request, timeout: .mirrorOperation).deletedTopics)
        }
        let topics = deleted.isEmpty ? "" : ", and deleted \(HumanText.list(deleted))"
        try await MirrorCommand.report(
            "removed \(name)\(topics)",
            [.text("removed", name), .hidden("deleted_topics", .array(deleted.map(JSON.string)))],
            as: output.format, in: session)
    }

    /// Returns the request, after the user has confirmed the topics that it deletes.
    private func confirmedRemoval(of name: String, with client: CordwoodClient, in session: Session)
        async throws -> Cordwood_V1_RemoveMirrorRequest
    {
        var request = Cordwood_V1_RemoveMirrorRequest()
        request.name = name
        request.deleteTopics = deleteTopics
        guard deleteTopics, !yes else { return request }
        let topics = try await client.mirrors(named: name).flatMap(\.topics)
            .filter { $0.phase == "copying" }.map(\.name)
        if !topics.isEmpty {
            try await Confirmation.ask(
                "This deletes \(HumanText.noun(topics.count, "topic")) in this cluster, including "
                    + "records that the source no longer has: \(HumanText.list(topics)).",
                name: name, repeated: "Repeat the command with --yes.", session)
        }
        request.deleteTopics = !topics.isEmpty
        request.confirmedTopics = topics
        return request
    }
}

extension CordwoodClient {
    /// Returns the progress of one mirror, or of all mirrors for `nil`.
    func mirrors(named name: String?) async throws -> [Cordwood_V1_MirrorProgress] {
        var request = Cordwood_V1_ListMirrorsRequest()
        request.name = name ?? ""
        return try await read(request).mirrors
    }
}
