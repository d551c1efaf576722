// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import Bytes
internal import ClusterCore
internal import Records
internal import Registry
internal import Schemas

/// The arguments of a request to the schema registry.
///
/// Parameters that Confluent's API does not have are ignored.
struct SchemaCall: Sendable {
    /// The parameters that ask for tags, rules and associations.
    private static let unsupported = [
        "findTags", "ruleType", "resourceType", "associationType", "lifecycle",
    ]

    let schemas: SchemaAccess
    let about: (clusterID: String, release: String)
    /// The values of the `{names}` in the route's path.
    let parameters: [String: String]
    let query: [(name: String, value: String)]
    let body: JSON
    /// The limit of the texts in one response, in bytes.
    let listSizeMax: Int

    /// Empty for the registry itself.
    var subject: String { SubjectName.plain(parameters["subject"] ?? "") }

    var version: VersionName? {
        get throws(RegistryError) { try parameters["version"].map(VersionName.init) }
    }

    var tag: SchemaTag {
        get throws(RegistryError) {
            let id = parameters["id"].flatMap { Int32($0) }.map(SchemaTag.id)
            guard
                let tag = id ?? parameters["guid"].flatMap(SchemaTag.guid(in:)).map(SchemaTag.guid)
            else {
                throw RegistryError(.schemaNotFound, "Schema not found")
            }
            // Each context has ids of its own.
            guard id == nil || !values("subject").contains(where: SubjectName.isInOtherContext)
            else {
                throw RegistryError(
                    .schemaNotFound, "Schema not found: only the default context exists")
            }
            return tag
        }
    }

    /// Throws if the request asks for something that the answer would lack.
    func checkParameters() throws(RegistryError) {
        for (name, value) in query where !value.isEmpty && Self.unsupported.contains(name) {
            throw RegistryError(.notPermitted, "the parameter \(name) is not supported")
        }
    }

    func values(_ name: String) -> [String] { query.filter { $0.name == name }.map(\.value) }

    /// Python writes `True`.
    func flag(_ name: String) -> Bool { values(name).last?.lowercased() == "true" }

    /// The part of a list that `offset` and `limit` select; a negative limit is none.
    func page<Element>(_ elements: [Element]) throws(RegistryError) -> [Element] {
        let numbers = try ["offset", "limit"].map { name throws(RegistryError) in
            guard let number = Int(values(name).last ?? "-1") else {
                throw RegistryError(.malformed, "\(name) must be an integer")
            }
            return number
        }
        return Array(
            elements.dropFirst(max(0, numbers[0])).prefix(numbers[1] < 0 ? .max : numbers[1]))
    }

    /// A schema in a response, with its text in the format that the request names.
    ///
    /// - Parameter version: The version that the request has led to, and its subject.
    func json(
        of schema: StoredSchema, id: Int32,
        as version: (subject: String, SchemaSubject.Version)? = nil
    ) async throws(RegistryError) -> JSON {
        let type = try schema.schemaType
        let format = values("format").last ?? ""
        let formatted =
            format.isEmpty || type == .json
            ? nil : try await schemas.text(of: schema, inFormat: format)
        let text = if let formatted { formatted } else { try schema.plainText }
        let references = schema.references.map {
            JSON.members([
                "name": .string($0.name), "subject": .string($0.subject),
                "version": .number(Int($0.version)),
            ])
        }
        return .members([
            "subject": version.map { .string($0.subject) },
            "version": version.map { .number(Int($0.1.number)) },
            "id": .number(Int(id)), "guid": .string(SchemaTag.guid(schema.guid).description),
            "schemaType": .string(type.name),
            "references": references.isEmpty ? nil : .array(references),
            "metadata": schema.metadataJSON, "schema": .string(text),
            "deleted": version?.1.isDeleted == true ? .bool(true) : nil,
        ])
    }
}

extension StoredSchema {
    /// `nil` for empty metadata, which is no JSON.
    var metadataJSON: JSON? {
        metadata.isEmpty ? nil : try? JSONParser(Array(metadata.utf8)).document()
    }
}
