// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Reads Avro schemas (Avro 1.12, "Schema Declaration").
///
/// It takes what registries hold, such as wrong defaults; ``AvroChecks`` has the rules for new versions.
struct AvroParser {
    private typealias Node = AvroSchema.Node

    private var schema = AvroSchema()
    /// The named types by full name, and the primitive types without attributes.
    private var types: [String: Int] = [:]
    private var walk = Walk(steps: 2_000_000)

    static func parse(_ text: String, _ dependencies: [Schema.Dependency]) throws(SchemaError)
        -> AvroSchema
    {
        var parser = AvroParser()
        for dependency in dependencies {
            do {
                try parser.read(dependency.text)
            } catch {
                throw error.within(dependency.name)
            }
        }
        try parser.read(text)
        return parser.schema
    }

    private mutating func read(_ text: String) throws(SchemaError) {
        schema.firstOwn = schema.nodes.count
        schema.root = try JSON.reading(LenientJSON.strict(Array(text.utf8))) {
            json throws(SchemaError) in
            try type(json, in: "")
        }
    }

    private mutating func type(_ json: JSON, in namespace: String) throws(SchemaError) -> Int {
        switch json {
        case .string(let name): return try type(named: name, in: namespace)
        case .array(let branches): return try union(of: branches, in: namespace)
        case .object(let members):
            guard let name = json["type"]?.asString, let kind = Self.kind(named: name) else {
                return try member("type", of: json, in: namespace)
            }
            if kind.isNamed { return try declaration(kind, json, in: namespace) }
            var node = Node(kind: kind, name: name)
            let items = kind == .array ? "items" : kind == .map ? "values" : nil
            if let items { node.children = [try member(items, of: json, in: namespace)] }
            node.attributes = members.filter { $0.name != "type" && $0.name != items }
            if kind == .bytes { node.scale = Self.scale(of: json) }
            node.time = TimeType(logicalType: json["logicalType"]?.asString, of: kind)
            return add(node)
        default: throw walk.error("a type is a name, an object or an array, not \(json.summary)")
        }
    }

    private static func kind(named name: String) -> AvroSchema.Kind? {
        name == "error" ? .record : name == "union" ? nil : AvroSchema.Kind(rawValue: name)
    }

    private mutating func member(
        _ name: String, of json: JSON, in namespace: String
    ) throws(SchemaError) -> Int {
        guard let value = json[name] else { throw walk.error("\"\(name)\" is missing") }
        try walk.enter(name)
        let type = try type(value, in: namespace)
        walk.leave()
        return type
    }

    private mutating func type(named name: String, in namespace: String) throws(SchemaError) -> Int
    {
        if let kind = AvroSchema.Kind(rawValue: name), kind.isPrimitive {
            let index = types[name] ?? add(Node(kind: kind, name: name))
            types[name] = index
            return index
        }
        let plain = name.utf8.first == UInt8(ascii: ".") ? String(name.dropFirst()) : name
        let isFull = name.utf8.contains(UInt8(ascii: "."))
        guard let index = (isFull ? nil : types[namespace.qualifying(name)]) ?? types[plain] else {
            let hint = Self.kind(named: name) == nil ? "" : "; write {\"type\": \"\(name)\", …}"
            throw walk.error("unknown type \(name.quoted)\(hint)")
        }
        return index
    }

    private mutating func union(of branches: [JSON], in namespace: String) throws(SchemaError)
        -> Int
    {
        var node = Node(kind: .union, name: "union")
        var (names, shapes) = (Set<String>(), Set<AvroSchema.Shape>())
        for (number, branch) in branches.enumerated() {
            try walk.enter("\(number)")
            let index = try type(branch, in: namespace)
            let branch = schema.nodes[index]
            guard branch.kind != .union else { throw walk.error("a union cannot contain a union") }
            guard names.insert(branch.name).inserted else {
                throw walk.error("the union contains \(branch.name.quoted) twice")
            }
            if !shapes.insert(branch.shape).inserted { node.isAmbiguous = true }
            node.children.append(index)
            walk.leave()
        }
        return add(node)
    }

    // MARK: Named types

