// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import Bytes
internal import ClusterCore
internal import Conventions
internal import Faults
internal import Schemas

extension ClusterFile.Subject {
    /// Reads a subject, which has either `versions` or the keys of a single version.
    init(_ entry: SettingsTree.Entry, loading load: ClusterFile.SchemaLoader) throws(Fault) {
        let (name, node) = entry
        guard (1...SchemaSubject.nameSizeMax).contains(name.utf8.count), !name.hasControlCharacters,
            !name.hasPrefix(":."), !name.hasPrefix(":*:")
        else {
            throw node.fault(
                "a subject has 1 to \(SchemaSubject.nameSizeMax) bytes, and neither control "
                    + "characters nor a context")
        }
        let entries = try node.entries(like: "file: order.avsc")
        let keys = ClusterFile.Version.keys
        let settings = try ClusterFile.Settings(node, of: .schema, besides: keys + ["versions"])
        let inline = entries.filter { keys.contains($0.key) }
        var items = entries.first { $0.key == "versions" }?.node.items ?? []
        if let first = inline.first {
            guard items.isEmpty else {
                throw first.node.fault("\(first.key) belongs in an item of versions")
            }
            var single = node
            single.value = .map(inline)
            items = [single]
        }
        let versions = try items.map { item throws(Fault) in
            try ClusterFile.Version(item, loading: load)
        }
        self.init(name: name, settings: settings, versions: versions)
    }
}

extension ClusterFile.Version {
    fileprivate static let keys = ["file", "text", "type", "references", "metadata", "unchecked"]

    fileprivate init(_ node: SettingsTree, loading load: ClusterFile.SchemaLoader) throws(Fault) {
        let fields = try node.fields(Self.keys)
        var type = try fields["type"]?.parsed(
            "type", expecting: "avro, json or protobuf", SchemaType.init(name:))
        let text: String
        switch (fields["file"], fields["text"]) {
        case (let field?, nil):
            let path = try field.text(of: "file")
            text = try Fault.locating(at: field.source) { () throws(Fault) in try load(path) }
            type = type ?? SchemaFileOptions.type(ofFile: path, text: text)
        case (nil, let field?):
            guard case .text(let written) = field.value else {
                throw field.fault(
                    "text must be a single value",
                    hint: "Put the schema in quotes, or below text: |")
            }
            text = written
        default: throw node.fault("a schema needs either file or text")
        }
        guard let type else { throw node.fault("the schema needs type: avro, json or protobuf") }
        self.init(
            type: type, text: text,
            references: try fields["references"]?.items.map(ClusterFile.Reference.init) ?? [],
            metadata: try fields["metadata"]?.parsed(
                "metadata", expecting: "a JSON object in quotes", Self.plain(metadata:)),
            isUnchecked: try fields["unchecked"]?.flag("unchecked") ?? false, source: node.source)
    }

    /// Metadata in one spelling, so that equal metadata has equal text; `nil` unless it is a JSON object.
    ///
    /// The property `confluent:version` is dropped, since the registry assigns it.
    static func plain(metadata text: String) -> String? {
        // The caller reports text that does not parse.
        guard let json = try? JSONParser(Array(text.utf8)).document(), json.asObject != nil else {
            return nil
        }
        func sorted(_ names: JSON) -> JSON {
            names.asStrings.map { .texts(Set($0).sorted()) } ?? names
        }
        let tags = json["tags"]?.asObject?.map { JSON.Member($0.name, sorted($0.value)) }
        let properties = json["properties"]?.asObject?.filter { $0.name != "confluent:version" }
        let all = JSON.members([
            "tags": tags.map(JSON.object), "properties": properties.map(JSON.object),
            "sensitive": json["sensitive"].map(sorted),
        ])
        return JSON.object(all.asObject?.filter { !$0.value.isBlank } ?? []).sortingMembers.text
    }
}

extension ClusterFile.Reference {
    fileprivate init(_ node: SettingsTree) throws(Fault) {
        let fields = try node.fields(["name", "subject", "entry", "version"])
        guard let name = try fields["name"]?.text(of: "name"),
            let subject = try fields["subject"]?.text(of: "subject")
        else { throw node.fault("a reference needs a name and a subject") }
        func number(_ field: SettingsTree, _ key: String) throws(Fault) -> Int32 {
            try field.parsed(key, expecting: "a number from 1") { text in
                Int32(text).flatMap { $0 > 0 ? $0 : nil }
            }
        }
        let target: Target =
            switch (fields["entry"], fields["version"]) {
            case (nil, nil): .latest
            case (let field?, nil): .entry(Int(try number(field, "entry")))
            case (nil, let field?): .version(try number(field, "version"))
            default: throw node.fault("a reference has either an entry or a version")
            }
        self.init(name: name, subject: subject, target: target)
    }
}
