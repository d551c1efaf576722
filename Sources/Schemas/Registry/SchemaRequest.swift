// SPDX-License-Identifier: Apache-2.0

package import Bytes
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

    private static let metadataSizeMax = 32 << 10

    package let type: SchemaType
    package let text: String
    package let references: [Reference]
    /// The tags, properties and sensitive names as sorted JSON; empty without any.
    package let metadata: String
    /// The values that an import keeps.
    package private(set) var id: Int32?
    package private(set) var version: Int32?
    package private(set) var guid: UInt128?

    /// - Parameters:
    ///   - type: Empty for Avro.
    ///   - origin: Numbers below 1 and an empty GUID count as not stated.
    package init(
        type: String, text: String, references: [Reference], metadata: JSON?,
        origin: (id: Int32, version: Int32, guid: String)
    ) throws(RegistryError) {
        guard let known = type.isEmpty ? .avro : SchemaType(name: type) else {
            throw RegistryError(
                .invalidSchema,
                "the schema type is AVRO, JSON or PROTOBUF, not '\(type.prefix(50))'")
        }
        guard !text.isEmpty else { throw RegistryError(.invalidSchema, "the schema is empty") }
        try Self.checkSize(of: text)
        (self.type, self.text, self.references) = (known, text, references)
        self.metadata = try Self.canonical(metadata)
        (id, version) = (origin.id > 0 ? origin.id : nil, origin.version > 0 ? origin.version : nil)
        guid = SchemaTag.guid(in: origin.guid)
        guard guid != nil || origin.guid.isEmpty else {
            throw RegistryError(.invalidSchema, "'\(origin.guid.prefix(50))' is not a GUID")
        }
    }

    /// Reads the body of a request of Confluent's API, and ignores unknown members.
    package init(_ body: JSON) throws(RegistryError) {
        guard body["ruleSet"]?.isBlank ?? true else {
            throw RegistryError(
                .invalidRuleSet, "rule sets are not supported, and ignoring one could expose data")
        }
        func number(_ value: JSON?) throws(RegistryError) -> Int32 {
            guard let value, value != .null else { return 0 }
            guard let number = (value.asNumeral ?? value.asString).flatMap({ Int32($0) }) else {
                throw RegistryError(.invalidSchema, "an id or a version is an integer of 32 bits")
            }
            return number
        }
        guard let text = body["schema"]?.asString else {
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

    static func checkSize(of text: String) throws(RegistryError) {
        guard text.utf8.count > Schema.textSizeMax else { return }
        throw RegistryError(
            .tooLarge, "the schema has \(text.utf8.count) bytes, the limit is \(Schema.textSizeMax)"
        )
    }

    private static func canonical(_ metadata: JSON?) throws(RegistryError) -> String {
        guard let metadata, !metadata.isBlank else { return "" }
        func sorted(_ names: JSON?) -> JSON? {
            names?.asStrings.map { .array(Set($0).sorted().map(JSON.string)) }
        }
        let tags = metadata["tags"]?.asObject?.map {
            JSON.Member($0.name, sorted($0.value) ?? $0.value)
        }
        let all = JSON.members([
            "tags": tags.map { JSON.object($0).sortingMembers },
            "properties": metadata["properties"]?.sortingMembers,
            "sensitive": sorted(metadata["sensitive"]),
        ])
        let kept = all.asObject?.filter { !$0.value.isBlank } ?? []
        let text = kept.isEmpty ? "" : JSON.object(kept).text
        guard text.utf8.count <= metadataSizeMax else {
            throw RegistryError(.tooLarge, "the metadata exceeds \(metadataSizeMax) bytes")
        }
        return text
    }
}

extension JSON {
    /// The names and the strings in a value, in their order.
    var strings: [String] {
        asObject?.flatMap { [$0.name] + $0.value.strings } ?? asArray?.flatMap(\.strings)
            ?? [asString ?? text]
    }
}
