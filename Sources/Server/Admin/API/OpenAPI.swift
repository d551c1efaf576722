// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import GRPCCore
internal import HTTPTypes
internal import SwiftProtobuf

/// The description of the admin port, for those who do not run it.
public enum AdminDescription {
    /// The JSON API as an OpenAPI document.
    public static var openAPI: String { OpenAPI.document.text }
}

/// The description of the JSON API for other programs, made of its routes and the proto files.
enum OpenAPI {
    static let document: JSON = .object([
        .init("openapi", .string("3.1.0")),
        .init(
            "info",
            .object([
                .init("title", .string("Cordwood")), .init("version", .string("v1")),
                .init(
                    "description",
                    .string(
                        "Every path is a method of the gRPC API, whose proto files describe the fields."
                    )),
            ])),
        .init("servers", .array([.object([.init("url", .string("/api/v1"))])])),
        .init("paths", paths),
        .init(
            "components",
            .object([
                .init("schemas", schemas),
                .init(
                    "securitySchemes",
                    .object([
                        .init(
                            "password",
                            .object([
                                .init("type", .string("http")), .init("scheme", .string("basic")),
                            ])),
                        .init(
                            "token",
                            .members(["type": .string("http"), "scheme": .string("bearer")])),
                    ])),
            ])),
    ])

    private static var paths: JSON {
        var paths: [JSON.Member] = []
        for route in Route.all {
            let operation = JSON.Member(route.method.rawValue.lowercased(), operation(of: route))
            if let index = paths.firstIndex(where: { $0.name == route.path }),
                case .object(let others) = paths[index].value
            {
                paths[index].value = .object(others + [operation])
            } else {
                paths.append(.init(route.path, .object([operation])))
            }
        }
        return .object(paths)
    }

    private static func operation(of route: Route) -> JSON {
        let isChange = route.method != .get
        let named = Dictionary(uniqueKeysWithValues: route.fields.map { ($1, $0) })
        let fields = MessageSchema.of(route.request).fields.filter {
            named[$0.name] != nil || !isChange && $0.kind != .message
        }
        var parameters = fields.map { field in
            JSON.object([
                .init("name", .string(named[field.name] ?? field.name)),
                .init("in", .string(named[field.name] == nil ? "query" : "path")),
                .init("required", .bool(named[field.name] != nil)),
                .init("schema", schema(of: field)),
            ])
        }
        if isChange {
            parameters.append(
                .object([
                    .init("name", .string("X-Cordwood")), .init("in", .string("header")),
                    .init("required", .bool(true)),
                    .init("schema", .object([.init("const", .string("1"))])),
                ]))
        }
        var members: [JSON.Member] = [
            .init("operationId", .string(route.service.method)),
            .init("parameters", .array(parameters)),
        ]
        if isChange, route.method != .delete {
            members.append(
                .init("requestBody", .object([.init("content", content(route.request))])))
        }
        members.append(
            .init(
                "responses",
                .object([
                    .init(
                        "200",
                        .object([
                            .init("description", .string("The response.")),
                            .init("content", content(route.response)),
                        ])),
                    .init(
                        "default",
                        .object([
                            .init("description", .string("An error.")),
                            .init("content", content("Error")),
                        ])),
                ])))
        return .object(members)
    }

    private static func content(_ message: String) -> JSON {
        .object([.init("application/json", .object([.init("schema", reference(to: message))]))])
    }

    private static func reference(to message: String) -> JSON {
        .object([.init("$ref", .string("#/components/schemas/\(message)"))])
    }

    // MARK: Schemas

    private static var schemas: JSON {
        var found: [String: JSON] = [:]
        var waiting = Route.all.flatMap { [$0.request, $0.response] }
        while let name = waiting.popLast() {
            guard found[name] == nil else { continue }
            let message = MessageSchema.of(name)
            waiting += message.fields.filter { $0.kind == .message }.map(\.message)
            found[name] = .object([
                .init("type", .string("object")),
                .init("properties", .object(message.fields.map { .init($0.name, schema(of: $0)) })),
            ])
        }
        let text = JSON.object([.init("type", .string("string"))])
        found["Error"] = .object([
            .init("type", .string("object")),
            .init(
                "properties",
                .object([
                    .init(
                        "error",
                        .object([
                            .init("type", .string("object")),
                            .init(
                                "properties",
                                .object([
                                    .init("code", text), .init("message", text),
                                    .init("hint", text),
                                ])),
                        ]))
                ])),
        ])
        return .object(found.sorted { $0.key < $1.key }.map { .init($0.key, $0.value) })
    }

    private static func schema(of field: MessageSchema.Field) -> JSON {
        if field.kind == .message, MessageSchema.of(field.message).isMapEntry {
            return .object([
                .init("type", .string("object")),
                .init("additionalProperties", .object([.init("type", .string("string"))])),
            ])
        }
        let one: JSON =
            switch field.kind {
            case .message: reference(to: field.message)
            case .string: .object([.init("type", .string("string"))])
            case .bytes:
                .object([
                    .init("type", .string("string")), .init("contentEncoding", .string("base64")),
                ])
            case .bool: .object([.init("type", .string("boolean"))])
            case .double: .object([.init("type", .string("number"))])
            default: .object([.init("type", .string("integer"))])
            }
        guard field.isRepeated else { return one }
        return .object([.init("type", .string("array")), .init("items", one)])
    }
}
