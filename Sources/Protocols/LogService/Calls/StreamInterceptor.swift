// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import GRPCCore
internal import LogAPI

/// Limits the number of streams, and ends those whose caller has lost its password, its certificate,
/// its token or its right.
///
/// Handlers check rights before each message, and this type does the same for the password. An idle
/// stream ends at the next periodic check.
struct StreamInterceptor: ServerInterceptor {
    /// The names of the streaming methods, by service.
    private static let streams = Dictionary(
        grouping: LogServices.methods.filter { $0.type != .unary } + ReflectionService.methods,
        by: \.service.fullyQualifiedService
    ).mapValues { $0.map(\.method) }

    let serviceContext: ServiceContext

    func intercept<Input: Sendable, Output: Sendable>(
        request: StreamingServerRequest<Input>, context: ServerContext,
        next:
            @Sendable @concurrent (StreamingServerRequest<Input>, ServerContext) async throws ->
            StreamingServerResponse<Output>
    ) async throws -> StreamingServerResponse<Output> {
        let method = context.descriptor
        guard Self.streams[method.service.fullyQualifiedService]?.contains(method.method) == true
        else { return try await next(request, context) }
        let broker = serviceContext.broker
        let scope = serviceContext.scope(of: request.metadata, context)
        let caller = scope.caller
        let right = right(for: method)
        let hasPassword = caller.credential != nil
        let slot = try takeSlot()
        // A producer's stream ends by its lifetime instead, which lets it answer what it has taken.
        let session = method.method == "ProduceStream" ? nil : SessionCheck(scope, broker)
        guard hasPassword || session != nil || right != nil else {
            return try await next(request, context).wrappingProducer { produce, writer in
                defer { withExtendedLifetime(slot) {} }
                return try await produce(writer)
            }
        }
        let checkPassword: @Sendable () throws -> Void = {
            guard broker.isRevoked(caller) else { return }
            throw Fault(.notAuthenticated, "the user was removed, or its password was changed")
                .rpcError()
        }
        var request = request
        if hasPassword {
            request.messages = RPCAsyncSequence(
                wrapping: request.messages.map { (message: Input) throws -> Input in
                    try checkPassword()
                    return message
                })
        }
        return try await next(request, context).wrappingProducer { produce, writer in
            defer { withExtendedLifetime(slot) {} }
            return try await withPeriodicCheck {
                try checkPassword()
                try session?.run()
                if let right { try scope.requireStill(right.operation, on: right.resource) }
            } during: {
                try await produce(hasPassword ? writer.preceded { try checkPassword() } : writer)
            }
        }
    }

    /// Reserves one of the server's streams and its memory until the result is released.
    private func takeSlot() throws(RPCError) -> (Reservation, ServerMemory.Hold) {
        let memory = serviceContext.broker.memory
        guard !memory.refusesClients else {
            throw Fault(
                .overloaded, "the server has no memory for another stream within memory.limit",
                hint: "Close idle consumers and producers, or raise memory.limit."
            ).rpcError()
        }
        let streams = memory.streams
        guard streams.takeIfFree(1) else {
            throw Fault(
                .overloaded,
                "the server has \(streams.limit) open streams, the limit of limits.open_streams",
                hint: "Close idle consumers and producers, or raise memory.limit."
            ).rpcError()
        }
        return (
            Reservation(in: streams, credit: 1), memory.holdForClient(StandingMemory.streamSize)
        )
    }

    /// The right that a stream needs while it lasts; `nil` if its messages name the resources, and
    /// for streams that end by themselves within seconds.
    private func right(
        for method: MethodDescriptor
    ) -> (operation: Operation, resource: Resource)? {
        if method.service == .log_v1_Log {
            let topic = Resource(.topic, serviceContext.settings.bookTopic)
            let isReader = method.method == Log_V1_Log.Method.ConsumeStream.descriptor.method
            return (isReader ? .read : .write, topic)
        }
        let watch = Cordwood_V1_MemberService.Method.WatchMembers.descriptor
        return method.method == watch.method ? (.describe, .cluster) : nil
    }
}

extension RequestScope {
    /// Throws if a stream has lost a right; only then does the audit hear of the check.
    func requireStill(_ operation: Operation, on resource: Resource) throws(RPCError) {
        guard !allows(operation, on: resource, isSilent: true) else { return }
        do throws(Fault) {
            try require(operation, on: resource)
        } catch {
            throw error.rpcError()
        }
    }
}

/// Runs a stream, and cancels it when a check fails that is made once a second.
///
/// - Throws: The error of the check or of the stream.
func withPeriodicCheck<Value: Sendable>(
    _ check: @escaping @Sendable () throws -> Void,
    during stream: @escaping @Sendable () async throws -> Value
) async throws -> Value {
    try await withThrowingTaskGroup(of: Value?.self) { group in
        group.addTask { try await stream() }
        group.addTask {
            // No event announces the end of a certificate. After a cancellation the stream reports
            // its own error.
            while (try? await Task.sleep(for: .seconds(1))) != nil { try check() }
            return nil
        }
        defer { group.cancelAll() }
        while let outcome = try await group.next() {
            if let outcome { return outcome }
        }
        throw CancellationError()
    }
}
