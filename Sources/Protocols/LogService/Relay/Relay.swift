// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import GRPCCore
internal import GRPCProtobuf
internal import GoAway
internal import LogAPI
internal import SwiftProtobuf

/// Passes calls on to the servers that can answer them: leaders of partitions, and coordinators of
/// consumer groups.
///
///     client ──call──▶ this server ──marked call──▶ leader
///            ◀───────── messages, status, details ─────────
///
/// The leader never passes a marked call on: if it leads no more, it refuses the call, and the client
/// tries again. A call that has reached another server is not repeated here, because that could store
/// its records twice; one that a closing connection has refused is.
///
/// While the link to the leader is cut, the call goes to a third server, which passes it on in turn.
///
/// The call takes its caller along, and the leader asks the access rules about that caller again.
struct Relay: Sendable {
    /// The interval in which a call checks that its server can still be reached.
    private static let watchInterval = Duration.milliseconds(500)
    /// The most connections that one call tries.
    private static let attemptsMax = 3

    private let broker: GuardedBroker
    private let drain: ServiceDrain
    private let connections: ServerConnections

    /// A relay over connections that the drain closes.
    init(broker: GuardedBroker, drain: ServiceDrain, connections: ServerConnections) {
        self.broker = broker
        self.drain = drain
        self.connections = connections
    }

    /// Passes a call on that has one request and one answer.
    func pass<Request: Message, Response: Message>(
        _ request: ServerRequest<Request>, _ context: ServerContext, in scope: RequestScope,
        to server: ServerDescription
    ) async throws -> ServerResponse<Response> {
        let call = PassedCall(context, request.metadata, in: scope)
        // While this server stops, the other one may finish what it has begun.
        let lifetime = CallLifetime(drain: nil, metadata: request.metadata)
        return try await lifetime.run {
            try await forward(call, to: server) { client, metadata in
                try await client.unary(
                    request: ClientRequest(message: request.message, metadata: metadata),
                    descriptor: call.method, serializer: ProtobufSerializer<Request>(),
                    deserializer: ProtobufDeserializer<Response>(), options: call.options
                ) { response in
                    let contents = try response.accepted.get()
                    return ServerResponse(
                        message: try contents.message.get(),
                        metadata: contents.metadata.answered(at: server.grpcAddress),
                        trailingMetadata: contents.trailingMetadata.withoutTransportKeys)
                }
            }
        }
    }

    /// Passes a call on whose answer is a stream.
    func passStream<Request: Message, Response: Message>(
        _ request: ServerRequest<Request>, _ context: ServerContext, in scope: RequestScope,
        to server: ServerDescription, flow: ResponseFlow
    ) -> StreamingServerResponse<Response> {
        let call = PassedCall(context, request.metadata, in: scope)
        let lifetime = CallLifetime(drain: drain, metadata: request.metadata)
        let metadata: Metadata = [CallRoute.leaderKey: .string(server.grpcAddress)]
        return StreamingServerResponse(metadata: metadata) { writer in
            try await withStatus {
                try await lifetime.run {
                    try await copy(request.message, call, from: server, to: writer, in: flow)
                }
            }
            return [:]
        }
    }

    /// Sends a request to another server, and writes the messages of its answer to a consumer.
    ///
    /// Each message counts in `memory.forwarding` from its first byte until the consumer has it.
    func copy<Request: Message, Response: Message>(
        _ request: Request, _ call: PassedCall, from server: ServerDescription,
        to writer: RPCWriter<Response>, in flow: ResponseFlow
    ) async throws {
        let budget = broker.memory.forwarded
        let intake = MessageIntake(in: budget, copyCount: 2, wholeMax: budget.limit / 64)
        let number = connections.intakes.add(intake)
        defer {
            connections.intakes.remove(number)
            intake.bytes.close()
        }
        try await read(request, call, from: server, intake: number) { (message: Response) in
            let claim = intake.take(1)
            try await writer.write(message)
            flow.keep(claim, messageCount: 1, size: claim.size)
            try await flow.waitForRoom()
        }
    }

    /// Sends a request to another server, and takes the messages of its answer one by one.
    func read<Request: Message, Response: Message>(
        _ request: Request, _ call: PassedCall, from server: ServerDescription,
        intake: String? = nil, _ take: @escaping @Sendable (Response) async throws -> Void
    ) async throws {
        try await forward(call, to: server) { client, metadata in
            var metadata = metadata
            if let intake { metadata.addString(intake, forKey: Handles<MessageIntake>.key) }
            return try await client.serverStreaming(
                request: ClientRequest(message: request, metadata: metadata),
                descriptor: call.method, serializer: ProtobufSerializer<Request>(),
                deserializer: ProtobufDeserializer<Response>(), options: call.options
            ) { response in
                for try await message in response.messages { try await take(message) }
            }
        }
    }

