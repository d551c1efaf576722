// SPDX-License-Identifier: Apache-2.0

internal import ArgumentParser
internal import Bytes
internal import CordwoodClient
internal import Faults
internal import Records

/// `cordwood trace list`.
struct TraceListCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "list", abstract: "List recent traced requests, or those of one user.",
        usage: "cordwood trace list [--user NAME] [options]",
        discussion: examples(
            "cordwood trace list", "cordwood trace list --user alice",
            """
            Only sampled requests have traces; see telemetry.ratio. With --user, also prints the \
            attribute by which Jaeger or another collector finds the user's spans. Requires alter \
            on the cluster.
            """))

    @Option(help: ArgumentHelp("List only the requests of this user.", valueName: "name"))
    var user: String?

    @Option(
        name: [.customShort("n"), .long],
        help: ArgumentHelp("The most requests to list, up to 1000.", valueName: "count"))
    var limit = 20

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard user != "" else {
            throw Fault(.invalidUsage, "--user is empty", hint: "Omit it to list all requests.")
        }
        guard (1...1000).contains(limit) else {
            throw Fault(.invalidUsage, "--limit must be 1 to 1000, not \(limit)")
        }
    }

    func perform(in session: Session) async throws {
        let list = try await connection.withClient(in: session) { client in
            try await client.listTraces(ofUser: user, limit: limit)
        }
        try await session.output.write(Listing(list.requests.map(Self.row)).text(as: output.format))
        if list.requests.isEmpty, output.format == .table { session.console.say("no traces found") }
        for attribute in list.userAttributes {
            session.console.say(
                "search for this tag in a collector: \(Listing.printable(attribute))")
        }
        for server in list.missingServers {
            session.console.say(
                "server \(server) is down or runs an older release; its traces are missing")
        }
    }

    private static func row(trace: String, span: TraceSpan) -> [Listing.Field] {
        let start = Timestamp(milliseconds: span.startNanoseconds / 1_000_000)
        return [
            .text("trace_id", trace), .text("start", start.text), .text("operation", span.name),
            .text("server", span.server), SpanTree.time("took", span.duration),
            .text("error", span.error ?? span.attributes["error.type"]),
            .hidden("duration_ns", .number(span.duration.nanoseconds)),
            .hidden("user", .text(span.attributes["enduser.id"])),
            .hidden("pseudonym", .text(span.attributes["enduser.pseudo.id"])),
        ]
    }
}
