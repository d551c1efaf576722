// SPDX-License-Identifier: Apache-2.0

internal import Faults
internal import GRPCCore
internal import GRPCProtobuf
internal import LogAPI
internal import SwiftProtobuf

/// gRPC reflection: returns the services and their descriptors.
///
/// The versions v1 and v1alpha have the same messages, so one handler serves both.
struct ReflectionService: RegistrableRPCService {
    /// The full names of the service, one for each version.
    static let names = [
        "grpc.reflection.v1.ServerReflection", "grpc.reflection.v1alpha.ServerReflection",
    ]

    /// The method of each version.
    static let methods = names.map {
        MethodDescriptor(
            fullyQualifiedService: $0, method: "ServerReflectionInfo", type: .bidirectionalStreaming
        )
    }

    private let index: DescriptorIndex
    private let admit: @Sendable (Metadata, ServerContext) throws(Fault) -> Void

    /// Creates the service.
    ///
    /// - Parameter admit: Throws for a caller that may not use the service.
    init(
        _ index: DescriptorIndex,
        admit: @escaping @Sendable (Metadata, ServerContext) throws(Fault) -> Void
    ) {
        self.index = index
        self.admit = admit
    }

    func registerMethods<Transport: ServerTransport>(with router: inout RPCRouter<Transport>) {
        for method in Self.methods {
            router.registerHandler(
                forMethod: method,
                deserializer: ProtobufDeserializer<Grpc_Reflection_V1_ServerReflectionRequest>(),
                serializer: ProtobufSerializer<Grpc_Reflection_V1_ServerReflectionResponse>(),
                handler: { request, context in
                    try await withStatus { try admit(request.metadata, context) }
                    return StreamingServerResponse { writer in
                        for try await question in request.messages {
                            try await writer.write(try response(to: question))
                        }
                        return [:]
                    }
                })
        }
    }

    private func response(
        to request: Grpc_Reflection_V1_ServerReflectionRequest
    ) throws -> Grpc_Reflection_V1_ServerReflectionResponse {
        var response = Grpc_Reflection_V1_ServerReflectionResponse()
        response.validHost = request.host
        response.originalRequest = request
        response.messageResponse = try index.answer(request.messageRequest)
        return response
    }
}
