// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Compares the keywords of two JSON Schemas that have no subschemas.
struct JSONSchemaBounds {
    let read: JSONSchema.Node
    let written: JSONSchema.Node

    /// The keywords that limit a size, by the type that they apply to.
    private static let sizes = [
        ("string", "Length"), ("array", "Items"), ("object", "Properties"),
    ]

    /// The reason why the reader refuses a value of the writer; `nil` if there is none.
    var conflict: String? {
        let (accepted, types) = (read.types, written.types)
        let lost = types.first {
            !accepted.contains($0) && !($0 == "integer" && accepted.contains("number"))
        }
        if let lost { return "the reader does not accept the type \(lost)" }
        if let reason = enumConflict { return reason }
        var narrower: [String] = []
        for (type, size) in Self.sizes where types.contains(type) {
            if number("min\(size)", of: read) ?? 0 > number("min\(size)", of: written) ?? 0 {
                narrower.append("min\(size)")
            }
            if number("max\(size)", of: read) ?? .infinity
                < number("max\(size)", of: written) ?? .infinity
            {
                narrower.append("max\(size)")
            }
        }
        if types.contains("number") || types.contains("integer") { narrower += narrowerNumbers }
        let fixed = [
            ("string", "pattern"), ("array", "uniqueItems"),
            ("array", "maxContains"), ("object", "dependentRequired"),
        ]
        narrower += fixed.filter { types.contains($0.0) }.map(\.1).filter(isChanged)
        if read.lists["contains"] != nil,
            number("minContains", of: read) ?? 1 > number("minContains", of: written) ?? 1
        {
            narrower.append("minContains")
        }
        return narrower.first.map { "the reader's \"\($0)\" is new or more restrictive" }
    }

    private var enumConflict: String? {
        guard let accepted = read.values["enum"]?.asArray else { return nil }
        guard let values = written.values["enum"]?.asArray else {
            return "the reader's \"enum\" or \"const\" is new"
        }
        let known = Set(accepted.map(Self.key))
        return values.first { !known.contains(Self.key(of: $0)) }
            .map { "the reader does not accept the value \($0.summary)" }
    }

    private var narrowerNumbers: [String] {
        var narrower: [String] = []
        for (name, sign) in [("Minimum", 1.0), ("Maximum", -1.0)] {
            // Integers of 64 bits can differ and be the same double.
            func bound(of node: JSONSchema.Node) -> (Double, Int128, Int) {
                let bounds = [name.lowercased(), "exclusive\(name)"].enumerated().compactMap {
                    rank, keyword in
                    number(keyword, of: node).map { value in
                        let exact =
                            node.values[keyword]?.asNumeral.flatMap { Int128($0) } ?? Int128(
                                exactly: value) ?? 0
                        return (sign * value, sign > 0 ? exact : 0 &- exact, rank)
                    }
                }
                return bounds.max(by: <) ?? (-.infinity, 0, 0)
            }
            if bound(of: read) > bound(of: written) { narrower.append(name.lowercased()) }
        }
        if isChanged("multipleOf"), let step = number("multipleOf", of: read) {
            let whole = written.types.contains("number") ? Double.nan : 1
            let ratio = (number("multipleOf", of: written) ?? whole) / step
            if !(ratio >= 1 && abs(ratio - ratio.rounded()) < 1e-9) {
                narrower.append("multipleOf")
            }
        }
        return narrower
    }

    private func isChanged(_ keyword: String) -> Bool {
        guard let value = read.values[keyword], value != .bool(false) else { return false }
        return Self.key(of: value) != written.values[keyword].map(Self.key)
    }

    private static func key(of value: JSON) -> String { value.canonicalText(keepsIntegers: false) }

    private func number(_ keyword: String, of node: JSONSchema.Node) -> Double? {
        node.values[keyword]?.asDouble
    }
}

extension JSONSchema.Node {
    /// The types that valid values can have.
    var types: [String] {
        if let type = values["type"] { return type.asStrings ?? type.asString.map { [$0] } ?? [] }
        guard let allowed = values["enum"]?.asArray else { return JSONSchema.typeNames }
        let names = allowed.map { value in
            value.asDouble.map { $0 == $0.rounded() } == true
                ? "integer" : "\(AvroSchema.Shape(of: value))"
        }
        return Set(names).sorted()
    }
}
