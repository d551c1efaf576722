// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import LogAPI
internal import Records

/// `cordwood mirror promote`.
struct MirrorPromoteCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "promote", abstract: "Stop copying topics and make them writable.",
        usage: "cordwood mirror promote TOPIC... [--force [--gap N] [--yes]] [options]",
        discussion: examples(
            "cordwood mirror promote orders", "cordwood mirror promote 'orders*' --force --yes",
            """
            First stop the producers and move the consumers. The promotion is refused unless every \
            partition has all records of the source, and no group would skip or repeat records. It \
            names whatever else is not carried over. A compacted topic whose source keeps no \
            tombstones is first compared as by mirror verify. A promotion cannot be undone, and does \
            not stop writes at the source: withdraw the right to write there.
            """))

    @Argument(
        help: ArgumentHelp(
            "The topics, or patterns with * and a leading ! to exclude.", valueName: "topic"))
    var topics: [String]

    @Flag(help: "Do not ask the source. Records that are not copied yet are lost.")
    var force = false

    @Option(
        help: ArgumentHelp(
            "With --force, the offsets to leave out, for consumers that store positions elsewhere.",
            valueName: "count"))
    var gap: Int64 = 0

    @Flag(help: "Do not prompt for confirmation.")
    var yes = false

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard gap >= 0 else { throw Fault(.invalidUsage, "--gap must not be negative") }
        guard force || gap == 0 else { throw Fault(.invalidUsage, "--gap requires --force") }
    }

    func perform(in session: Session) async throws {
        let response = try await connection.withClient(in: session) { client in
            var request = makeRequest(isDryRun: false)
            let known = try await client.call(
                makeRequest(isDryRun: true), timeout: .mirrorOperation
            ).topics
            if force {
                try await confirm(known, in: session)
            } else {
                request.comparisons = try await compare(known, with: client, on: session.console)
            }
            return try await client.call(request, timeout: .mirrorOperation)
        }
        let last = response.topics
        for warning in response.warnings {
            session.console.say("warning: " + Listing.printable(warning))
        }
        let json = JSON.object([
            .init("topics", .array(last.map(MirrorText.json))),
            .init("warnings", .texts(response.warnings)),
        ])
        try await session.output.write(
            output.format == .table
                ? HumanText.lines(last.map { "promoted \($0.name)" }) : json.text + "\n")
    }

    private func makeRequest(isDryRun: Bool) -> Cordwood_V1_PromoteTopicsRequest {
        var request = Cordwood_V1_PromoteTopicsRequest()
        request.topics = topics
        request.force = force
        request.gap = gap
        request.dryRun = isDryRun
        return request
    }

    /// Compares the topics that may lack tombstones with the source, and throws if one differs.
    private func compare(
        _ known: [Cordwood_V1_MirrorTopic], with client: CordwoodClient, on console: Console
    ) async throws -> [Cordwood_V1_MirrorComparison] {
        var comparisons: [Cordwood_V1_MirrorComparison] = []
        for topic in known where topic.needsComparison {
            console.say("Comparing \(topic.name) with its source, which may have deleted keys.")
            let summary = try await TopicVerifier(client: client, console: console).verify([
                topic.name
            ])
            if let refusal = summary.promotionRefusal { throw refusal }
            var comparison = Cordwood_V1_MirrorComparison()
            comparison.topic = topic.name
            comparison.ends = summary.reports.map(\.offsets.upperBound.rawValue)
            comparisons.append(comparison)
        }
        return comparisons
    }

    private func confirm(_ known: [Cordwood_V1_MirrorTopic], in session: Session) async throws {
        session.console.say(
            "Last known lag:\n\(MirrorText.table(of: known))"
                + "Records that are not copied are lost, and open transactions are aborted.")
        if !known.flatMap(\.partitions).allSatisfy(\.hasLagOffsets) {
            session.console.say(
                "The source's end is unknown in some partitions, so offsets of lost records may be given again. "
                    + "--gap leaves out offsets.")
        }
        guard !yes else { return }
        try await Confirmation.ask(
            "This cannot be undone.", name: "promote", repeated: "Repeat the command with --yes.",
            session)
    }
}
