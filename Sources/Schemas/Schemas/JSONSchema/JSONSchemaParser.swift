// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Reads JSON Schemas of drafts 4 to 2020-12, and resolves each `$ref` among the given documents.
struct JSONSchemaParser {
    private typealias Node = JSONSchema.Node

    /// A `$ref` that is not resolved yet.
    private struct Link {
        var node: Int
        var address: String
        /// The nearest enclosing subschema with an `$id`, or the document.
        var base: Int
        var place: Walk
    }

    private static let singles: Set = [
        "additionalProperties", "additionalItems", "items", "contains", "propertyNames", "not",
        "if", "then", "else", "unevaluatedItems", "unevaluatedProperties",
    ]
    private static let lists: Set = ["allOf", "anyOf", "oneOf", "prefixItems", "items"]
    private static let maps: Set = [
        "properties", "patternProperties", "definitions", "$defs", "dependentSchemas",
        "dependencies",
    ]
    private static let numbers: Set = [
        "minimum", "maximum", "multipleOf", "minLength", "maxLength", "minItems", "maxItems",
        "minProperties", "maxProperties", "minContains", "maxContains",
    ]

    private var schema = JSONSchema()
    private var walk = Walk()
    private var links: [Link] = []
    /// The subschemas by the name of their reference, their `$id`, or `#` and their anchor.
    private var named: [String: Int] = [:]
    private var document = JSONSchema.anything

    static func parse(_ text: String, _ dependencies: [Schema.Dependency]) throws(SchemaError)
        -> JSONSchema
    {
        var parser = JSONSchemaParser()
        for dependency in dependencies {
            do {
                try parser.read(dependency.text)
            } catch {
                throw error.within(dependency.name)
            }
            parser.name(parser.schema.root, dependency.name)
            parser.schema.referenced.append(.init(dependency.name, parser.schema.source))
        }
        try parser.read(text)
        return parser.schema
    }

    private mutating func read(_ text: String) throws(SchemaError) {
        try JSON.reading(Array(text.utf8)) { json throws(SchemaError) in
            document = schema.nodes.count
            schema.root = try subschema(json, base: document)
            schema.source = json
            while let link = links.popLast() {
                guard let target = try resolve(link) else {
                    throw link.place.error(
                        "\(link.address.quoted) is neither in the schema nor among its references",
                        at: "$ref")
                }
                schema.nodes[link.node].target = target
            }
        }
    }

    private mutating func subschema(_ json: JSON, base outer: Int, at step: String? = nil)
        throws(SchemaError) -> Int
    {
        try walk.enter(step)
        guard json.asObject != nil || json.asBool != nil else {
            throw walk.error("a schema is an object or a boolean, not \(json.summary)")
        }
        let index = schema.nodes.count
        var (node, base) = (Node(isNever: json.asBool == false), outer)
        schema.nodes.append(node)
        if let id = (json["$id"] ?? json["id"])?.asString {
            name(index, id)
            if !id.hasPrefix("#") { base = index }
        }
        for keyword in ["$anchor", "$dynamicAnchor"] {
            if let anchor = json[keyword]?.asString { name(index, "#\(anchor)") }
        }
        for member in json.asObject ?? [] { try add(member, to: &node, base: base) }
        if let address = json["$ref"]?.asString {
            links.append(Link(node: index, address: address, base: base, place: walk))
        }
        schema.nodes[index] = node.inLatestDraft(hasTuple: json["items"]?.asArray != nil)
        walk.leave()
        return index
    }

    private mutating func add(_ member: JSON.Member, to node: inout Node, base: Int)
        throws(SchemaError)
    {
        let (keyword, value) = (member.name, member.value)
        if Self.lists.contains(keyword), let items = value.asArray {
            try walk.enter(keyword)
            var children: [Int] = []
            for (number, item) in items.enumerated() {
                children.append(try subschema(item, base: base, at: "\(number)"))
            }
            node.lists[keyword] = children
            walk.leave()
        } else if Self.singles.contains(keyword) {
            node.lists[keyword] = [try subschema(value, base: base, at: keyword)]
        } else if Self.maps.contains(keyword), let members = value.asObject {
            try walk.enter(keyword)
            for entry in members {
                // A list of names is the short form of a schema that requires them.
                let isList = keyword == "dependencies" && entry.value.asArray != nil
                let json = isList ? .members(["required": entry.value]) : entry.value
                let child = try subschema(json, base: base, at: entry.name)
                node.maps[keyword, default: [:]][entry.name] = child
            }
            walk.leave()
        } else if let expected = Self.expectation(of: keyword, unmetBy: value) {
            throw walk.error("\"\(keyword)\" must be \(expected)", at: keyword)
        } else {
            node.values[keyword] = value
        }
    }

