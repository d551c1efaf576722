// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import CordwoodClient

/// The spans of a trace, each below the one that it is a part of.
struct SpanTree: Sendable {
    private struct Line {
        var span: TraceSpan
        var depth: Int
        /// The time since the parent began; `nil` if the clocks of two servers would decide on it.
        var after: Duration?
    }

    private let trace: String
    private var lines: [Line] = []

    /// A tree of spans, which are sorted by start.
    init(_ spans: [TraceSpan], trace: String) {
        self.trace = trace
        let ids = Set(spans.map(\.id))
        let children = Dictionary(grouping: spans) { span in
            // The parent may be the caller's, or forgotten.
            span.parent.flatMap { ids.contains($0) ? $0 : nil } ?? ""
        }
        var waiting: [(span: TraceSpan, parent: TraceSpan?, depth: Int)] = []
        func add(_ parent: TraceSpan?, depth: Int) {
            for span in (children[parent?.id ?? ""] ?? []).reversed() {
                waiting.append((span, parent, depth))
            }
        }
        add(nil, depth: 0)
        while let (span, parent, depth) = waiting.popLast() {
            let after = parent.flatMap { parent in
                parent.server == span.server
                    ? Duration.nanoseconds(span.startNanoseconds - parent.startNanoseconds) : nil
            }
            lines.append(Line(span: span, depth: depth, after: after))
            // A wrong answer could have an id twice, and so endless children.
            if lines.count <= spans.count { add(span, depth: depth + 1) }
        }
    }

    func text(as format: OutputFormat) -> String {
        switch format {
        case .table: Listing(lines.map(row)).table()
        case .json, .jsonl: Listing(lines.map { fields(of: $0.span) }).text(as: format)
        }
    }

    private func row(_ line: Line) -> [Listing.Field] {
        let span = line.span
        var about = ""
        if let servers = span.attributes["cordwood.servers"] { about = "on servers \(servers)" }
        if !span.links.isEmpty { about = "with \(span.links.count) more" }
        if let error = span.error { about = error }
        return [
            .text("operation", String(repeating: "  ", count: line.depth) + span.name),
            .text("server", span.server),
            Self.time("after", line.after), Self.time("took", span.duration), .text("", about),
        ]
    }

    /// A duration in milliseconds, with three decimals.
    static func time(_ name: String, _ duration: Duration?) -> Listing.Field {
        let microseconds = duration.map { ($0.nanoseconds + 500) / 1000 }
        let text = microseconds.map { count in
            let fraction = "\(1000 + abs(count) % 1000)".dropFirst()
            return "\(count < 0 ? "-" : "")\(abs(count) / 1000).\(fraction) ms"
        }
        return Listing.Field(name: name, json: .text(text), text: text ?? "", isNumber: true)
    }

    private func fields(of span: TraceSpan) -> [Listing.Field] {
        [
            .text("trace_id", trace), .text("span_id", span.id),
            .text("parent_span_id", span.parent),
            .text("name", span.name), .text("server", span.server.isEmpty ? nil : span.server),
            .hidden(
                "start_time_ns",
                span.startNanoseconds == 0 ? .text(nil) : .number(span.startNanoseconds)),
            .hidden("duration_ns", .number(span.duration.nanoseconds)),
            .hidden(
                "attributes",
                .object(
                    span.attributes.sorted { $0.key < $1.key }.map {
                        JSON.Member($0.key, .string($0.value))
                    })),
            .text("error", span.error),
            .hidden(
                "links",
                .array(
                    span.links.map {
                        .object([
                            JSON.Member("trace_id", .string($0.trace)),
                            JSON.Member("span_id", .string($0.span)),
                        ])
                    })),
        ]
    }
}

extension Duration {
    /// The length in nanoseconds.
    var nanoseconds: Int64 {
        components.seconds * 1_000_000_000 + components.attoseconds / 1_000_000_000
    }
}
