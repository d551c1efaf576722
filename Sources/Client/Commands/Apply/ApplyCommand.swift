// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import Conventions
internal import CordwoodClient
package import Faults

/// `cordwood apply`.
package struct ApplyCommand: Verb {
    package static let configuration = CommandConfiguration(
        commandName: "apply", abstract: "Bring the cluster to the state in a file.",
        usage: "cordwood apply -f FILE [--dry-run] [--prune] [options]",
        discussion: examples(
            "cordwood apply -f cluster.yaml",
            "cordwood apply -f cluster.yaml --prune --dry-run --exit-code",
            """
            The file describes topics, groups, schemas, access rules and quotas; cordwood export \
            writes one. The whole file is checked, and the changes are printed, before the first one \
            is made. Without --prune, nothing is removed that the file does not mention. Changes that \
            remove items or delete records need a confirmation, or --yes.
            """))

    /// The most unlisted items that are named.
    private static let unlistedShownMax = 10

    @Option(
        name: [.short, .long],
        help: ArgumentHelp("The YAML file; - for standard input.", valueName: "file"),
        completion: .file())
    var file: String

    @Flag(help: "Check the file and print the changes, without making them.")
    var dryRun = false

    @Flag(help: "With --dry-run, exit with status 1 if there are changes.")
    var exitCode = false

    @Flag(help: "Remove the items and settings that a section of the file does not have.")
    var prune = false

    @OptionGroup var sections: SectionOptions

    @Flag(name: [.short, .long], help: "Do not prompt for confirmation.")
    var yes = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    package init() {}

    package func check() throws(Fault) {
        guard exitCode, !dryRun else { return }
        throw Fault(.invalidUsage, "--exit-code needs --dry-run")
    }

    package func perform(in session: Session) async throws {
        let wanted = try await readFile(in: session)
        // A new topic needs about ten syncs in a row, and more with many partitions.
        var connection = connection
        connection.chosenTimeout = connection.chosenTimeout ?? .seconds(120)
        try await connection.withClient(in: session) { client in
            let reader = ClusterReader(
                client: client, console: session.console, sections: wanted.sections, file: wanted)
            let cluster = try await reader.read()
            let plan = try ClusterPlan(from: cluster, to: wanted, prunes: prune)
            let review = try await PlanReview(of: plan, in: cluster, client)
            try await session.output.write(review.text(as: output.format))
            remark(on: plan, review, in: session)
            guard review.count > 0 else { return session.console.say("no changes") }
            let changes = HumanText.noun(review.count, "change")
            guard !dryRun else {
                session.console.say("would make \(changes)")
                if exitCode { throw Outcome(status: .failed) }
                return
            }
            if review.deletes, !yes { try await confirm(plan, of: wanted, reader, in: session) }
            try await perform(plan, with: client, in: session)
            session.console.say("made \(changes)")
        }
    }

    private func readFile(in session: Session) async throws -> ClusterFile {
        let input = file == "-" ? session.input : try Input.file(file)
        let bytes = try await input.readAll(limit: ClusterFile.sizeMax)
        let root = try SettingsTree(bytes: bytes, path: file == "-" ? "stdin" : file)
        let folder = file.lastIndex(of: "/").map { String(file[...$0]) } ?? ""
        let whole = try ClusterFile(root) { path throws(Fault) in
            try SettingsFile.read(path.hasPrefix("/") ? path : folder + path)
        }
        if let absent = sections.only.first(where: { !whole.sections.contains($0) }) {
            throw Fault(.invalidUsage, "\(input.name) has no section \(absent.rawValue)")
        }
        return whole.keeping(sections.chosen)
    }

    private func remark(on plan: ClusterPlan, _ review: PlanReview, in session: Session) {
        AclText.say(review.warnings, in: session)
        for note in plan.notes { session.console.say(Listing.printable(note)) }
        guard !plan.unlisted.isEmpty else { return }
        let shown = plan.unlisted.prefix(Self.unlistedShownMax)
        let more = plan.unlisted.count - shown.count
        session.console.say(
            "not in the file, and kept without --prune: \(HumanText.list(Array(shown)))"
                + (more > 0 ? " and \(more) more" : ""))
    }

    /// Asks, and then makes sure that the answer was given for the cluster as it is now.
    private func confirm(
        _ plan: ClusterPlan, of wanted: ClusterFile, _ reader: ClusterReader, in session: Session
    ) async throws {
        let effect = "The changes marked - or ! remove items or delete records"
        try await Confirmation.ask(
            "\(effect), which cannot be undone.", name: "apply",
            repeated: "\(effect). Repeat the command with --yes.", session)
        let again = try ClusterPlan(from: try await reader.read(), to: wanted, prunes: prune)
        guard again.changes != plan.changes else { return }
        throw Fault(
            .invalidArgument, "the cluster has changed since the question; nothing was applied",
            hint: "Repeat the command.")
    }

    private func perform(_ plan: ClusterPlan, with client: CordwoodClient, in session: Session)
        async throws
    {
        let total = plan.steps.reduce(0) { $0 + $1.change.summaries.count }
        var made = 0
        for step in plan.steps {
            do {
                try await step.change.perform(with: client)
            } catch {
                session.console.say(
                    "stopped after the first \(made) of \(HumanText.noun(total, "change")); "
                        + "another run makes the rest")
                throw step.locating(error)
            }
            made += step.change.summaries.count
        }
    }
}

/// The option that selects sections of a cluster file.
struct SectionOptions: ParsableArguments, Sendable {
    @Option(help: ArgumentHelp("Only this section; may be repeated.", valueName: "section"))
    var only: [ClusterFile.Section] = []

    var chosen: Set<ClusterFile.Section> { Set(only.isEmpty ? ClusterFile.Section.allCases : only) }
}
