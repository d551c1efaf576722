// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// The rules of Avro's Java library for names and defaults, which new versions have to meet.
///
/// ``AvroParser`` does not apply them, since stored and imported schemas break them.
struct AvroChecks {
    private typealias Node = AvroSchema.Node

    private let nodes: [Node]
    private var walk = Walk(depthMax: 300)

    init(_ schema: AvroSchema) { nodes = schema.nodes }

    /// Checks the schema's own types, and not those of its references.
    static func check(_ schema: AvroSchema) throws(SchemaError) {
        var checks = AvroChecks(schema)
        for node in schema.nodes[schema.firstOwn...] where node.kind.isNamed {
            try checks.check(node)
        }
    }

    /// Whether a field has a default that a reader can use.
    mutating func hasDefault(_ field: AvroSchema.Field) throws(SchemaError) -> Bool {
        guard let value = field.defaultValue else { return false }
        // Java takes a quoted number for these fields.
        if [.float, .double].contains(nodes[field.type].kind), let text = value.asString {
            return Double(text) != nil
        }
        return try fits(value, field.type)
    }

    private mutating func check(_ node: Node) throws(SchemaError) {
        let names = [node.name.qualifierAndName.name] + node.symbols + node.fields.map(\.name)
        if let name = names.first(where: { $0.contains("-") }) {
            throw SchemaError(
                "the name \(name.quoted) has a '-', which Java cannot load", path: [node.name])
        }
        if node.kind == .enumeration,
            let symbol = JSON.object(node.attributes)["default"]?.asString,
            !node.symbols.contains(symbol)
        {
            throw SchemaError("the default \(symbol.quoted) is not a symbol", path: [node.name])
        }
        for field in node.fields {
            let path = [node.name, field.name]
            if let value = field.defaultValue, try !hasDefault(field) {
                let type = nodes[field.type].name
                throw SchemaError(
                    "the default, \(value.summary), is not a value of \(type.quoted)", path: path)
            }
            if let order = JSON.object(field.attributes)["order"],
                !["ascending", "descending", "ignore"].contains(order.asString?.lowercased())
            {
                throw SchemaError("the order is ascending, descending or ignore", path: path)
            }
        }
    }

    /// The default of a union may have the type of any branch, as in Avro 1.12.
    private mutating func fits(_ value: JSON, _ index: Int) throws(SchemaError) -> Bool {
        try walk.enter()
        defer { walk.leave() }
        let node = nodes[index]
        switch (node.kind, value) {
        case (.null, .null), (.boolean, .bool), (.string, .string), (.bytes, .string),
            (.fixed, .string),
            (.float, .numeral), (.double, .numeral):
            return true
        case (.float, .string(let text)), (.double, .string(let text)):
            return LenientJSON.numberWords.contains(text)
        case (.int, .numeral(let text)): return Int32(text) != nil
        case (.long, .numeral(let text)): return Int64(text) != nil
        case (.enumeration, .string(let symbol)):
            try walk.spend(node.symbols.count / 64)
            return node.symbols.contains(symbol)
        case (.array, .array(let items)): return try allFit(items, node.children[0])
        case (.map, .object(let members)): return try allFit(members.map(\.value), node.children[0])
        case (.record, .object(let members)): return try fit(members, node.fields)
        case (.union, _):
            for branch in node.children where try fits(value, branch) { return true }
            return false
        default: return false
        }
    }

    private mutating func allFit(_ values: [JSON], _ index: Int) throws(SchemaError) -> Bool {
        for value in values where try !fits(value, index) { return false }
        return true
    }

    private mutating func fit(_ members: [JSON.Member], _ fields: [AvroSchema.Field])
        throws(SchemaError) -> Bool
    {
        try walk.spend(members.count + fields.count)
        let values = Dictionary(members.map { ($0.name, $0.value) }) { $1 }
        for field in fields {
            let isValid =
                if let value = values[field.name] { try fits(value, field.type) } else {
                    try hasDefault(field)
                }
            guard isValid else { return false }
        }
        return true
    }
}