    private mutating func declaration(
        _ kind: AvroSchema.Kind, _ json: JSON, in outer: String
    ) throws(SchemaError) -> Int {
        let name = try fullName(of: json, in: outer)
        let namespace = name.qualifierAndName.qualifier
        var node = Node(kind: kind, name: name)
        node.aliases = try aliases(of: json).map {
            $0.utf8.contains(UInt8(ascii: ".")) ? $0 : namespace.qualifying($0)
        }
        let content = kind == .record ? "fields" : kind == .fixed ? "size" : "symbols"
        node.attributes = (json.asObject ?? []).filter {
            !["type", "name", "namespace", "aliases", content].contains($0.name)
        }
        if kind == .enumeration { node.symbols = try symbols(of: json) }
        if kind == .fixed {
            let size = json["size"].flatMap { $0.asNumeral ?? $0.asString }.flatMap { Int32($0) }
            guard let size, size >= 0 else {
                throw walk.error("\"size\" must be a number of bytes", at: "size")
            }
            (node.size, node.scale) = (Int(size), Self.scale(of: json))
        }
        let index = add(node)
        types[name] = index
        if kind == .record {
            let fields = try fields(of: json, in: namespace)
            schema.nodes[index].fields = fields
        }
        return index
    }

    private func fullName(of json: JSON, in outer: String) throws(SchemaError) -> String {
        guard let given = json["name"]?.asString else { throw walk.error("the type has no name") }
        let (qualifier, name) = given.qualifierAndName
        try check(name, at: "name")
        let namespace = given == name ? json["namespace"]?.asString ?? outer : qualifier
        let full = namespace.qualifying(name)
        guard full.utf8.count <= String.nameSizeMax else {
            throw walk.error("the full name exceeds \(String.nameSizeMax) bytes", at: "name")
        }
        guard AvroSchema.Kind(rawValue: full)?.isPrimitive != true else {
            throw walk.error("\(name.quoted) is the name of a primitive type", at: "name")
        }
        // A schema may repeat a type of its references.
        guard types[full] ?? -1 < schema.firstOwn else {
            throw walk.error("\(full.quoted) is defined twice", at: "name")
        }
        return full
    }

    private mutating func fields(of json: JSON, in namespace: String) throws(SchemaError)
        -> [AvroSchema.Field]
    {
        guard let list = json["fields"]?.asArray else {
            throw walk.error("a record needs an array \"fields\"", at: "fields")
        }
        var (fields, names) = ([AvroSchema.Field](), Set<String>())
        try walk.enter("fields")
        for (number, field) in list.enumerated() {
            try walk.enter("\(number)")
            guard let name = field["name"]?.asString else {
                throw walk.error("the field has no name")
            }
            try check(name, at: "name")
            guard names.insert(name).inserted else {
                throw walk.error("the record has two fields \(name.quoted)", at: "name")
            }
            fields.append(
                AvroSchema.Field(
                    name: name, type: try member("type", of: field, in: namespace),
                    aliases: try aliases(of: field), defaultValue: field["default"],
                    attributes: (field.asObject ?? []).filter {
                        $0.name != "name" && $0.name != "type"
                    }, label: Array("\(JSON.string(name).text):".utf8)))
            walk.leave()
        }
        walk.leave()
        return fields
    }

    private func symbols(of json: JSON) throws(SchemaError) -> [String] {
        guard let symbols = json["symbols"]?.asStrings else {
            throw walk.error("an enum needs an array of strings \"symbols\"", at: "symbols")
        }
        var seen = Set<String>()
        for symbol in symbols {
            try check(symbol, at: "symbols")
            guard seen.insert(symbol).inserted else {
                throw walk.error("the enum has \(symbol.quoted) twice", at: "symbols")
            }
        }
        return symbols
    }

    private func aliases(of json: JSON) throws(SchemaError) -> [String] {
        guard let given = json["aliases"] else { return [] }
        guard let aliases = given.asStrings, aliases.count <= 100 else {
            throw walk.error("\"aliases\" must be an array of at most 100 strings", at: "aliases")
        }
        return aliases
    }

    /// Letters beyond ASCII are valid, as in the Java library, and so is '-', as in Python's.
    private func check(_ name: String, at member: String) throws(SchemaError) {
        guard name.first?.isNumber == false,
            name.allSatisfy({ $0.isLetter || $0.isNumber || $0 == "_" || $0 == "-" })
        else {
            throw walk.error(
                "\(name.quoted) is not a name of letters, digits, '_' and '-' that begins with no digit",
                at: member)
        }
    }

    /// An invalid logical type is ignored, as the specification demands.
    private static func scale(of json: JSON) -> Int? {
        guard json["logicalType"]?.asString == "decimal",
            let precision = json["precision"]?.asInteger, precision > 0
        else { return nil }
        let scale = json["scale"]?.asInteger ?? 0
        return (0...min(precision, AvroDecimal.digitsMax)).contains(scale) ? scale : nil
    }

    private mutating func add(_ node: Node) -> Int {
        schema.nodes.append(node)
        return schema.nodes.count - 1
    }
}
