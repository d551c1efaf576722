// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient
internal import Faults

/// `cordwood schema import`.
struct SchemaImportCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "import", abstract: "Copy all schemas of another registry, with their ids.",
        usage: "cordwood schema import URL [options]",
        discussion: examples(
            "cordwood schema import http://registry:8081 --follow",
            "cordwood schema import http://registry:8081 --finish",
            """
            Puts the registry into IMPORT mode, in which it takes no other schemas, and copies versions, \
            soft deletions and settings. It names all that it cannot copy, and reserves every id of the \
            source. It can be repeated. Set \
            \(SourceRegistry.credentialsVariable) to USER:PASSWORD if the source requires a login.
            """))

    @Argument(help: "The URL of a registry with Confluent's API.")
    var url: String

    @Flag(help: "Keep copying changes until Ctrl-C.")
    var follow = false

    @Flag(help: "Return to READWRITE mode after a complete copy.")
    var finish = false

    @Flag(help: "Import although schemas are registered here. Their ids must not collide.")
    var force = false

    @Option(
        help: ArgumentHelp(
            "Reserve the ids up to this one, for a source that does not tell its highest id.",
            valueName: "id"))
    var lastId: Int32?

    @Option(
        help: ArgumentHelp("The CA certificates of the source, as PEM.", valueName: "file"),
        completion: .file())
    var sourceCa: String?

    @OptionGroup var connection: ClientOptions

    private static let pause = Duration.seconds(5)

    func check() throws(Fault) {
        guard lastId ?? 1 > 0 else {
            throw Fault(.invalidUsage, "ids begin at 1", hint: "--last-id 5000")
        }
        guard follow, finish else { return }
        throw Fault(
            .invalidUsage, "--follow cannot be combined with --finish", hint: "Remove one of them.")
    }

    func perform(in session: Session) async throws {
        try await SourceRegistry.with(url, authority: sourceCa, session) { source in
            try await connection.withClient(in: session) { client in
                var copy = SchemaImport(from: source, lastID: lastId, to: client)
                try await copy.begin(isForced: force)
                let report = try await copy.run()
                Self.show(report, skipping: [], isQuiet: false, session)
                guard !follow else { return try await Self.follow(&copy, after: report, session) }
                if let fault = Self.fault(of: report) { throw fault }
                if finish { try await copy.finish() }
            }
        }
        session.console.say(
            finish
                ? "the registry is in READWRITE mode"
                : "the registry stays in IMPORT mode until --finish")
    }

    /// Repeats the import until Ctrl-C, which is not an error; the source announces no changes.
    private static func follow(
        _ copy: inout SchemaImport, after first: SchemaImport.Report, _ session: Session
    ) async throws {
        var report = first
        var shown = Set(first.notes + first.failures)
        // The sleep fails when the command is interrupted.
        while (try? await Task.sleep(for: pause)) != nil {
            do {
                report = try await copy.run()
                show(report, skipping: shown, isQuiet: true, session)
                shown.formUnion(report.notes + report.failures)
            } catch  where Task.isCancelled {
                break
            } catch let fault as Fault where fault.code == .unreachable {
                session.console.say(Listing.printable("note: \(fault.message); retrying"))
            } catch let error as CordwoodError where error.isRetryable {
                session.console.say(Listing.printable("note: \(error.message); retrying"))
            }
        }
        if let fault = fault(of: report) { session.console.say("note: \(fault.message)") }
    }

    private static func show(
        _ report: SchemaImport.Report, skipping shown: Set<String>, isQuiet: Bool,
        _ session: Session
    ) {
        for note in report.notes where !shown.contains(note) {
            session.console.say(Listing.printable("note: \(note)"))
        }
        for failure in report.failures where !shown.contains(failure) {
            session.console.say(Listing.printable(failure))
        }
        guard !isQuiet || report.copiedCount > 0 else { return }
        session.console.say(
            "imported \(HumanText.noun(report.copiedCount, "version")); the source has "
                + HumanText.noun(report.subjectCount, "subject"))
    }

    /// The error of an incomplete import, which suggests giving up only if no id can be given twice.
    private static func fault(of report: SchemaImport.Report) -> Fault? {
        guard !report.failures.isEmpty else { return nil }
        let alternative =
            report.areIDsReserved
            ? "All ids of the source are reserved, so you can also give up on them with `cordwood schema level --mode READWRITE`."
            : "Stay in IMPORT mode: a new schema could get an id of the source. If the source does not tell its highest id, state it with --last-id."
        return Fault(
            .invalidArgument,
            "\(HumanText.noun(report.failures.count, "item")) could not be imported",
            hint: "Resolve the reasons above, and repeat the command. \(alternative)")
    }
}
