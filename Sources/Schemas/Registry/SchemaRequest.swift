// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import ClusterCore
internal import Records
package import Schemas

/// A schema that a client wants to register, find or check.
package struct SchemaRequest: Sendable {
    package struct Reference: Sendable {
        package var name: String
        package var subject: String
        /// -1 for the latest.
        package var version: Int32

        package init(name: String, subject: String, version: Int32) {
            self.name = name
            self.subject = subject
            self.version = version
        }
    }

    package private(set) var type: SchemaType
    /// Empty if the request only changes the metadata of the latest version.
    package private(set) var text: String
    package private(set) var references: [Reference]
    /// `nil` if the request states none: it then finds a version with any, and a new one inherits it.
    let metadata: SchemaMetadata?
    /// The values that an import keeps.
    package private(set) var id: Int32?
    package private(set) var version: Int32?
    package private(set) var guid: UInt128?
    /// Whether the schema is to be the latest version, even if an earlier one has it.
    let isForLatest: Bool

    /// - Parameters:
    ///   - type: Empty for Avro.
    ///   - origin: Numbers below 1 and an empty GUID count as not stated, except the version -1.
    package init(
        type: String, text: String, references: [Reference], metadata: JSON?,
        origin: (id: Int32, version: Int32, guid: String)
    ) throws(RegistryError) {
        guard let known = type.isEmpty ? .avro : SchemaType(name: type) else {
            throw RegistryError(
                .invalidSchema,
                "the schema type is AVRO, JSON or PROTOBUF, not '\(type.prefix(50))'")
        }
        guard !text.isEmpty || metadata?.asObject != nil else { throw Self.empty }
        try Self.checkSize(of: text)
        (self.type, self.text, self.references) = (known, text, references)
        self.metadata = metadata == .null ? nil : try metadata.map(SchemaMetadata.init(_:))
        (id, version) = (origin.id > 0 ? origin.id : nil, origin.version > 0 ? origin.version : nil)
        isForLatest = origin.version == -1
        guid = SchemaTag.guid(in: origin.guid)
        guard guid != nil || origin.guid.isEmpty else {
            throw RegistryError(.invalidSchema, "'\(origin.guid.prefix(50))' is not a GUID")
        }
    }

    /// Reads the body of a request of Confluent's API, and ignores members that the API does not have.
    package init(_ body: JSON) throws(RegistryError) {
        guard body["ruleSet"]?.isBlank ?? true else {
            throw RegistryError(
                .invalidRuleSet, "rule sets are not supported, and ignoring one could expose data")
        }
        for name in ["schemaTagsToAdd", "schemaTagsToRemove", "propagateSchemaTags"]
        where body[name]?.isBlank == false && body[name] != .bool(false) {
            throw RegistryError(
                .notPermitted, "\(name) is not supported; write the tags into the schema's text")
        }
        func number(_ value: JSON?) throws(RegistryError) -> Int32 {
            guard let value, value != .null else { return 0 }
            guard let number = (value.asNumeral ?? value.asString).flatMap({ Int32($0) }) else {
                throw RegistryError(.invalidSchema, "an id or a version is an integer of 32 bits")
            }
            return number
        }
        let stated = body["schema"] ?? .null
        guard let text = stated == .null ? "" : stated.asString else {
            throw RegistryError(
                .invalidSchema, "the member \"schema\" must be a string with the schema's text")
        }
        guard body["references"].map({ $0.asArray != nil || $0 == .null }) ?? true else {
            throw RegistryError(.invalidSchema, "the member \"references\" must be an array")
        }
        let references = try (body["references"]?.asArray ?? []).map { item throws(RegistryError) in
            guard let name = item["name"]?.asString, let subject = item["subject"]?.asString else {
                throw RegistryError(
                    .invalidSchema, "a reference has a name, a subject and a version")
            }
            return Reference(name: name, subject: subject, version: try number(item["version"]))
        }
        try self.init(
            type: body["schemaType"]?.asString ?? "", text: text, references: references,
            metadata: body["metadata"],
            origin: (
                try number(body["id"]), try number(body["version"]), body["guid"]?.asString ?? ""
            ))
    }

    static let empty = RegistryError(.invalidSchema, "the schema is empty")

    /// The request with the schema of the latest version, if it has none of its own.
    func completed(from latest: StoredSchema?) throws(RegistryError) -> SchemaRequest {
        guard text.isEmpty, let latest else { return self }
        var request = self
        request.type = try latest.schemaType
        request.text = try latest.plainText
        request.references = latest.references.map {
            Reference(name: $0.name, subject: $0.subject, version: $0.version)
        }
        return request
    }

    /// The metadata of a new version, which follows the latest one.
    func metadata(ofVersion number: Int32, after latest: StoredSchema?) -> SchemaMetadata {
        let own = metadata ?? latest.map(SchemaMetadata.init(of:)) ?? .empty
        let isNumbered = version != nil || isForLatest || own.version != nil
        return isNumbered ? own.stating(version: number) : own
    }

    static func checkSize(of text: String) throws(RegistryError) {
        guard text.utf8.count > Schema.textSizeMax else { return }
        throw RegistryError(
            .tooLarge, "the schema has \(text.utf8.count) bytes, the limit is \(Schema.textSizeMax)"
        )
    }
}
