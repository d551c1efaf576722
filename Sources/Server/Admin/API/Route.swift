// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import GRPCCore
internal import GRPCInProcessTransport
internal import GRPCProtobuf
internal import HTTPTypes
internal import Hummingbird
internal import LogAPI
internal import NIOCore
internal import SwiftProtobuf

/// A path of the JSON API, which stands for a method of a gRPC service.
struct Route: Sendable {
    typealias Answer = @Sendable (Request, AdminContext, AdminParts) async throws -> Response

    let method: HTTPRequest.Method
    /// With `{topic}` for a parameter.
    let path: String
    /// The fields of the request that the parameters stand for, by parameter.
    let fields: [String: String]
    let service: MethodDescriptor
    /// The full names of the messages.
    let request: String
    let response: String
    let answer: Answer

    /// A path that answers with the response of a method.
    ///
    /// The fields of the request come from the path, from the query, and from the body.
    ///
    /// - Parameters:
    ///   - names: The fields of parameters that are called otherwise.
    ///   - check: A check that HTTP requests need in addition to those of the service.
    init<Input: UnaryRequest>(
        _ method: HTTPRequest.Method, _ path: String, _ input: Input.Type,
        names: [String: String] = [:],
        check: (@Sendable (Input, RequestScope) throws -> Void)? = nil
    ) {
        self.method = method
        self.path = path
        service = Input.method
        request = Input.protoMessageName
        response = Input.Response.protoMessageName
        let parameters = path.split(separator: "/").filter { $0.first == "{" }
            .map { String($0.dropFirst().dropLast()) }
        let fields = Dictionary(uniqueKeysWithValues: parameters.map { ($0, names[$0] ?? $0) })
        self.fields = fields
        answer = { request, context, parts in
            var request = request
            let body = try await request.collectBody(upTo: AdminContext.bodyBytesMax)
            let values =
                fields.map { ($1, context.parameter($0)) }
                + RequestFields.parse(query: request.uri.query ?? "")
            let message = try RequestFields.message(
                input, of: values, body: Array(buffer: body))
            try check?(
                message, parts.broker.scope(of: context.caller, request: Input.method.method))
            let answer = try await parts.services.call(message, for: context.caller)
            return .json(try MessageJSON.text(of: answer))
        }
    }
}

extension ServiceCalls {
    /// Makes a call with one request and one answer.
    func call<Input: UnaryRequest>(
        _ message: Input, for caller: Caller
    ) async throws -> Input.Response {
        try await withCaller(caller) { metadata in
            try await client.call(message, metadata: metadata)
        }
    }

    /// Makes a call whose answer is a stream, and takes its messages one by one until `take` returns
    /// `false`.
    func read<Input: Message, Output: Message>(
        _ method: MethodDescriptor, _ message: Input, for caller: Caller,
        _ take: @escaping @Sendable (Output) async throws -> Bool
    ) async throws {
        // The service needs a credit for each message, so none waits uncounted in the transport.
        let (credits, grant) = AsyncStream<Void>.makeStream()
        grant.yield()
        defer { grant.finish() }
        let pace: Pace = { _ = await credits.first { _ in true } }
        try await withCaller(caller, pace: pace) { metadata in
            try await client.serverStreaming(
                request: ClientRequest(message: message, metadata: metadata), descriptor: method,
                serializer: ProtobufSerializer<Input>(),
                deserializer: ProtobufDeserializer<Output>(), options: .defaults
            ) { response in
                for try await message in response.messages {
                    guard try await take(message) else { return }
                    grant.yield()
                }
            }
        }
    }
}
