// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Expressions

/// Decides whether one JSON Schema accepts all values of another one, keyword by keyword.
///
/// As in Confluent's registry, `oneOf` counts as `anyOf`, and a required property may have a default.
struct JSONSchemaComparison {
    private typealias Node = JSONSchema.Node

    /// The constraints with subschemas that are not analyzed, and so have to stay as they are.
    private static let opaque = [
        "not", "if", "then", "else", "contains", "propertyNames", "unevaluatedItems",
        "unevaluatedProperties",
    ]

    /// The nodes of both schemas, so that either can take the reader's part; and the writer's first.
    private let nodes: [Node]
    private var walk = Walk(depthMax: 400)
    private var assumed = Assumptions()

    static func check(_ reader: JSONSchema, _ writer: JSONSchema) throws(SchemaError) {
        let shift = reader.nodes.count
        var comparison = JSONSchemaComparison(
            reader.nodes + writer.nodes.map { $0.moved(by: shift) })
        try comparison.compare(reader.root, writer.root + shift)
    }

    private init(_ nodes: [Node]) { self.nodes = nodes }

    private mutating func compare(_ reader: Int, _ writer: Int, at step: String? = nil)
        throws(SchemaError)
    {
        guard assumed.add(reader, writer) else { return try walk.spend(1) }
        try walk.enter(step)
        let writers = try parts(of: writer)
        for part in try parts(of: reader) {
            try anyOf(writers) { written, this throws(SchemaError) in
                try this.compare(part, written)
            }
        }
        walk.leave()
    }

    // MARK: Combinations

    /// One of the conditions that a value has to meet together.
    private enum Part {
        /// The keywords of a node, without its combinations.
        case plain(Node)
        case choice([Int])
    }

    /// Flattens `$ref` and `allOf`; parts with a type come first, since they give the best reasons.
    private mutating func parts(of index: Int) throws(SchemaError) -> [Part] {
        var (pending, seen) = ([index], Set<Int>())
        var (typed, choices, others) = ([Part](), [Part](), [Part]())
        while let next = pending.popLast() {
            try walk.spend(1)
            guard seen.insert(next).inserted else { continue }
            let node = nodes[next]
            pending += (node.lists["allOf"] ?? []) + [node.target].compactMap { $0 }
            choices += ["anyOf", "oneOf"].compactMap { node.lists[$0].map(Part.choice) }
            if node.values["type"] == nil {
                others.append(.plain(node))
            } else {
                typed.append(.plain(node))
            }
        }
        return typed + choices + others
    }

    private mutating func compare(_ read: Part, _ written: Part) throws(SchemaError) {
        try walk.enter()
        switch (read, written) {
        case (.plain(let read), .plain(let written)): try compare(read, written)
        case (_, .choice(let branches)):
            for (number, branch) in branches.enumerated() {
                try compare(read, branch: branch, number)
            }
        case (.choice(let branches), .plain(let written)):
            for type in written.types {
                var single = written
                single.values["type"] = .string(type)
                try anyOf(branches) { branch, this throws(SchemaError) in
                    for part in try this.parts(of: branch) {
                        try this.compare(part, .plain(single))
                    }
                }
            }
        }
        walk.leave()
    }

    /// Compares a branch of the writer's choice, first with the reader's branch of that number.
    private mutating func compare(_ read: Part, branch: Int, _ number: Int) throws(SchemaError) {
        var candidates: [Int?] = [nil]
        if case .choice(let own) = read, !own.isEmpty {
            candidates = own.indices.map { own[($0 + number) % own.count] } + candidates
        }
        try anyOf(candidates) { candidate, this throws(SchemaError) in
            if let candidate { return try this.compare(candidate, branch) }
            try this.anyOf(try this.parts(of: branch)) { part, this throws(SchemaError) in
                try this.compare(read, part)
            }
        }
    }

    /// Returns after the first attempt that succeeds; throws the failure with the longest path.
    private mutating func anyOf<Element>(
        _ elements: [Element], _ attempt: (Element, inout Self) throws(SchemaError) -> Void
    ) throws(SchemaError) {
        let (depth, mark) = (walk.depth, assumed.count)
        var failure: SchemaError?
        for element in elements {
            do {
                return try attempt(element, &self)
            } catch {
                try walk.back(to: depth, after: error)
                assumed.withdraw(after: mark)
                if error.path.count > failure?.path.count ?? -1 { failure = error }
            }
        }
        throw failure ?? walk.error("the reader accepts no value")
    }

    // MARK: Keywords

