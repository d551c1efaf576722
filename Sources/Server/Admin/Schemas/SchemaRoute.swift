// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import HTTPTypes
internal import Schemas

/// A path of Confluent's Schema Registry API.
struct SchemaRoute: Sendable {
    let method: HTTPRequest.Method
    /// The name in metrics and in the audit.
    let name: String
    /// Returns the text of the response.
    let answer: @Sendable (SchemaCall) async throws -> String
    private let pattern: [String]

    static let all: [SchemaRoute] = registry + schemas + subjects + settings

    private static let registry: [SchemaRoute] = [
        SchemaRoute(.get, "/") { _ in .object([]) },
        SchemaRoute(.post, "/") { _ in .object([]) },
        SchemaRoute(.get, "/contexts") { call in
            let names = ["."].filter { $0.hasPrefix(call.values("contextPrefix").last ?? "") }
            return .texts(try call.page(names))
        },
        SchemaRoute(.get, "/v1/metadata/id") { call in
            let clusters = JSON.members([
                "kafka-cluster": .string(call.about.clusterID),
                "schema-registry-cluster": .string("schema-registry"),
            ])
            return .members([
                "scope": .members(["path": .array([]), "clusters": clusters]), "id": .string(""),
            ])
        },
        SchemaRoute(.get, "/v1/metadata/version") { call in
            .members(["version": .string(call.about.release), "commitId": .string("unknown")])
        },
        SchemaRoute(.get, "/v1/metadata/deployment") { _ in .members(["attributes": .array([])]) },
        SchemaRoute(.get, "/schemas/types") { _ in
            .array(SchemaType.allCases.map { .string($0.name) })
        },
    ]

    private static let schemas: [SchemaRoute] = [
        SchemaRoute(.get, "/schemas") { try await SchemaReads($0).schemas() },
        SchemaRoute(.get, "/schemas/ids/{id}") { try await SchemaReads($0).schema() },
        SchemaRoute(.get, "/schemas/guids/{guid}") { try await SchemaReads($0).schema() },
        SchemaRoute(.get, "/schemas/guids/{guid}/ids") { try await SchemaReads($0).idsOfGUID() },
        SchemaRoute(textOf: "/schemas/ids/{id}/schema") { try await SchemaReads($0).schema() },
        SchemaRoute(.get, "/schemas/ids/{id}/subjects") {
            try await SchemaReads($0).subjectsWithSchema(withVersions: false)
        },
        SchemaRoute(.get, "/schemas/ids/{id}/versions") {
            try await SchemaReads($0).subjectsWithSchema(withVersions: true)
        },
    ]

    private static let subjects: [SchemaRoute] = [
        SchemaRoute(.get, "/subjects") { try await SchemaReads($0).subjects() },
        SchemaRoute(.post, "/subjects/{subject}") { try await SchemaReads($0).lookup() },
        SchemaRoute(.delete, "/subjects/{subject}") { try await SchemaWrites($0).delete() },
        SchemaRoute(.get, "/subjects/{subject}/metadata") {
            try await SchemaReads($0).latestWithMetadata()
        },
        SchemaRoute(.get, "/subjects/{subject}/versions") { try await SchemaReads($0).versions() },
        SchemaRoute(.post, "/subjects/{subject}/versions") {
            try await SchemaWrites($0).register()
        },
        SchemaRoute(.get, "/subjects/{subject}/versions/{version}") {
            try await SchemaReads($0).version()
        },
        SchemaRoute(.delete, "/subjects/{subject}/versions/{version}") {
            try await SchemaWrites($0).delete()
        },
        SchemaRoute(textOf: "/subjects/{subject}/versions/{version}/schema") {
            try await SchemaReads($0).version()
        },
        SchemaRoute(.get, "/subjects/{subject}/versions/{version}/referencedby") {
            try await SchemaReads($0).referrers()
        },
        SchemaRoute(.post, "/compatibility/subjects/{subject}/versions") {
            try await SchemaReads($0).compatibility()
        },
        SchemaRoute(.post, "/compatibility/subjects/{subject}/versions/{version}") {
            try await SchemaReads($0).compatibility()
        },
    ]

    private static let settings: [SchemaRoute] = ["", "/{subject}"].flatMap { subject in
        [
            SchemaRoute(.get, "/config\(subject)") { try await SchemaSettings($0).config() },
            SchemaRoute(.put, "/config\(subject)") { try await SchemaSettings($0).setConfig() },
            SchemaRoute(.delete, "/config\(subject)") {
                try await SchemaSettings($0).resetConfig()
            },
            SchemaRoute(.get, "/mode\(subject)") { try await SchemaSettings($0).mode() },
            SchemaRoute(.put, "/mode\(subject)") { try await SchemaSettings($0).setMode() },
            SchemaRoute(.delete, "/mode\(subject)") { try await SchemaSettings($0).resetMode() },
        ]
    }

    private init(
        _ method: HTTPRequest.Method, _ path: String,
        text: @escaping @Sendable (JSON) -> String = { $0.text },
        answer: @escaping @Sendable (SchemaCall) async throws -> JSON
    ) {
        self.method = method
        self.answer = { text(try await answer($0)) }
        name = "schemas \(method) \(path)"
        pattern = path.split(separator: "/").map(String.init)
    }

    /// A path that returns only the text of the schema in another path's response.
    private init(
        textOf path: String, _ answer: @escaping @Sendable (SchemaCall) async throws -> JSON
    ) {
        self.init(.get, path, text: { $0["schema"]?.asString ?? "" }, answer: answer)
    }

    /// The segments of a path, without a prefix that names the default context.
    ///
    /// Subjects contain slashes, so the path is split before it is decoded.
    static func segments(of path: String) -> [String] {
        let all = path.split(separator: "/").map { PercentEncoding.decode(String($0)) }
        let isPrefixed =
            all.count >= 2 && all[0] == "contexts" && [".", ":.", ".:", ":.:"].contains(all[1])
        return isPrefixed ? Array(all.dropFirst(2)) : all
    }

    /// Whether the route has a path.
    func matches(_ segments: [String]) -> Bool {
        pattern.count == segments.count
            && zip(pattern, segments).allSatisfy { $0.hasPrefix("{") || $0 == $1 }
    }

    func parameters(in segments: [String]) -> [String: String] {
        let named = zip(pattern, segments).filter { $0.0.hasPrefix("{") }
        return Dictionary(
            uniqueKeysWithValues: named.map { (String($0.dropFirst().dropLast()), $1) })
    }
}
