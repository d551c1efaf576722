// SPDX-License-Identifier: Apache-2.0

internal import GRPCCore
internal import LogAPI
internal import SwiftProtobuf
internal import Synchronization

/// Finds protobuf descriptors by file and by symbol.
///
/// Decoded at the first request, since most servers never get one.
final class DescriptorIndex: Sendable {
    typealias Question = Grpc_Reflection_V1_ServerReflectionRequest.OneOf_MessageRequest
    typealias Answer = Grpc_Reflection_V1_ServerReflectionResponse.OneOf_MessageResponse

    private struct Files {
        var byName: [String: Google_Protobuf_FileDescriptorProto] = [:]
        /// The name of the file that defines each symbol.
        var bySymbol: [String: String] = [:]
        var messages: Set<String> = []
    }

    private let services: [String]
    private let files = Mutex<Files?>(nil)

    /// Creates an index that lists these services.
    init(services: [String]) {
        self.services = services.sorted()
    }

    func answer(_ question: Question?) throws -> Answer {
        try files.withLock { files in
            let index = files ?? Self.build()
            files = index
            switch question {
            case .listServices:
                return .listServicesResponse(
                    .with { $0.service = services.map { name in .with { $0.name = name } } })
            case .fileByFilename(let name):
                guard index.byName[name] != nil else { return Self.notFound("no file \(name)") }
                return try Self.fileWithImports(name, in: index)
            case .fileContainingSymbol(let symbol):
                guard let name = index.bySymbol[symbol] else {
                    return Self.notFound("no symbol \(symbol)")
                }
                return try Self.fileWithImports(name, in: index)
            case .fileContainingExtension(let wanted):
                return Self.notFound("\(wanted.containingType) has no extensions")
            case .allExtensionNumbersOfType(let type):
                guard index.messages.contains(type) else {
                    return Self.notFound("no message \(type)")
                }
                return .allExtensionNumbersResponse(.with { $0.baseTypeName = type })
            case nil: return Self.error(.invalidArgument, "the request is empty")
            }
        }
    }

    private static func notFound(_ message: String) -> Answer { error(.notFound, message) }

    private static func error(_ code: RPCError.Code, _ message: String) -> Answer {
        .errorResponse(
            .with {
                $0.errorCode = Int32(clamping: code.rawValue)
                $0.errorMessage = message
            })
    }

    /// Returns a file, followed by all files that it depends on.
    private static func fileWithImports(_ name: String, in index: Files) throws -> Answer {
        var names = [name]
        var position = 0
        while position < names.count {
            for dependency in index.byName[names[position]]?.dependency ?? []
            where !names.contains(dependency) {
                names.append(dependency)
            }
            position += 1
        }
        let files = names.compactMap { index.byName[$0] }
        return .fileDescriptorResponse(
            try .with { $0.fileDescriptorProto = try files.map { try $0.serializedBytes() } })
    }

    private static func build() -> Files {
        var files = Files()
        for file in DescriptorSet.files() {
            files.byName[file.name] = file
            func add(_ symbol: String) { files.bySymbol[symbol] = file.name }
            func add(_ message: Google_Protobuf_DescriptorProto, in scope: String) {
                let name = "\(scope).\(message.name)"
                add(name)
                files.messages.insert(name)
                for field in message.field { add("\(name).\(field.name)") }
                for oneof in message.oneofDecl { add("\(name).\(oneof.name)") }
                for nested in message.nestedType { add(nested, in: name) }
                for nested in message.enumType { add(nested, in: name) }
            }
            func add(_ enumeration: Google_Protobuf_EnumDescriptorProto, in scope: String) {
                add("\(scope).\(enumeration.name)")
                // Enum values belong to the scope around the enum (protobuf's rule).
                for value in enumeration.value { add("\(scope).\(value.name)") }
            }
            for message in file.messageType { add(message, in: file.package) }
            for enumeration in file.enumType { add(enumeration, in: file.package) }
            for service in file.service {
                let name = "\(file.package).\(service.name)"
                add(name)
                for method in service.method { add("\(name).\(method.name)") }
            }
        }
        return files
    }
}
