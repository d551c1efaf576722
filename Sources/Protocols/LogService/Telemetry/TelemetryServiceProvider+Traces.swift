// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import GRPCCore
internal import LogAPI
internal import SwiftProtobuf
internal import Traces

extension TelemetryServiceProvider {
    func getTrace(
        request: ServerRequest<Cordwood_V1_GetTraceRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_GetTraceResponse> {
        try await answer {
            _ = try serviceContext.scope(of: request.metadata, context).broker(for: .describe)
            guard let id = TraceID(request.message.traceID) else {
                throw Fault(
                    .invalidArgument,
                    "a trace id must have 32 lowercase hexadecimal digits, not all zero")
            }
            let (answers, _) = try await serviceContext.askAll(request, context, for: .describe) {
                (_, broker) async throws -> Cordwood_V1_GetTraceResponse in
                .with {
                    $0.spans = broker.requests.traces.spans(of: id).map {
                        Cordwood_V1_Span($0, at: broker.nodeID)
                    }
                }
            }
            return .with {
                $0.spans = answers.flatMap(\.spans).sorted { $0.startTimeNs < $1.startTimeNs }
            }
        }
    }

    func listTraces(
        request: ServerRequest<Cordwood_V1_ListTracesRequest>, context: ServerContext
    ) async throws -> ServerResponse<Cordwood_V1_ListTracesResponse> {
        try await answer {
            var request = request
            request.message.user = serviceContext.scope(of: request.metadata, context)
                .principalName(request.message.user)
            let (answers, missing) = try await serviceContext.askAll(request, context, for: .alter)
            {
                try Cordwood_V1_ListTracesResponse($0, at: $1)
            }
            let spans = answers.flatMap(\.spans).sorted { $0.startTimeNs > $1.startTimeNs }
            // The span of a forwarded request is a part of the span of the first server.
            let ids = Set(spans.map(\.spanID))
            return .with {
                $0.spans = Array(
                    spans.filter { !ids.contains($0.parentSpanID) }.prefix(request.message.count))
                $0.userAttributes = Set(answers.flatMap(\.userAttributes)).sorted()
                $0.missingServers = Set(
                    missing.map { Int32(clamping: $0) } + answers.flatMap(\.missingServers)
                ).sorted()
            }
        }
    }
}

extension Cordwood_V1_ListTracesRequest {
    fileprivate static let limitMax: Int32 = 1000

    fileprivate var count: Int { limit == 0 ? 20 : Int(limit) }
}

extension Cordwood_V1_ListTracesResponse {
    /// The requests that one server remembers.
    fileprivate init(_ request: Cordwood_V1_ListTracesRequest, at broker: Broker) throws(Fault) {
        self.init()
        let limitMax = Cordwood_V1_ListTracesRequest.limitMax
        guard (0...limitMax).contains(request.limit) else {
            throw Fault(
                .invalidArgument, "the limit must be 1 to \(limitMax), not \(request.limit)")
        }
        let traces = broker.requests.traces
        let user = request.user.isEmpty ? nil : traces.userID(request.user)
        guard user != nil || request.user.isEmpty else {
            throw Fault(
                .invalidArgument, "spans do not identify users: telemetry.user_id is off",
                hint: "Set it to hashed or plain on all servers.")
        }
        userAttributes = user.map { ["\($0.key)=\($0.value)"] } ?? []
        spans = traces.requests(with: user).prefix(request.count).map {
            Cordwood_V1_Span($0, at: broker.nodeID)
        }
    }
}

extension Cordwood_V1_Span {
    fileprivate init(_ span: SpanRecord, at server: String) {
        self.init()
        traceID = span.context.trace.text
        spanID = span.context.spanText
        parentSpanID = span.parentText
        name = span.name
        self.server = server
        startTimeNs = span.start
        durationNs = span.duration
        attributes = Dictionary(
            span.attributes.map { ($0.key, "\($0.value)") }, uniquingKeysWith: { $1 })
        error = span.error ?? ""
        links = span.links.map { link in
            .with {
                $0.traceID = link.trace.text
                $0.spanID = link.spanText
            }
        }
    }
}
