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
