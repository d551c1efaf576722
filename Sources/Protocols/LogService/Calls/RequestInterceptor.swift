// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import GRPCCore
internal import GRPCProtobuf
internal import Meters
internal import Traces

/// Watches gRPC calls: how long they take, which fail, and which are traced.
///
/// A handler finds the context for its spans in the metadata, and so does the server that it passes the
/// call on to.
struct RequestInterceptor: ServerInterceptor {
    /// The methods whose streams last as long as the client likes.
    private static let streams: Set<String> = [
        "Consume", "ConsumeStream", "ProduceStream", "WatchMembers", "WatchEvents", "Watch",
        "Query", "Heartbeat",
        "ServerReflectionInfo",
    ]

    let serviceContext: ServiceContext

    func intercept<Input: Sendable, Output: Sendable>(
        request: StreamingServerRequest<Input>, context: ServerContext,
        next:
            @Sendable @concurrent (StreamingServerRequest<Input>, ServerContext) async throws ->
            StreamingServerResponse<Output>
    ) async throws -> StreamingServerResponse<Output> {
        let start = Moment.now
        let metadata = request.metadata
        let requests = serviceContext.broker.requests
        let trace = requests.trace(
            after: metadata.trace, from: { serviceContext.tracer(of: metadata, context) },
            since: start)
        var request = request
        if let context = trace.context, context != trace.parent {
            request.metadata.replaceOrAddString(context.text, forKey: TraceContext.header)
            // A `tracestate` without a valid `traceparent` does not belong to the new trace.
            request.metadata.removeAllValues(forKey: TraceState.header)
            if let state = context.state {
                request.metadata.addString(state.text, forKey: TraceState.header)
            }
        }
        let end = { @Sendable (error: (any Error)?) in
            requests.end(
                requests.kind(context.descriptor.method, .grpc),
                fullName: context.descriptor.fullyQualifiedMethod,
                of: serviceContext.caller(of: metadata, context), trace: trace, since: start,
                isStream: Self.streams.contains(context.descriptor.method),
                code: error.map(Self.code))
        }
        var response: StreamingServerResponse<Output>
        do {
            response = try await next(request, context)
        } catch {
            end(error)
            throw error
        }
        switch response.accepted {
        case .failure(let error): end(error)
        case .success(var contents):
            // The answer is produced after this function has returned.
            let produce = contents.producer
            contents.producer = { writer in
                do {
                    let trailer = try await produce(writer)
                    end(nil)
                    return trailer
                } catch {
                    end(error)
                    throw error
                }
            }
            response.accepted = .success(contents)
        }
        return response
    }

    /// The stable code of an error, or the name of its gRPC status.
    private static func code(of error: any Error) -> String {
        guard let error = error as? RPCError else { return "UNKNOWN" }
        // A status without readable details is the transport's own.
        let details = (try? error.unpackGoogleRPCStatus())?.details ?? []
        return details.lazy.compactMap(\.errorInfo?.reason).first ?? "\(error.code)"
    }
}
