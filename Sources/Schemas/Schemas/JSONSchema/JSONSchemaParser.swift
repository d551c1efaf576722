// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Reads JSON Schemas of drafts 4 to 2020-12, and resolves each `$ref` among the given documents.
struct JSONSchemaParser {
    private typealias Node = JSONSchema.Node

    /// A `$ref` that is not resolved yet.
    private struct Link {
        var node: Int
        var address: String
        var base: Base
        var location: Walk
    }

    /// The nearest enclosing subschema with an `$id`, or the document.
    private typealias Base = (node: Int, address: String)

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

    /// The keywords of any size that a comparison reads.
    private static let compared: Set = [
        "type", "enum", "const", "required", "dependentRequired", "pattern",
    ]

    private var schema = JSONSchema()
    private var walk = Walk(steps: 2_000_000)
    private var links: [Link] = []
    private var addresses = SchemaAddresses()
    /// The subschemas by their base and anchor, or by the place that a pointer has led to.
    private var anchors: [String: Int] = [:]
    private var document = JSONSchema.anything

    static func parse(_ text: String, _ dependencies: [Schema.Dependency]) throws(SchemaError)
        -> JSONSchema
    {
        var parser = JSONSchemaParser()
        for dependency in dependencies {
            do {
                try parser.read(dependency.text, at: dependency.name)
            } catch {
                throw error.within(dependency.name)
            }
            parser.addresses.add(dependency.name, for: parser.schema.root)
            parser.schema.referenced.append(.init(dependency.name, parser.schema.source))
        }
        try parser.read(text, at: "")
        return parser.schema
    }

    private mutating func read(_ text: String, at address: String) throws(SchemaError) {
        try JSON.reading(Array(text.utf8)) { json throws(SchemaError) in
            document = schema.nodes.count
            schema.root = try subschema(json, base: (document, address))
            schema.source = json
            while let link = links.popLast() {
                guard let target = try resolve(link) else {
                    throw link.location.error(
                        "\(link.address.quoted) is neither in the schema nor among its references",
                        at: "$ref")
                }
                schema.nodes[link.node].target = target
            }
        }
    }

    private mutating func subschema(_ json: JSON, base outer: Base, at step: String? = nil)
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
            let address = SchemaAddresses.resolve(
                String(id.prefix { $0 != "#" }), from: base.address)
            if id.hasPrefix("#") {
                anchors["\(base.node)\(id)"] = index
            } else {
                base = (index, address)
            }
            if base.node == index { addresses.add(address, for: index) }
        }
        for keyword in ["$anchor", "$dynamicAnchor"] {
            if let anchor = json[keyword]?.asString { anchors["\(base.node)#\(anchor)"] = index }
        }
        for member in json.asObject ?? [] { try add(member, to: &node, base: base) }
        let address = (json["$ref"] ?? json["$dynamicRef"] ?? json["$recursiveRef"])?.asString
        if let address {
            links.append(Link(node: index, address: address, base: base, location: walk))
        }
        schema.nodes[index] = node.inLatestDraft(
            hasTuple: json["items"]?.asArray != nil, hasReference: address != nil)
        walk.leave()
        return index
    }

    private mutating func add(_ member: JSON.Member, to node: inout Node, base: Base)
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
            if Self.compared.contains(keyword) { node.weight += value.text.utf8.count / 8 }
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

    private mutating func resolve(_ link: Link) throws(SchemaError) -> Int? {
        let address = String(link.address.prefix { $0 != "#" })
        let fragment = PercentEncoding.decode(link.address.drop { $0 != "#" }.dropFirst())
        let bases =
            address.isEmpty
            ? [link.base.node, document]
            : [addresses.node(at: address, from: link.base.address)].compactMap { $0 }
        guard !bases.isEmpty else {
            let isMetaSchema = ["http", "https"].contains {
                address.hasPrefix("\($0)://json-schema.org/")
            }
            return isMetaSchema ? JSONSchema.anything : nil
        }
        guard fragment.isEmpty || fragment.hasPrefix("/") else {
            return bases.compactMap { anchors["\($0)#\(fragment)"] }.first
        }
        let steps = fragment.split(separator: "/", omittingEmptySubsequences: false).dropFirst()
            .map(Self.unescapedStep)
        for base in bases {
            if let target = try follow(steps[...], from: (base, link.base.address)) {
                return target
            }
        }
        return nil
    }

    /// Follows a JSON pointer (RFC 6901).
    private mutating func follow(_ pointer: ArraySlice<String>, from base: Base) throws(SchemaError)
        -> Int?
    {
        var (steps, index) = (pointer, base.node)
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
            } else if let value = node.values[keyword] {
                return try subschema(at: steps, in: value, named: "\(index)/\(keyword)", base: base)
            }
            guard let next else { return nil }
            index = next
        }
        return index
    }

    /// Reads a subschema under an unknown keyword, such as OpenAPI's `components`, once.
    private mutating func subschema(
        at steps: ArraySlice<String>, in root: JSON, named name: String, base: Base
    )
        throws(SchemaError) -> Int?
    {
        let key = ([name] + steps).joined(separator: "/")
        if let known = anchors[key] { return known }
        var value = root
        for step in steps {
            try walk.spend((value.asObject?.count ?? 0) / 16)
            let item = Int(step).flatMap { $0 < 0 ? nil : value.asArray?.dropFirst($0).first }
            guard let next = value[step] ?? item else { return nil }
            value = next
        }
        guard value.asObject != nil || value.asBool != nil else { return nil }
        try walk.spend(value.text.utf8.count / 2)
        let index = try subschema(value, base: base)
        anchors[key] = index
        return index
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
    fileprivate func inLatestDraft(hasTuple: Bool, hasReference: Bool) -> Self {
        var node = self
        if hasTuple {
            node.lists["prefixItems"] = lists["items"]
            node.lists["items"] = lists["additionalItems"]
        }
        // Without combinations, these are the keywords that can be compared exactly.
        for (loose, exact) in [
            ("unevaluatedProperties", "additionalProperties"), ("unevaluatedItems", "items"),
        ]
        where applied.isEmpty && !hasReference && lists["contains"] == nil {
            let rest = node.lists.removeValue(forKey: loose)
            node.lists[exact] = node.lists[exact] ?? rest
        }
        for (bound, flag) in [("minimum", "exclusiveMinimum"), ("maximum", "exclusiveMaximum")] {
            guard let isExclusive = values[flag]?.asBool else { continue }
            node.values[flag] = isExclusive ? values[bound] : nil
        }
        if let constant = values["const"] { node.values["enum"] = .array([constant]) }
        return node
    }
}
