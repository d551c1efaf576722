// SPDX-License-Identifier: Apache-2.0

package import GRPCCore
internal import GRPCProtobuf
package import SwiftProtobuf

/// The request message of a gRPC method with one request and one response.
///
/// `scripts/generate-protos` writes the conformances, so a caller names a method only by its request.
package protocol UnaryRequest: Message {
    associatedtype Response: Message

    static var method: MethodDescriptor { get }
}

extension GRPCClient {
    /// Calls the method of a request, and returns its response.
    package func call<Request: UnaryRequest>(
        _ request: Request, metadata: Metadata = [:], options: CallOptions = .defaults
    ) async throws -> Request.Response {
        try await unary(
            request: ClientRequest(message: request, metadata: metadata),
            descriptor: Request.method, serializer: ProtobufSerializer<Request>(),
            deserializer: ProtobufDeserializer<Request.Response>(), options: options
        ) { try $0.message }
    }
}
