// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore

/// The tags, properties and sensitive names of a schema.
struct SchemaMetadata: Sendable, Equatable {
    static let empty = SchemaMetadata(text: "")

    private static let sizeMax = 32 << 10
    private static let versionKey = "confluent:version"

    /// Sorted JSON; empty without any content.
    let text: String

    private init(text: String) { self.text = text }

    init(of schema: StoredSchema) { text = schema.metadata }

    init(_ json: JSON) throws(RegistryError) {
        func sorted(_ names: JSON?) -> JSON? {
            names?.asStrings.map { .array(Set($0).sorted().map(JSON.string)) }
        }
        guard json.asObject != nil || json.isBlank else {
            throw RegistryError(.invalidSchema, "the metadata is not a JSON object")
        }
        let tags = json["tags"]?.asObject?.map {
            JSON.Member($0.name, sorted($0.value) ?? $0.value)
        }
        self.init(
            tags: tags.map(JSON.object), properties: json["properties"],
            sensitive: sorted(json["sensitive"]))
        guard text.utf8.count <= Self.sizeMax else {
            throw RegistryError(.tooLarge, "the metadata exceeds \(Self.sizeMax) bytes")
        }
    }

    private init(tags: JSON?, properties: JSON?, sensitive: JSON?) {
        let all = JSON.members([
            "tags": tags?.sortingMembers, "properties": properties?.sortingMembers,
            "sensitive": sensitive,
        ])
        let kept = all.asObject?.filter { !$0.value.isBlank } ?? []
        text = kept.isEmpty ? "" : JSON.object(kept).text
    }

    /// The number of the version that the properties state.
    var version: String? { json["properties"]?[Self.versionKey].map { $0.asString ?? $0.text } }

    /// The names that no top-level field may have.
    var reservedFields: Set<String> {
        let list = json["properties"]?["confluent:reserved"]?.asString ?? ""
        let names = list.split(separator: ",").map {
            String($0.drop(while: \.isWhitespace).reversed().drop(while: \.isWhitespace).reversed())
        }
        return Set(names.filter { !$0.isEmpty })
    }

    /// The part of the GUID's input.
    var hashedBytes: [UInt8] { (json.asObject ?? []).flatMap { $0.value.strings.joined().utf8 } }

    /// The metadata with another number of the version, or with none.
    func stating(version: Int32?) -> SchemaMetadata {
        let json = json
        var properties = (json["properties"]?.asObject ?? []).filter { $0.name != Self.versionKey }
        if let version { properties.append(JSON.Member(Self.versionKey, .string("\(version)"))) }
        return SchemaMetadata(
            tags: json["tags"], properties: .object(properties), sensitive: json["sensitive"])
    }

    /// Whether a request with this metadata finds a version; either may leave out the number.
    func finds(_ stored: SchemaMetadata, ofVersion number: Int32) -> Bool {
        guard self != stored else { return true }
        guard version != nil else { return self == stored.stating(version: nil) }
        return stored.version == nil && self == stored.stating(version: number)
    }

    /// Empty metadata is no JSON.
    private var json: JSON { (try? JSONParser(Array(text.utf8)).document()) ?? .null }
}

extension JSON {
    /// The names and the strings in a value, in their order.
    fileprivate var strings: [String] {
        asObject?.flatMap { [$0.name] + $0.value.strings } ?? asArray?.flatMap(\.strings)
            ?? [asString ?? text]
    }
}