    /// Sends requests to another server, and takes the messages of its answer one by one.
    ///
    /// `send` runs at most once, when the server has accepted the stream.
    func exchange<Request: Message, Response: Message>(
        _ call: PassedCall, with server: ServerDescription,
        send: @escaping @Sendable (RPCWriter<Request>) async throws -> Void,
        _ take: @escaping @Sendable (Response) async throws -> Void
    ) async throws {
        try await forward(call, to: server) { client, metadata in
            let acceptance = Mailbox<Void>()
            let request = StreamingClientRequest<Request>(metadata: metadata) { writer in
                if await acceptance.next() != nil { try await send(writer) }
            }
            try await client.bidirectionalStreaming(
                request: request, descriptor: call.method,
                serializer: ProtobufSerializer<Request>(),
                deserializer: ProtobufDeserializer<Response>(), options: call.options
            ) { response in
                _ = try response.accepted.get()
                acceptance.send(())
                for try await message in response.messages { try await take(message) }
            }
        }
    }

    /// Makes a call to another server, or to its detour.
    private func forward<Value: Sendable>(
        _ call: PassedCall, to server: ServerDescription,
        _ body: @escaping @Sendable (ServerConnections.Client, Metadata) async throws -> Value
    ) async throws -> Value {
        guard let detour = server.detour else {
            return try await send(call, with: call.metadata, to: server, body)
        }
        guard call.mayDetour, let third = broker.server(detour) else {
            throw Fault(.unreachable, "no connection to server \(server.number)")
        }
        return try await send(call, with: call.detourMetadata, to: third, body)
    }

    /// Makes a call to another server, with metadata by which that server can verify the caller.
    private func send<Value: Sendable>(
        _ call: PassedCall, with metadata: Metadata, to server: ServerDescription,
        _ body: @escaping @Sendable (ServerConnections.Client, Metadata) async throws -> Value
    ) async throws -> Value {
        // Without a name and without rules nothing depends on the caller, which saves a round trip.
        if call.caller.principal.proof == .nothing, broker.scope(of: call.caller).accessMode == .off
        {
            return try await withClient(of: server) { try await body($0, metadata) }
        }
        return try await broker.withTicket(for: call.callerBytes, to: server.number) { ticket in
            var metadata = metadata
            metadata.addBinary(ticket, forKey: Caller.ticketKey)
            return try await withClient(of: server) { [metadata] in try await body($0, metadata) }
        }
    }

    /// Makes a call to another server, and ends it when that server is lost.
    private func withClient<Value: Sendable>(
        of server: ServerDescription,
        _ body: @escaping @Sendable (ServerConnections.Client) async throws -> Value
    ) async throws -> Value {
        for _ in 0..<Self.attemptsMax {
            do {
                return try await attempt(at: server, body)
            } catch let lost as Lost {
                guard lost.isUnprocessed else { break }
            }
        }
        throw drain.hasBegun
            ? .draining
            : Fault(.unreachable, "\(server.name) at \(server.grpcAddress) is not responding")
    }

    /// Makes a call on one connection; throws ``Lost`` if that fails.
    private func attempt<Value: Sendable>(
        at server: ServerDescription,
        _ body: @escaping @Sendable (ServerConnections.Client) async throws -> Value
    ) async throws -> Value {
        let connection = try connections.take(
            server.grpcAddress, of: server.number, among: broker.servers.map(\.grpcAddress))
        var isLost = false
        defer { connections.giveBack(connection, isLost: isLost) }
        do {
            return try await withThrowingTaskGroup(of: Value?.self) { group in
                group.addTask { try await body(connection.client) }
                group.addTask {
                    try await watch(server)
                    return nil
                }
                defer { group.cancelAll() }
                guard let value = try await group.next() ?? nil else { throw Lost() }
                return value
            }
        } catch let error as RPCError where error.isFromServer {
            throw RPCError(
                code: error.code, message: error.message,
                metadata: error.metadata.withoutTransportKeys)
        } catch  where Task.isCancelled {
            throw CancellationError()
        } catch  where error is RPCError || error is RuntimeError || error is Lost {
            isLost = true
            throw Lost(isUnprocessed: (error as? RPCError)?.isUnprocessed == true)
        }
    }

    /// Returns when a server cannot be reached any more.
    ///
    /// The connection to a server that froze, or lost its network, stays open for a while.
    private func watch(_ server: ServerDescription) async throws {
        repeat {
            // No event tells a call of a lost connection between servers.
            try await Task.sleep(for: Self.watchInterval)
        } while broker.servers.contains { $0.number == server.number && $0.isConnected }
    }

    /// The connection of a call has failed.
    private struct Lost: Error {
        var isUnprocessed = false
    }
}

extension RPCError {
    /// Whether a server has answered with this status, and not the transport.
    ///
    /// Cordwood's servers add details to each status. Without them, the codes of lost connections are
    /// the transport's own.
    fileprivate var isFromServer: Bool {
        if metadata[binaryValues: "grpc-status-details-bin"].contains(where: { _ in true }) {
            return true
        }
        return cause == nil && ![.unavailable, .unknown, .cancelled].contains(code)
    }
}
