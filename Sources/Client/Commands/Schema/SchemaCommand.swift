// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI

/// `cordwood schema`.
package struct SchemaCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "schema", abstract: "Manage the schemas of the schema registry.",
        discussion: examples(
            "cordwood schema add orders-value order.avsc", "cordwood schema show orders-value",
            "The subjects of the topic T are T-key and T-value, and have its access rules."),
        subcommands: [
            SchemaListCommand.self, SchemaShowCommand.self, SchemaAddCommand.self,
            SchemaCheckCommand.self, SchemaDeleteCommand.self, SchemaLevelCommand.self,
            SchemaImportCommand.self,
        ])

    package init() {}
}

/// `cordwood schema list`.
struct SchemaListCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List the subjects, or the versions of one.",
        usage: "cordwood schema list [SUBJECT] [options]",
        discussion: examples("cordwood schema list", "cordwood schema list orders-value --deleted"))

    @Argument(help: "The subject whose versions to list.")
    var subject: String?

    @Flag(help: "Include soft-deleted versions.")
    var deleted = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let subjects = try await connection.withClient(in: session) { client in
            guard let subject else {
                return try await client.allSubjects(includingDeleted: deleted)
            }
            return [try await client.describeSubject(subject)]
        }
        let rows = subjects.flatMap { subject in
            subject.versions.filter { deleted || !$0.deleted }.map { version -> [Listing.Field] in
                [
                    .text("subject", subject.name), .count("version", Int(version.version)),
                    .count("id", Int(version.id)), .text("type", version.type),
                    .text("level", subject.level),
                    deleted ? .flag("deleted", version.deleted) : .hidden("deleted", .bool(false)),
                ]
            }
        }
        if let subject, rows.isEmpty {
            throw Fault(
                .topicNotFound, "subject \(subject) does not exist", hint: "cordwood schema list")
        }
        try await session.output.write(Listing(rows).text(as: output.format))
        if rows.isEmpty, output.format == .table {
            session.console.say("no schemas; register one with `cordwood schema add SUBJECT FILE`")
        }
    }
}

/// `cordwood schema show`.
struct SchemaShowCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Print a schema.",
        usage: "cordwood schema show SUBJECT[:VERSION] | --id ID [options]",
        discussion: examples(
            "cordwood schema show orders-value:2", "cordwood schema show --id 7 -o json"))

    @Argument(
        help: "The subject, and a version other than the latest.", transform: SubjectVersion.init)
    var subject: SubjectVersion?

    @Option(help: "The id of the schema.")
    var id: Int32?

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard (subject == nil) == (id == nil) else { return }
        throw Fault(
            .invalidUsage, "name either a subject or --id",
            hint: "cordwood schema show orders-value")
    }

    func perform(in session: Session) async throws {
        var request = subject?.request ?? Cordwood_V1_GetSchemaRequest()
        request.id = id ?? 0
        request.check = true
        let found = try await connection.withClient(in: session) { [request] in
            try await $0.read(request)
        }
        let schema = found.schema
        if !found.problem.isEmpty {
            session.console.say(Listing.printable("note: \(found.problem)"))
        }
        guard output.format != .table else {
            let text =
                session.output.isTerminal ? Listing.printable(lines: schema.text) : schema.text
            return try await session.output.write(text.hasSuffix("\n") ? text : text + "\n")
        }
        let references = schema.references.map {
            JSON.members([
                "name": .string($0.name), "subject": .string($0.subject),
                "version": .number(Int($0.version)),
            ])
        }
        let json = JSON.members([
            "subject": .text(subject?.subject),
            "version": subject == nil ? .null : .number(Int(found.version)),
            "id": .number(Int(schema.id)), "guid": .string(schema.guid),
            "type": .string(schema.type),
            "references": .array(references), "schema": .string(schema.text),
        ])
        try await session.output.write(json.text + "\n")
    }
}

extension CordwoodClient {
    /// Returns a subject with its versions; the empty name stands for the registry's defaults.
    func describeSubject(_ name: String) async throws(CordwoodError) -> Cordwood_V1_Subject {
        var request = Cordwood_V1_DescribeSubjectRequest()
        request.subject = name
        return try await read(request).subject
    }

    /// The subjects that the caller may describe, each with its latest version.
    func allSubjects(includingDeleted: Bool) async throws(CordwoodError) -> [Cordwood_V1_Subject] {
        var (request, subjects) = (Cordwood_V1_ListSubjectsRequest(), [Cordwood_V1_Subject]())
        request.deleted = includingDeleted
        while true {
            let page = try await read(request)
            subjects += page.subjects
            guard page.hasMore_p, let last = page.subjects.last else { return subjects }
            request.after = last.name
        }
    }
}
