// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import GRPCCore

/// Gives the calls of the admin port what the in-process transport lacks: a call is cancelled when
/// its client leaves, and a stream is not written faster than it is read.
struct InProcessInterceptor: ServerInterceptor {
    let callers: CallerTable

    func intercept<Input: Sendable, Output: Sendable>(
        request: StreamingServerRequest<Input>, context: ServerContext,
        next:
            @Sendable @concurrent (StreamingServerRequest<Input>, ServerContext) async throws ->
            StreamingServerResponse<Output>
    ) async throws -> StreamingServerResponse<Output> {
        let connection = callers.update(request.metadata) { $0.cancellation = context.cancellation }
        guard let connection else { throw Fault.connectionClosing.rpcError() }
        let response = try await next(request, context)
        guard let pace = connection.pace else { return response }
        return response.wrappingProducer { produce, writer in
            try await produce(
                writer.preceded {
                    await pace()
                    // The task is cancelled later, and reads from the page cache do not suspend it.
                    if context.cancellation.isCancelled { throw CancellationError() }
                    try Task.checkCancellation()
                })
        }
    }
}