    private mutating func compare(_ read: Node, _ written: Node) throws(SchemaError) {
        guard !written.isNever else { return }
        guard !read.isNever else {
            throw walk.error("the writer allows a value here, and the reader does not")
        }
        try walk.spend(read.weight + written.weight)
        if let reason = JSONSchemaBounds(read: read, written: written).conflict {
            throw walk.error(reason)
        }
        if written.types.contains("array") { try compareItems(read, written) }
        if written.types.contains("object") { try compareProperties(read, written) }
        for keyword in Self.opaque where read.lists[keyword] != nil {
            guard written.lists[keyword] != nil else {
                throw walk.error("the reader adds \"\(keyword)\"")
            }
            try compare(read[keyword], written[keyword], at: keyword)
            try compare(written[keyword], read[keyword], at: keyword)
        }
    }

    private mutating func compareItems(_ read: Node, _ written: Node) throws(SchemaError) {
        let (own, other) = (read.lists["prefixItems"] ?? [], written.lists["prefixItems"] ?? [])
        for place in 0..<max(own.count, other.count) {
            try compare(
                place < own.count ? own[place] : read["items"],
                place < other.count ? other[place] : written["items"], at: "\(place)")
        }
        try compare(read["items"], written["items"], at: "*")
    }

    private mutating func compareProperties(_ read: Node, _ written: Node) throws(SchemaError) {
        let (own, other) = (read.maps["properties"] ?? [:], written.maps["properties"] ?? [:])
        for name in Set(own.keys).union(other.keys).sorted() {
            let writers = try schemas(ofProperty: name, in: written, ifUnsure: false)
            for reader in try schemas(ofProperty: name, in: read, ifUnsure: true) {
                if other[name] == nil, writers == [JSONSchema.anything] {
                    try requireAnything(of: reader, at: name)
                    continue
                }
                try anyOf(writers) { writer, this throws(SchemaError) in
                    try this.compare(reader, writer, at: name)
                }
            }
        }
        let guaranteed = Set(written.values["required"]?.asStrings ?? [])
        for name in read.values["required"]?.asStrings ?? [] where !guaranteed.contains(name) {
            guard own[name].flatMap({ nodes[$0].values["default"] }) == nil else { continue }
            throw walk.error("the reader requires this property, and has no default", at: name)
        }
        let rest = "additionalProperties"
        try compareEntries("patternProperties", read, written, else: (read[rest], written[rest]))
        try compare(read[rest], written[rest], at: rest)
        for keyword in ["dependencies", "dependentSchemas"] {
            let anything = JSONSchema.anything
            try compareEntries(keyword, read, written, else: (anything, anything))
        }
    }

    /// Explains the most common refusal, which surprises people.
    private mutating func requireAnything(of reader: Int, at name: String) throws(SchemaError) {
        let depth = walk.depth
        do {
            try compare(reader, JSONSchema.anything, at: name)
        } catch {
            try walk.back(to: depth, after: error)
            throw walk.error(
                "the reader restricts this property, and the writer's open object allows any value; "
                    + "objects with \"additionalProperties\": false can gain properties", at: name)
        }
    }

    private mutating func compareEntries(
        _ keyword: String, _ read: Node, _ written: Node, else missing: (read: Int, written: Int)
    ) throws(SchemaError) {
        let (own, other) = (read.maps[keyword] ?? [:], written.maps[keyword] ?? [:])
        for name in Set(own.keys).union(other.keys).sorted() {
            try compare(own[name] ?? missing.read, other[name] ?? missing.written, at: name)
        }
    }

    /// The subschemas that apply to a property.
    ///
    /// - Parameter ifUnsure: Whether a pattern beyond the syntax of RE2 matches an undeclared name.
    private mutating func schemas(ofProperty name: String, in node: Node, ifUnsure: Bool)
        throws(SchemaError) -> [Int]
    {
        var found = [node.maps["properties"]?[name]].compactMap { $0 }
        let isDeclared = !found.isEmpty
        for (pattern, child) in (node.maps["patternProperties"] ?? [:]).sorted(by: <) {
            var work = Expression.workMax
            let matches = try? Expression(pattern, work: &work).occurs(in: name, work: &work)
            try walk.spend(1 + (Expression.workMax - work) / 16)
            if matches ?? (ifUnsure && !isDeclared) { found.append(child) }
        }
        return found.isEmpty ? [node["additionalProperties"]] : found
    }
}

extension JSONSchema.Node {
    /// The steps that comparing the node takes, apart from its subschemas.
    fileprivate var weight: Int {
        (values["enum"]?.text.utf8.count ?? 0) / 16 + (values["required"]?.asArray?.count ?? 0)
    }

    fileprivate func moved(by shift: Int) -> Self {
        var node = self
        node.lists = lists.mapValues { $0.map { $0 + shift } }
        node.maps = maps.mapValues { $0.mapValues { $0 + shift } }
        node.target = target.map { $0 + shift }
        return node
    }
}