    private static func expectation(of keyword: String, unmetBy value: JSON) -> String? {
        switch keyword {
        case "type":
            let names = value.asStrings ?? value.asString.map { [$0] }
            return names?.allSatisfy(JSONSchema.typeNames.contains) == true
                ? nil : "one or several of \(JSONSchema.typeNames.joined(separator: ", "))"
        case "required": return value.asStrings == nil ? "an array of names" : nil
        case "enum": return value.asArray == nil ? "an array" : nil
        case "$ref", "pattern": return value.asString == nil ? "a string" : nil
        case _ where numbers.contains(keyword): return value.asDouble == nil ? "a number" : nil
        case _ where lists.contains(keyword): return "an array of schemas"
        default: return maps.contains(keyword) ? "an object of schemas" : nil
        }
    }

    // MARK: References

    /// Relative addresses are matched by their last part, since references have arbitrary names.
    private mutating func name(_ index: Int, _ address: String) {
        let plain = address.hasSuffix("#") ? String(address.dropLast()) : address
        named[plain] = index
        named[Self.lastPart(of: plain)] = index
    }

    private static func lastPart(of address: String) -> String {
        "/" + (address.split(separator: "/").last ?? "")
    }

    private mutating func resolve(_ link: Link) throws(SchemaError) -> Int? {
        let address = String(link.address.prefix { $0 != "#" })
        let fragment = Self.unescaped(link.address.drop { $0 != "#" }.dropFirst())
        let bases =
            address.isEmpty
            ? [link.base, document]
            : [named[address] ?? named[Self.lastPart(of: address)]].compactMap { $0 }
        guard !bases.isEmpty else {
            let isMetaSchema = ["http", "https"].contains {
                address.hasPrefix("\($0)://json-schema.org/")
            }
            return isMetaSchema ? JSONSchema.anything : nil
        }
        guard fragment.isEmpty || fragment.hasPrefix("/") else { return named["#\(fragment)"] }
        let steps = fragment.split(separator: "/", omittingEmptySubsequences: false).dropFirst()
            .map(Self.unescapedStep)
        for base in bases {
            if let target = try follow(steps[...], from: base) { return target }
        }
        return nil
    }

    /// Follows a JSON pointer (RFC 6901), and reads objects under unknown keywords on the way.
    private mutating func follow(_ pointer: ArraySlice<String>, from base: Int) throws(SchemaError)
        -> Int?
    {
        var (steps, index) = (pointer, base)
        while let keyword = steps.popFirst() {
            let node = schema.nodes[index]
            var next: Int?
            if let map = node.maps[keyword] {
                next = steps.popFirst().flatMap { map[$0] }
            } else if let number = steps.first.flatMap({ Int($0) }),
                let list = node.lists[keyword == "items" ? "prefixItems" : keyword],
                Self.lists.contains(keyword)
            {
                next = list.indices.contains(number) ? list[number] : nil
                steps.removeFirst()
            } else if let child = node.lists[keyword]?.first {
                next = child
            } else if let value = node.values[keyword], value.asObject != nil {
                next = try subschema(value, base: base)
                schema.nodes[index].lists[keyword] = next.map { [$0] }
            }
            guard let next else { return nil }
            index = next
        }
        return index
    }

    private static func unescaped(_ fragment: Substring) -> String {
        var (bytes, rest) = ([UInt8](), Array(fragment.utf8)[...])
        while let byte = rest.popFirst() {
            let escaped =
                byte == UInt8(ascii: "%") && rest.count >= 2
                ? UInt8(String(decoding: rest.prefix(2), as: UTF8.self), radix: 16) : nil
            bytes.append(escaped ?? byte)
            if escaped != nil { rest.removeFirst(2) }
        }
        return String(decoding: bytes, as: UTF8.self)
    }

    private static func unescapedStep(_ step: Substring) -> String {
        var (text, isEscaped) = ("", false)
        for character in step {
            if isEscaped || character != "~" {
                text.append(!isEscaped ? character : character == "1" ? "/" : "~")
            }
            isEscaped = !isEscaped && character == "~"
        }
        return text
    }
}

extension JSONSchema.Node {
    /// The node with the keywords of draft 2020-12 for tuples, bounds and constants.
    fileprivate func inLatestDraft(hasTuple: Bool) -> Self {
        var node = self
        if hasTuple {
            node.lists["prefixItems"] = lists["items"]
            node.lists["items"] = lists["additionalItems"]
        }
        for (bound, flag) in [("minimum", "exclusiveMinimum"), ("maximum", "exclusiveMaximum")] {
            guard let isExclusive = values[flag]?.asBool else { continue }
            node.values[flag] = isExclusive ? values[bound] : nil
        }
        if let constant = values["const"] { node.values["enum"] = .array([constant]) }
        return node
    }
}
