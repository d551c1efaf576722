// SPDX-License-Identifier: Apache-2.0

internal import LogAPI

/// A span: an operation of a server, which belongs to a trace.
public struct TraceSpan: Sendable, Hashable {
    /// A span of any trace.
    public struct Link: Sendable, Hashable {
        /// 32 hexadecimal digits.
        public var trace: String
        /// 16 hexadecimal digits.
        public var span: String
    }

    /// The id: 16 hexadecimal digits.
    public var id: String
    /// The id of the span that this one is a part of; `nil` for none.
    public var parent: String?
    /// The name of the operation.
    public var name: String
    /// The name of the server.
    public var server: String
    /// The beginning by the server's clock, in nanoseconds since the Unix epoch.
    public var startNanoseconds: Int64
    /// The length.
    public var duration: Duration
    /// The subject of the span, with OpenTelemetry's names.
    public var attributes: [String: String]
    /// The error; `nil` if there was none.
    public var error: String?
    /// Spans of other traces that have caused this one, or that it served.
    public var links: [Link]

    /// A span with these values.
    public init(
        id: String, parent: String? = nil, name: String, server: String, startNanoseconds: Int64,
        duration: Duration, attributes: [String: String] = [:], error: String? = nil,
        links: [Link] = []
    ) {
        self.id = id
        self.parent = parent
        self.name = name
        self.server = server
        self.startNanoseconds = startNanoseconds
        self.duration = duration
        self.attributes = attributes
        self.error = error
        self.links = links
    }
}

extension TraceSpan {
    init(_ span: Cordwood_V1_Span) {
        self.init(
            id: span.spanID, parent: span.parentSpanID.isEmpty ? nil : span.parentSpanID,
            name: span.name, server: span.server, startNanoseconds: span.startTimeNs,
            duration: .nanoseconds(span.durationNs), attributes: span.attributes,
            error: span.error.isEmpty ? nil : span.error,
            links: span.links.map { Link(trace: $0.traceID, span: $0.spanID) })
    }
}

extension CordwoodClient {
    /// Returns the spans of a trace that the cluster's servers remember, by start.
    ///
    /// Each server remembers its last 10,000 spans.
    ///
    /// - Parameter id: The trace's id: 32 hexadecimal digits in lower case.
    public func spans(ofTrace id: String) async throws(CordwoodError) -> [TraceSpan] {
        var request = Cordwood_V1_GetTraceRequest()
        request.traceID = id
        let answer = try await read(request)
        return answer.spans.map(TraceSpan.init)
    }
}
