// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

/// `cordwood schema add`.
struct SchemaAddCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "add", abstract: "Register a schema as the next version of a subject.",
        usage: "cordwood schema add SUBJECT FILE [options]",
        discussion: examples(
            "cordwood schema add orders-value order.avsc",
            "cordwood schema add orders-value order.proto --reference shop/item.proto=item",
            "If the subject has the schema already, nothing changes."))

    @Argument(help: "The subject.")
    var subject: String

    @OptionGroup var source: SchemaFileOptions

    @Flag(help: "Store the normal form, with sorted members and full names.")
    var normalize = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        // Text that does not parse has no version either.
        guard let name = try? SubjectVersion(subject), name.version != 0 else { return }
        throw Fault(
            .invalidUsage, "the registry chooses the version",
            hint: "cordwood schema add \(ShellWord.quoted(name.subject)) FILE")
    }

    func perform(in session: Session) async throws {
        var request = Cordwood_V1_RegisterSchemaRequest()
        (request.subject, request.schema, request.normalize) = (
            subject, try await source.read(in: session), normalize
        )
        let added = try await connection.withClient(in: session) { [request] in
            try await $0.call(request)
        }
        guard output.format != .table else {
            let verb = added.isNew ? "registered" : "already registered:"
            return session.console.say(
                Listing.printable("\(verb) \(subject), version \(added.version), id \(added.id)"))
        }
        let json = JSON.members([
            "subject": .string(subject), "version": .number(Int(added.version)),
            "id": .number(Int(added.id)),
            "is_new": .bool(added.isNew),
        ])
        try await session.output.write(json.text + "\n")
    }
}

/// `cordwood schema check`.
struct SchemaCheckCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "check",
        abstract: "Check that a schema is valid, and compatible with a subject.",
        usage: "cordwood schema check SUBJECT[:VERSION] FILE [options]",
        discussion: examples(
            "cordwood schema check orders-value order.avsc",
            "cordwood schema check orders-value:1 order.avsc",
            "Exits with a failure, and names path and reason, if the subject's level refuses the schema."
        ))

    @Argument(
        help: "The subject, and the only version to compare with.", transform: SubjectVersion.init)
    var subject: SubjectVersion

    @OptionGroup var source: SchemaFileOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        var request = Cordwood_V1_CheckSchemaRequest()
        (request.subject, request.version) = (subject.subject, subject.version)
        request.schema = try await source.read(in: session)
        let (conflicts, isFirst) = try await connection.withClient(in: session) {
            [request] client in
            (
                try await client.read(request).conflicts,
                try await client.describeSubject(request.subject).versions.allSatisfy(\.deleted)
            )
        }
        guard conflicts.isEmpty else {
            throw Fault(
                .invalidArgument, conflicts.joined(separator: "; "),
                hint: "Change the schema, or see `cordwood schema level`.")
        }
        let verdict =
            isFirst
            ? "valid; \(subject.subject) has no versions to compare with"
            : "compatible with \(subject.subject)"
        session.console.say(Listing.printable(verdict))
    }
}

/// `cordwood schema level`.
struct SchemaLevelCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "level",
        abstract: "Show or set the compatibility level of a subject or the registry.",
        usage: "cordwood schema level [SUBJECT] [--set LEVEL | --reset] [options]",
        discussion: examples(
            "cordwood schema level orders-value", "cordwood schema level --set FULL_TRANSITIVE",
            """
            LEVELS: BACKWARD (the default: a new version reads the data of the latest one), FORWARD (the \
            latest one reads the new data), FULL (both), each also with _TRANSITIVE for all earlier \
            versions, and NONE.
            """))

    @Argument(help: "The subject. (default: the registry)")
    var subject: String?

    @Option(help: ArgumentHelp("The new level.", valueName: "level"))
    var set: String?

    @Option(help: "The new mode: READWRITE, READONLY or IMPORT.")
    var mode: String?

    @Flag(help: "Return to the registry's level, or to the default.")
    var reset = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard subject != "" else {
            throw Fault(
                .invalidUsage, "the subject is empty", hint: "Omit it for the registry's level.")
        }
        guard set != nil, reset || set == "" else { return }
        throw Fault(.invalidUsage, "--set needs a level, and excludes --reset", hint: "--set FULL")
    }

    func perform(in session: Session) async throws {
        let found = try await connection.withClient(in: session) { client in
            guard set != nil || reset || mode != nil else {
                return try await client.describeSubject(subject ?? "")
            }
            var request = Cordwood_V1_ConfigureSubjectRequest()
            request.subject = subject ?? ""
            if set != nil || reset { request.level = set ?? "" }
            if let mode { request.mode = mode }
            return try await client.call(request).subject
        }
        let row: [Listing.Field] = [
            .text("subject", subject), .text("level", found.level), .flag("set", found.isLevelSet),
            .text("mode", found.mode),
        ]
        try await session.output.write(
            Listing([row]).text(as: output.format == .table ? .table : .jsonl))
    }
}
