// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Writes Avro schemas as compact JSON.
///
/// Members have the order of the Java library, so that GUIDs equal those of Confluent's registry.
struct AvroPrinter {
    private enum Form {
        case stored
        /// Like `stored`, with the definitions of referenced types.
        case resolved
        /// With full names and sorted attributes.
        case normal
        /// Like `normal`, with each named type apart from its uses.
        case flat
    }

    private let schema: AvroSchema
    private let form: Form
    private let names: Set<String>
    private var seen: Set<Int> = []
    /// The named types in the order of their first use.
    private var used: [Int] = []
    private var depth = 0

    /// Whether names are short, and attributes keep their order.
    private var isAsWritten: Bool { form == .stored || form == .resolved }

    private init(_ schema: AvroSchema, _ form: Form) {
        self.schema = schema
        self.form = form
        names = Set(schema.nodes.map(\.name))
    }

    static func text(of schema: AvroSchema, isNormal: Bool) -> String {
        var printer = AvroPrinter(schema, isNormal ? .normal : .stored)
        return printer.use(schema.root, in: "").respellingExponents(plus: "").text
    }

    static func resolved(_ schema: AvroSchema) -> String {
        var printer = AvroPrinter(schema, .resolved)
        return printer.use(schema.root, in: "").text
    }

    /// A text that does not depend on where the named types are defined.
    static func identity(of schema: AvroSchema) -> String {
        var printer = AvroPrinter(schema, .flat)
        var lines = [printer.use(schema.root, in: "")]
        while lines.count <= printer.used.count {
            lines.append(printer.definition(printer.used[lines.count - 1], in: ""))
        }
        return JSON.array(lines).canonicalText(keepsIntegers: true)
    }

    private mutating func use(_ index: Int, in namespace: String) -> JSON {
        let node = schema.nodes[index]
        guard node.kind.isNamed else { return definition(index, in: namespace) }
        if seen.insert(index).inserted {
            used.append(index)
            // A chain of references could be nested without end.
            let isInlined = form == .resolved && depth < 200
            if form != .flat, index >= schema.firstOwn || isInlined {
                return definition(index, in: namespace)
            }
        }
        let (own, name) = node.name.qualifierAndName
        let isShort = isAsWritten && own == namespace && AvroSchema.Kind(rawValue: name) == nil
        // A name without a namespace would mean the one in the enclosing namespace.
        let isHidden =
            own.isEmpty && !namespace.isEmpty && form != .flat
            && names.contains(namespace.qualifying(name))
        return .string(isShort ? name : isHidden ? ".\(name)" : node.name)
    }

    private mutating func definition(_ index: Int, in outer: String) -> JSON {
        let node = schema.nodes[index]
        depth += 1
        defer { depth -= 1 }
        var members = [JSON.Member("type", .string(node.kind.rawValue))]
        switch node.kind {
        case .union: return .array(node.children.map { use($0, in: outer) })
        case .array, .map:
            let name = node.kind == .array ? "items" : "values"
            members.append(.init(name, use(node.children[0], in: outer)))
        case .record, .enumeration, .fixed: return .object(members + declaration(node, in: outer))
        default: if node.attributes.isEmpty { return members[0].value }
        }
        return .object(members + ordered(node.attributes))
    }

    private mutating func declaration(_ node: AvroSchema.Node, in outer: String) -> [JSON.Member] {
        let (namespace, name) = node.name.qualifierAndName
        var members = [JSON.Member("name", .string(isAsWritten ? name : node.name))]
        if namespace != outer, isAsWritten || namespace.isEmpty {
            members.append(.init("namespace", .string(namespace)))
        }
        members += node.attributes.filter { $0.name == "doc" }
        switch node.kind {
        case .fixed: members.append(.init("size", .number(node.size)))
        case .enumeration: members.append(.init("symbols", .texts(node.symbols)))
        default:
            members.append(.init("fields", .array(node.fields.map { field($0, in: namespace) })))
        }
        members += ordered(node.attributes.filter { $0.name != "doc" }, first: ["default"])
        guard !node.aliases.isEmpty else { return members }
        let aliases = (isAsWritten ? node.aliases : node.aliases.sorted()).map { alias in
            let (own, name) = alias.qualifierAndName
            return JSON.string(isAsWritten && own == namespace && !own.isEmpty ? name : alias)
        }
        return members + [.init("aliases", .array(aliases))]
    }

    private mutating func field(_ field: AvroSchema.Field, in namespace: String) -> JSON {
        var attributes = field.attributes.filter {
            $0 != .init("order", .string("ascending")) && $0 != .init("aliases", .array([]))
        }
        // Libraries print the default 0 of such a field as 0.0.
        if form == .flat, [.float, .double].contains(schema.nodes[field.type].kind),
            let index = attributes.firstIndex(where: { $0.name == "default" }),
            let number = Double(attributes[index].value.text)
        {
            attributes[index].value = .numeral("\(number)")
        }
        return .object(
            [.init("name", .string(field.name)), .init("type", use(field.type, in: namespace))]
                + ordered(attributes, first: ["doc", "default", "order", "aliases"]))
    }

    private func ordered(_ attributes: [JSON.Member], first: [String] = []) -> [JSON.Member] {
        let all =
            isAsWritten ? attributes : JSON.object(attributes).sortingMembers.asObject ?? []
        return first.flatMap { name in all.filter { $0.name == name } }
            + all.filter { !first.contains($0.name) }
    }
}
