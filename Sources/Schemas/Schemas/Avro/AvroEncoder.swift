// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Converts the JSON of ``AvroDecoder``, or Avro's own, to Avro's binary encoding.
struct AvroEncoder {
    private typealias Node = AvroSchema.Node

    /// The serial numbers that spreadsheets give the days of the years 2000 to 2049.
    private static let spreadsheetDates: Range<Int64> = 36_526..<54_789

    private let nodes: [Node]
    private var output: [UInt8] = []
    /// Whether the value comes from the schema, where a decimal is a string of its bytes.
    private var isInDefault = false
    private var walk = Walk(depthMax: 300, steps: 20_000_000)

    private init(_ schema: AvroSchema) { nodes = schema.nodes }

    static func payload(of value: JSON, _ schema: AvroSchema) throws(SchemaError) -> [UInt8] {
        var encoder = AvroEncoder(schema)
        if schema.isPlainBytes { return try encoder.bytes(of: value, schema.nodes[schema.root]) }
        try encoder.encode(value, as: schema.root)
        return encoder.output
    }

    private mutating func encode(
        _ value: JSON, as index: Int, at step: String? = nil
    ) throws(SchemaError) {
        try walk.enter(step)
        let node = nodes[index]
        switch (node.kind, value) {
        case (.union, _): try encodeUnion(value, node)
        case (.record, .object(let members)): try encodeRecord(members, node)
        case (.array, .array(let items)):
            if !items.isEmpty { output.appendZigZag(Int64(items.count)) }
            for (number, item) in items.enumerated() {
                try encode(item, as: node.children[0], at: "\(number)")
            }
            output.append(0)
        case (.map, .object(let members)):
            if !members.isEmpty { output.appendZigZag(Int64(members.count)) }
            for member in members {
                appendSized(Array(member.name.utf8))
                try encode(member.value, as: node.children[0], at: member.name)
            }
            output.append(0)
        case (.bytes, _): appendSized(try bytes(of: value, node))
        case (.fixed, _): output += try bytes(of: value, node)
        default: guard encodeScalar(value, node) else { throw mismatch(value, node.expectation) }
        }
        // Defaults can multiply.
        guard output.count <= 4 * Schema.outputSizeMax else {
            throw walk.error("the encoded data exceeds \(4 * Schema.outputSizeMax) bytes")
        }
        walk.leave()
    }

    /// Returns whether the value has the type.
    private mutating func encodeScalar(_ value: JSON, _ node: Node) -> Bool {
        let number = value.numberText ?? ""
        switch node.kind {
        case .null: return value.isMissing
        case .boolean: return value.truth.map { output.append($0 ? 1 : 0) } != nil
        case .int, .long:
            guard let integer = Self.integer(of: value, node),
                node.kind == .long || Int32(exactly: integer) != nil
            else { return false }
            output.appendZigZag(integer)
            return true
        case .float:
            return Float(finite: number).map { output.appendLittleEndian($0.bitPattern) } != nil
        case .double:
            return Double(finite: number).map { output.appendLittleEndian($0.bitPattern) } != nil
        case .string: return value.asString.map { appendSized(Array($0.utf8)) } != nil
        case .enumeration:
            let index = value.asString.flatMap { node.symbols.firstIndex(of: $0) }
            return index.map { output.appendZigZag(Int64($0)) } != nil
        default: return false
        }
    }

    private static func integer(of value: JSON, _ node: Node) -> Int64? {
        let number =
            value.numberText.flatMap { Int64($0) } ?? value.integerText.flatMap { Int64($0) }
        guard let time = node.time, let text = value.asString else { return number }
        guard let number else { return time.count(of: text).flatMap { Int64(exactly: $0) } }
        if time.mayCountCoarserUnit(number) { return nil }
        // The cells 20260131 and 46053 are dates that do not count days from 1970.
        let isOtherDate = time.text(of: Int128(number)) == nil || spreadsheetDates.contains(number)
        return time.kind == .date && isOtherDate ? nil : number
    }

