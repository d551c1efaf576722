// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import CordwoodClient
internal import Faults
internal import LogAPI

/// `cordwood schema delete`.
struct SchemaDeleteCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "delete", abstract: "Delete a version of a subject, or all of them.",
        usage: "cordwood schema delete [SUBJECT[:VERSION] ...] [--pattern REGEX] [options]",
        discussion: examples(
            "cordwood schema delete orders-value:2",
            "cordwood schema delete --pattern 'test-.*' --permanent",
            """
            A deleted version is hidden, and its records can still be decoded. --permanent then removes it; \
            its records cannot be decoded any more unless another version has the same schema. Asks \
            with --permanent, several subjects or a pattern. With --permanent, a pattern selects only \
            subjects whose versions were all deleted.
            """))

    @Argument(
        help: ArgumentHelp(
            "The subjects, each with a version or latest. (default: all versions)",
            valueName: "subject"),
        transform: SubjectVersion.init)
    var subjects: [SubjectVersion] = []

    @Flag(help: "Remove versions that were deleted before.")
    var permanent = false

    @OptionGroup var options: DeletionOptions
    @OptionGroup var connection: ClientOptions

    private var names: [String] { subjects.map(\.text) }
    private var noun: String { permanent ? "deleted subject" : "subject" }

    func check() throws(Fault) { try options.check(names, noun: "subject") }

    func perform(in session: Session) async throws {
        try await connection.withClient(in: session) { client in
            var items = subjects.map { item($0.subject, version: $0.version, client) }
            if !options.isSingle(names) || options.dryRun {
                for subject in subjects { try await checkExists(subject, client) }
                items += try await matches(client).map { item($0, version: 0, client) }
            }
            let command = ["schema", "delete"] + names + ["--permanent"]
            try await Deletion(
                items: items, noun: "subject",
                singleCommand: options.isSingle(names) ? command : nil,
                asksForSingle: permanent,
                warning: permanent ? "Records with these schemas may never be decoded again." : nil
            ).carryOut(options, in: session)
        }
    }

    /// Throws, with the code of the server's refusal, if a named subject or version is unknown.
    private func checkExists(_ named: SubjectVersion, _ client: CordwoodClient) async throws {
        let exists = try await client.describeSubject(named.subject).versions.contains {
            (permanent || !$0.deleted) && (named.version <= 0 || $0.version == named.version)
        }
        guard !exists else { return }
        throw Fault(
            .topicNotFound, "subject \(named.text) does not exist",
            hint: NamePattern.hint(forName: named.subject) ?? "cordwood schema list")
    }

    /// Returns the further subjects that the patterns select.
    private func matches(_ client: CordwoodClient) async throws -> [String] {
        let named = subjects.map(\.subject)
        return try await options.select([], noun: noun, missing: .topicNotFound) {
            let listed = try await client.allSubjects(includingDeleted: permanent).map(\.name)
            let live = permanent ? try await client.allSubjects(includingDeleted: false) : []
            let excluded = Set(live.map(\.name))
            return listed.filter { !excluded.contains($0) }
        }.filter { !named.contains($0) }
    }

    /// - Parameter version: As in ``SubjectVersion/version``.
    private func item(_ subject: String, version: Int32, _ client: CordwoodClient) -> Deletion.Item
    {
        var request = Cordwood_V1_DeleteSchemaRequest()
        request.subject = subject
        request.version = version
        request.permanent = permanent
        let versions =
            version == 0
            ? "all versions" : version < 0 ? "the latest version" : "version \(version)"
        let ending = "of \(subject)\(permanent ? " permanently" : "")"
        return Deletion.Item(name: subject, summary: "\(versions) \(ending)") {
            let count = try await client.call(request).versions.count
            return "deleted \(HumanText.noun(count, "version")) \(ending)"
        }
    }
}
