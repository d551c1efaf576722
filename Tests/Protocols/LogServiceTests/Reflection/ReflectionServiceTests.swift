// SPDX-License-Identifier: Apache-2.0

import GRPCCore
import GRPCProtobuf
import LogAPI
import SwiftProtobuf
import Testing

@testable import LogService

@Suite("Reflection", .timeLimit(.minutes(10)))
struct ReflectionServiceTests {
    private let index = DescriptorIndex(services: ["log.v1.Log", "cordwood.v1.LogService"])

    private func files(_ question: DescriptorIndex.Question) throws -> [String] {
        guard case .fileDescriptorResponse(let found) = try index.answer(question) else {
            return []
        }
        return try found.fileDescriptorProto.map {
            try Google_Protobuf_FileDescriptorProto(serializedBytes: $0).name
        }
    }

    private func files(with symbol: String) throws -> [String] {
        try files(.fileContainingSymbol(symbol))
    }

    private func errorCode(_ question: DescriptorIndex.Question?) throws -> Int32? {
        guard case .errorResponse(let error) = try index.answer(question) else { return nil }
        return error.errorCode
    }

    @Test("services are listed by name")
    func services() throws {
        guard case .listServicesResponse(let services) = try index.answer(.listServices("")) else {
            Issue.record("no services are listed")
            return
        }
        #expect(services.service.map(\.name) == ["cordwood.v1.LogService", "log.v1.Log"])
    }

    @Test(
        "every kind of symbol leads to its file",
        arguments: [
            "log.v1.Log", "log.v1.Log.ProduceStream", "log.v1.Record", "log.v1.Record.value",
        ])
    func symbols(symbol: String) throws {
        #expect(try files(with: symbol) == ["log/v1/log.proto"])
    }

    @Test("enums, their values and oneofs are symbols too")
    func innerSymbols() throws {
        let health = ["grpc/health/v1/health.proto"]
        #expect(try files(with: "grpc.health.v1.HealthCheckResponse.ServingStatus") == health)
        #expect(try files(with: "grpc.health.v1.HealthCheckResponse.NOT_SERVING") == health)
        #expect(try files(with: "cordwood.v1.StartPosition.start").count == 2)
    }

    @Test("the details of errors are described, so that tools can show them")
    func errorDetails() throws {
        for symbol in ["google.rpc.ErrorInfo", "google.rpc.LocalizedMessage"] {
            #expect(try files(with: symbol) == ["google/rpc/error_details.proto"])
        }
    }

    @Test("a file comes with what it imports")
    func dependencies() throws {
        let expected = ["cordwood/v1/log_service.proto", "cordwood/v1/records.proto"]
        #expect(try files(.fileByFilename("cordwood/v1/log_service.proto")) == expected)
        #expect(try files(with: "cordwood.v1.LogService") == expected)
    }

    @Test("unknown names are not found, and an empty question is malformed")
    func notFound() throws {
        let questions: [DescriptorIndex.Question] = [
            .fileContainingSymbol("log.v1.Nothing"), .fileByFilename("../../etc/passwd"),
            .fileContainingExtension(.with { $0.containingType = "log.v1.Record" }),
            .allExtensionNumbersOfType("log.v1.Nothing"),
        ]
        for question in questions { #expect(try errorCode(question) == 5) }
        #expect(try errorCode(nil) == 3)
        #expect(
            try index.answer(.allExtensionNumbersOfType("log.v1.Record"))
                == .allExtensionNumbersResponse(.with { $0.baseTypeName = "log.v1.Record" }))
    }

    @Test("every service that the protos declare is described with its methods")
    func complete() throws {
        for file in DescriptorSet.files() {
            for service in file.service {
                let name = "\(file.package).\(service.name)"
                #expect(try files(with: name).first == file.name)
                #expect(!service.method.isEmpty)
            }
        }
        #expect(DescriptorSet.files().flatMap(\.service).count == 14)
    }

    @Test("v1 and v1alpha have the same messages, so that one handler can serve both")
    func versions() throws {
        let files = DescriptorSet.files()
        let v1 = try #require(files.first { $0.package == "grpc.reflection.v1" })
        let alpha = try #require(files.first { $0.package == "grpc.reflection.v1alpha" })
        #expect(alpha.textFormatString().replacing("v1alpha", with: "v1") == v1.textFormatString())
    }

    @Test(
        "each version answers each question on the stream in turn",
        arguments: [
            "grpc.reflection.v1.ServerReflection", "grpc.reflection.v1alpha.ServerReflection",
        ])
    func answers(service: String) async throws {
        try await withServer([ReflectionService(index) { _, _ in }]) { client in
            try await client.bidirectionalStreaming(
                request: StreamingClientRequest { writer in
                    try await writer.write(.with { $0.listServices = "" })
                    try await writer.write(.with { $0.fileContainingSymbol = "log.v1.Log" })
                    try await writer.write(.with { $0.allExtensionNumbersOfType = "log.v1.Record" })
                    try await writer.write(.with { $0.fileByFilename = "none.proto" })
                    try await writer.write(.with { $0.host = "h" })
                },
                descriptor: MethodDescriptor(
                    fullyQualifiedService: service, method: "ServerReflectionInfo"),
                serializer: ProtobufSerializer<Grpc_Reflection_V1_ServerReflectionRequest>(),
                deserializer: ProtobufDeserializer<Grpc_Reflection_V1_ServerReflectionResponse>(),
                options: .defaults
            ) { response in
                var answers: [Grpc_Reflection_V1_ServerReflectionResponse] = []
                for try await answer in response.messages { answers.append(answer) }
                try #require(answers.count == 5)
                #expect(answers[0].listServicesResponse.service.map(\.name).contains("log.v1.Log"))
                #expect(answers[1].fileDescriptorResponse.fileDescriptorProto.count == 1)
                #expect(answers[2].allExtensionNumbersResponse.baseTypeName == "log.v1.Record")
                #expect(answers[3].errorResponse.errorCode == 5)
                #expect(answers[4].errorResponse.errorCode == 3)
                #expect(answers[4].validHost == "h")
                #expect(answers[4].originalRequest.host == "h")
            }
        }
    }
}