    /// Whether a branch could take a value only in another spelling, such as `1.0` for an `int`.
    private static func needsConversion(_ value: JSON, _ node: Node) -> Bool {
        switch node.kind {
        case .int, .long: value.numberText.flatMap { Int64($0) } == nil
        case .boolean: value.asString.map { Bool($0) == nil } ?? false
        default: false
        }
    }

    private mutating func encodeRecord(_ members: [JSON.Member], _ node: Node) throws(SchemaError) {
        var values = Dictionary(members.map { ($0.name, $0.value) }) { $1 }
        for field in node.fields {
            let isNullable = nodes[field.type].children.contains { nodes[$0].kind == .null }
            let absent = nodes[field.type].kind == .union && isNullable ? JSON.null : nil
            let (given, wasInDefault) = (values.removeValue(forKey: field.name), isInDefault)
            isInDefault = wasInDefault || given == nil
            defer { isInDefault = wasInDefault }
            guard let value = given ?? field.defaultValue ?? absent
            else { throw walk.error("the field is missing, and has no default", at: field.name) }
            try encode(value, as: field.type, at: field.name)
        }
        if let extra = members.first(where: { values[$0.name] != nil }) {
            throw walk.error("\(node.name.quoted) has no such field", at: extra.name)
        }
    }

    /// Takes the first branch that fits: one of the value's shape, one that the value names, or any.
    private mutating func encodeUnion(_ value: JSON, _ node: Node) throws(SchemaError) {
        try walk.spend(node.children.count)
        let (shape, branches) = (AvroSchema.Shape(of: value), node.children.map { nodes[$0] })
        let wrapper = value.asObject?.count == 1 ? value.asObject?.first : nil
        let named = branches.indices.compactMap { number in
            wrapper?.name == branches[number].name ? wrapper.map { (number, $0.value) } : nil
        }
        let plain = branches.indices.filter { branches[$0].shape == shape }.map { ($0, value) }
        let quoted = branches.indices.filter { shape == .string && branches[$0].shape != shape }
        let (depth, size) = (walk.depth, output.count)
        var failure: SchemaError?
        let candidates =
            (node.isAmbiguous ? named + plain : plain + named) + quoted.map { ($0, value) }
        let literal = candidates.filter { !Self.needsConversion($1, branches[$0]) }
        let converted = candidates.filter { Self.needsConversion($1, branches[$0]) }
        for (number, value) in literal + converted {
            do {
                output.appendZigZag(Int64(number))
                return try encode(value, as: node.children[number])
            } catch {
                try walk.back(to: depth, after: error)
                output.removeLast(output.count - size)
                if !named.isEmpty || !plain.isEmpty { failure = failure ?? error }
            }
        }
        let expected = branches.prefix(10).map(\.expectation).joined(separator: " or ")
        throw failure ?? mismatch(value, expected)
    }

    private func bytes(of value: JSON, _ node: Node) throws(SchemaError) -> [UInt8] {
        var bytes: [UInt8]
        let precision = JSON.object(node.attributes)["precision"]?.asInteger ?? 0
        if let scale = node.scale, let text = isInDefault ? value.asNumeral : value.decimalText,
            let number = AvroDecimal.bytes(of: text, precision: precision, scale: scale)
        {
            let padding = min(max(0, node.size - number.count), AvroDecimal.digitsMax)
            bytes = [UInt8](repeating: AvroDecimal.sign(of: number[...]), count: padding) + number
        } else if let text = value.asString?.unicodeScalars, text.allSatisfy({ $0.value < 256 }),
            node.scale == nil || isInDefault
        {
            bytes = text.map { UInt8($0.value) }
        } else {
            let decimal = node.scale.map {
                "a decimal of at most \(precision) digits, \($0) of them after a point"
            }
            throw mismatch(value, decimal ?? "a string of the code points 0 to 255")
        }
        guard node.kind != .fixed || bytes.count == node.size else {
            throw walk.error("expected \(node.size) bytes, not \(bytes.count)")
        }
        return bytes
    }

    private mutating func appendSized(_ bytes: [UInt8]) {
        output.appendZigZag(Int64(bytes.count))
        output += bytes
    }

    private func mismatch(_ value: JSON, _ expected: String) -> SchemaError {
        walk.error("expected \(expected), not \(value.summary)")
    }
}
