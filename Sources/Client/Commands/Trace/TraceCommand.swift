// SPDX-License-Identifier: Apache-2.0

package import ArgumentParser
internal import CordwoodClient
internal import Faults
internal import Records
internal import Traces

/// `cordwood trace`.
package struct TraceCommand: ParsableCommand {
    package static let configuration = CommandConfiguration(
        commandName: "trace",
        abstract: "Trace a request through the cluster, without a collector.",
        discussion: examples(
            "cordwood trace produce orders",
            "cordwood trace show 0af7651916cd43dd8448eb211c80319c",
            "Each server keeps its last 10,000 spans."),
        subcommands: [TraceProduceCommand.self, TraceListCommand.self, TraceShowCommand.self])

    package init() {}
}

/// `cordwood trace produce`.
struct TraceProduceCommand: Verb {
    /// How long the servers may take to note the end of the request.
    private static let waitMax = Duration.seconds(2)

    static let configuration = CommandConfiguration(
        commandName: "produce", abstract: "Produce a record and show its latency breakdown.",
        usage: "cordwood trace produce TOPIC [options]",
        discussion: examples(
            "cordwood trace produce orders", "cordwood trace produce orders -p 2 -o json",
            """
            The record is visible to consumers like any other. AFTER is the time since the start \
            of the parent span. It is omitted if the two spans ran on different machines, whose \
            clocks may differ.
            """))

    @Argument(help: "The topic to append to.")
    var topic: String

    @Option(help: ArgumentHelp("The value of the record.", valueName: "text"))
    var value = "cordwood trace"

    @Option(name: [.short, .long], help: "The key of the record.")
    var key: String?

    @Option(
        name: [.short, .long],
        help: "The partition. If omitted, it is chosen by key, or round-robin.")
    var partition: Int?

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func perform(in session: Session) async throws {
        let context = TraceContext.root(isSampled: true)
        let id = context.trace.text
        let (location, duration, spans) = try await connection.withClient(in: session) { client in
            // The first call also connects, and looks the partitions up.
            _ = try await client.describeTopic(topic)
            let start = ContinuousClock.now
            let location = try await client.produce(
                topic, Record(value, key: key), partition: partition, traceParent: context.text)
            let duration = ContinuousClock.now - start
            return (
                location, duration,
                try await waitForSpans(of: id, under: context.spanText, from: client)
            )
        }
        guard !spans.isEmpty else {
            throw Fault(
                .unexpectedAnswer,
                "the record was written at offset \(location.offset.rawValue) of "
                    + "\(topic)-\(location.partition), but was not traced",
                hint:
                    "Client-requested traces are limited to 100 per second. Try again in a moment.")
        }
        let whole = TraceSpan(
            id: context.spanText, name: "send \(topic)", server: "", startNanoseconds: 0,
            duration: duration)
        let tree = SpanTree([whole] + spans, trace: id)
        try await session.output.write(tree.text(as: output.format))
        if output.format == .table {
            session.console.say(
                "\(topic)-\(location.partition), offset \(location.offset.rawValue), trace \(id)")
        }
    }

    /// The spans of the request, once the server has noted its end.
    private func waitForSpans(
        of trace: String, under parent: String, from client: CordwoodClient
    ) async throws -> [TraceSpan] {
        let deadline = ContinuousClock.now + Self.waitMax
        while true {
            let spans = try await client.spans(ofTrace: trace)
            if spans.contains(where: { $0.parent == parent }) || .now > deadline { return spans }
            // A server notes the end of a request after it has answered.
            try await Task.sleep(for: .milliseconds(50))
        }
    }
}

/// `cordwood trace show`.
struct TraceShowCommand: Verb {
    static let configuration = CommandConfiguration(
        commandName: "show", abstract: "Show the spans of a recent trace.",
        discussion: examples(
            "cordwood trace show 0af7651916cd43dd8448eb211c80319c",
            "cordwood trace show 0af7651916cd43dd8448eb211c80319c -o json"))

    @Argument(help: "The trace id: 32 hexadecimal digits.")
    var id: String

    @OptionGroup var output: OutputOptions
    @OptionGroup var connection: ClientOptions

    func check() throws(Fault) {
        guard TraceID(id) == nil else { return }
        throw Fault(
            .invalidUsage, "invalid trace id \(id)",
            hint: "Specify 32 lowercase hexadecimal digits.")
    }

    func perform(in session: Session) async throws {
        let spans = try await connection.withClient(in: session) { client in
            try await client.spans(ofTrace: id)
        }
        if spans.isEmpty, output.format == .table {
            session.console.say("no spans found for this trace")
        }
        try await session.output.write(SpanTree(spans, trace: id).text(as: output.format))
    }
}
