// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Expressions

/// Decides whether one JSON Schema accepts all values of another one, keyword by keyword.
///
/// As in Confluent's registry, the branches of a `oneOf` are taken to exclude each other, and a required
/// property may have a default.
struct JSONSchemaComparison {
    private typealias Node = JSONSchema.Node

    /// The nodes of both schemas, so that either can take the reader's part; and the writer's first.
    private let nodes: [Node]
    /// Whether Confluent's policy LENIENT applies.
    private let isLenient: Bool
    private var walk = Walk(depthMax: 400)
    private var assumed = Assumptions()
    /// The pairs that lay too deep in a chain of references, and count as compatible until their turn.
    private var postponed: [Assumptions.Pair] = []

    static func check(_ reader: JSONSchema, _ writer: JSONSchema, isLenient: Bool)
        throws(SchemaError)
    {
        let shift = reader.nodes.count
        var comparison = JSONSchemaComparison(
            reader.nodes + writer.nodes.map { $0.moved(by: shift) }, isLenient: isLenient)
        repeat {
            try comparison.compare(reader.root, writer.root + shift)
        } while try !comparison.comparePostponed()
    }

    private init(_ nodes: [Node], isLenient: Bool) {
        self.nodes = nodes
        self.isLenient = isLenient
    }

    /// Returns whether all are compatible; otherwise the comparison starts again, and knows a failure.
    private mutating func comparePostponed() throws(SchemaError) -> Bool {
        while let pair = postponed.popLast() {
            do {
                try compare(pair, at: "…")
            } catch {
                try walk.back(to: 0, after: error)
                assumed.withdrawAll()
                postponed = []
                return false
            }
        }
        return true
    }

    private mutating func compare(_ reader: Int, _ writer: Int, at step: String? = nil)
        throws(SchemaError)
    {
        // All references to a definition share one comparison.
        let pair = Assumptions.Pair(
            reader: nodes[reader].alias ?? reader, writer: nodes[writer].alias ?? writer)
        try walk.spend(1)
        guard try assumed.begin(pair) else { return }
        if walk.depth > 300 { postponed.append(pair) } else { try compare(pair, at: step) }
    }

    private mutating func compare(_ pair: Assumptions.Pair, at step: String?) throws(SchemaError) {
        do {
            try walk.enter(step)
            let writers = try parts(of: pair.writer)
            for part in try parts(of: pair.reader) {
                try anyOf(writers) { written, this throws(SchemaError) in
                    try this.compare(part, written)
                }
            }
            walk.leave()
        } catch {
            assumed.fail(pair, with: error)
            throw error
        }
    }

    // MARK: Combinations

    /// One of the conditions that a value has to meet together.
    private enum Part {
        /// The keywords of a node, without its combinations.
        case plain(Node)
        case choice([Int], isExclusive: Bool)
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
            choices += ["anyOf", "oneOf"].compactMap { keyword in
                node.lists[keyword].map { .choice($0, isExclusive: keyword == "oneOf") }
            }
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
        case (.choice(let own, true), .choice(let branches, false))
        where own.count > 1 && branches.count > 1:
            throw walk.error("the reader has \"oneOf\" where the writer has \"anyOf\"")
        case (_, .choice(let branches, _)):
            for (number, branch) in branches.enumerated() {
                try compare(read, branch: branch, number)
            }
        case (.choice(let branches, _), .plain(let written)):
            try walk.spend(written.weight)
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
        if case .choice(let own, _) = read, !own.isEmpty {
            try walk.spend(own.count / 16)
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
        let depth = walk.depth
        var failure: SchemaError?
        for element in elements {
            do {
                return try attempt(element, &self)
            } catch {
                try walk.back(to: depth, after: error)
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
        try compareConditions(read, written)
        try compareUnevaluated(read, written)
    }

    private mutating func compareConditions(_ read: Node, _ written: Node) throws(SchemaError) {
        for keyword in ["not", "if", "contains"]
        where read.lists[keyword] != nil && written.lists[keyword] == nil {
            throw walk.error("the reader adds \"\(keyword)\"")
        }
        if read.lists["not"] != nil { try requireNoWider("not", read, written) }
        if read.lists["if"] != nil {
            try requireNoWider("if", read, written)
            for keyword in ["if", "then", "else"] {
                try compare(read[keyword], written[keyword], at: keyword)
            }
        }
        if read.lists["contains"] != nil {
            try compare(read["contains"], written["contains"], at: "contains")
            if read.values["maxContains"] != nil { try requireNoWider("contains", read, written) }
        }
        if read.lists["propertyNames"] != nil, written.types.contains("object") {
            try compare(read["propertyNames"], written["propertyNames"], at: "propertyNames")
        }
    }

    /// Compares a subschema by which the reader refuses more, the more it matches.
    private mutating func requireNoWider(_ keyword: String, _ read: Node, _ written: Node)
        throws(SchemaError)
    {
        let depth = walk.depth
        do {
            try compare(written[keyword], read[keyword], at: keyword)
        } catch {
            try walk.back(to: depth, after: error)
            throw SchemaError(
                "the reader's \"\(keyword)\" matches values that the writer's does not",
                path: error.path)
        }
    }

    private mutating func compareUnevaluated(_ read: Node, _ written: Node) throws(SchemaError) {
        for keyword in ["unevaluatedItems", "unevaluatedProperties"]
        where read.lists[keyword] != nil {
            if keyword == "unevaluatedProperties", tolerates(read[keyword], written[keyword]) {
                continue
            }
            guard written.lists[keyword] != nil else {
                throw walk.error("the reader adds \"\(keyword)\"")
            }
            try compare(read[keyword], written[keyword], at: keyword)
            if let lost = try evaluated(by: written).subtracting(evaluated(by: read)).min() {
                throw walk.error("the reader leaves \(lost) to \"\(keyword)\"")
            }
        }
    }

    /// The properties and items that a node declares, also in its combinations.
    private mutating func evaluated(by root: Node) throws(SchemaError) -> Set<String> {
        var (pending, seen, found) = ([root], Set<Int>(), Set<String>())
        while let node = pending.popLast() {
            let names = ["properties", "patternProperties"].flatMap { node.maps[$0] ?? [:] }
            let items = (node.lists["prefixItems"] ?? []).indices.map { "item \($0)" }
            let rests = ["additionalProperties", "items", "contains"].filter {
                node.lists[$0] != nil
            }
            try walk.spend(1 + names.count + items.count)
            found.formUnion(names.map(\.key.quoted) + items + rests)
            pending += node.applied.filter { seen.insert($0).inserted }.map { nodes[$0] }
        }
        return found
    }

    private mutating func compareItems(_ read: Node, _ written: Node) throws(SchemaError) {
        let (own, other) = (read.lists["prefixItems"] ?? [], written.lists["prefixItems"] ?? [])
        for index in 0..<max(own.count, other.count) {
            try compare(
                index < own.count ? own[index] : read["items"],
                index < other.count ? other[index] : written["items"], at: "\(index)")
        }
        try compare(read["items"], written["items"], at: "*")
    }

    private mutating func compareProperties(_ read: Node, _ written: Node) throws(SchemaError) {
        let (own, other) = (read.maps["properties"] ?? [:], written.maps["properties"] ?? [:])
        // Constants first: they tell the branches of a choice apart.
        let names = Set(own.keys).union(other.keys).sorted()
        let isConstant = names.map { own[$0].map { nodes[$0].values["enum"] != nil } == true }
        try walk.spend(names.count)
        for (name, _) in zip(names, isConstant).sorted(by: { $0.1 && !$1.1 }) {
            let writers = try schemas(ofProperty: name, in: written, ifUnsure: false)
            for reader in try schemas(ofProperty: name, in: read, ifUnsure: true) {
                let isInOne = own[name] == nil || other[name] == nil
                if isInOne, writers.allSatisfy({ tolerates(reader, $0) }) { continue }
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
        if !tolerates(read[rest], written[rest]) {
            try compare(read[rest], written[rest], at: rest)
        }
        // A new pattern may match the names of the writer's patterns.
        let patterns = [read, written].map { ($0.maps["patternProperties"] ?? [:]).sorted(by: <) }
        try walk.spend(patterns[0].count * patterns[1].count)
        for (pattern, reader) in patterns[0] {
            for (other, writer) in patterns[1]
            where written.maps["patternProperties"]?[pattern] == nil
                && Self.mayOverlap(pattern, other)
            {
                try compare(reader, writer, at: pattern)
            }
        }
        for keyword in ["dependencies", "dependentSchemas"] {
            let anything = JSONSchema.anything
            try compareEntries(keyword, read, written, else: (anything, anything))
        }
    }

    /// Whether the lenient policy passes properties that the writer leaves open or the reader forbids.
    private func tolerates(_ reader: Int, _ writer: Int) -> Bool {
        let written = nodes[writer]
        let isOpen =
            written.values.isEmpty && written.lists.isEmpty && written.maps.isEmpty
            && written.target == nil
        return isLenient && (isOpen || nodes[reader].isNever)
    }

    /// Whether two patterns may match one name: unless they are anchored with different beginnings.
    private static func mayOverlap(_ one: String, _ other: String) -> Bool {
        let starts = [one, other].map { pattern in
            guard pattern.hasPrefix("^"), !pattern.contains("|") else { return Substring() }
            let start = pattern.dropFirst().prefix {
                $0.isLetter || $0.isNumber || "-_".contains($0)
            }
            // A quantifier applies to the last character.
            return "*?{".contains(pattern[start.endIndex...].first ?? " ")
                ? start.dropLast() : start
        }
        return starts[0].hasPrefix(starts[1]) || starts[1].hasPrefix(starts[0])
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
    fileprivate func moved(by shift: Int) -> Self {
        var node = self
        node.lists = lists.mapValues { $0.map { $0 + shift } }
        node.maps = maps.mapValues { $0.mapValues { $0 + shift } }
        node.target = target.map { $0 + shift }
        return node
    }
}
