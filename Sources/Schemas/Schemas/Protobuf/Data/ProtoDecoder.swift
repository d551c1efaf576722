// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Records

/// Converts Protobuf's wire format to JSON.
///
/// The JSON is Protobuf's own, except that fields have their declared names, integers are numbers,
/// and well-known types are ordinary messages unless times are wanted as text.
struct ProtoDecoder {
    private let pool: ProtoPool
    private let times: TimeForm
    private var output: JSONOutput
    /// The number of values that may still be read; each takes about 64 bytes meanwhile.
    private var budget: Int
    private var walk = Walk(steps: .max)

    static func json(of data: FramedData, _ schema: ProtoSchema, _ sizeMax: Int, times: TimeForm)
        throws(SchemaError)
        -> [UInt8]
    {
        var rest = data.selector.map { $0.isEmpty ? [0] : $0 } ?? data.payload
        let name = try schema.message(selectedBy: &rest)
        var decoder = ProtoDecoder(
            pool: schema.pool, times: times,
            output: JSONOutput(sizeMax: sizeMax, expecting: 4 * data.payload.count + 64),
            budget: sizeMax / 16)
        try decoder.message(name, data.selector == nil ? rest : data.payload)
        try decoder.output.check()
        return decoder.output.bytes
    }

    private mutating func message(_ name: String, _ bytes: ArraySlice<UInt8>) throws(SchemaError) {
        let present = try fields(in: bytes, of: name)
        if times == .text, let text = ProtoTime(rawValue: name)?.text(of: Self.integers(present)) {
            return output.write(string: text)
        }
        try walk.enter()
        output.write(mark: "{")
        for (field, values) in present {
            output.separate()
            output.write(string: field.name)
            output.write(mark: ":")
            if field.label != .repeated {
                try write(values.last, of: field)
            } else if let entry = pool.messages[field.target], entry.isMapEntry {
                try writeMap(values, entry, named: field.target)
            } else {
                output.write(mark: "[")
                for value in values {
                    output.separate()
                    try write(value, of: field)
                }
                output.write(mark: "]")
            }
        }
        output.write(mark: "}")
        walk.leave()
    }

    private static func integers(_ fields: [(field: ProtoField, values: [ProtoValues.Value])])
        -> [String: Int64]
    {
        var integers: [String: Int64] = [:]
        for (field, values) in fields {
            guard case .integer(let bits)? = values.last else { continue }
            integers[field.name] = Int64(field.type.word(of: bits))
        }
        return integers
    }

    private mutating func fields(in bytes: ArraySlice<UInt8>, of name: String) throws(SchemaError)
        -> [(field: ProtoField, values: [ProtoValues.Value])]
    {
        let fields = try ProtoValues.fields(in: bytes, of: name, pool, &budget)
        // A message in several parts was copied, at each level anew.
        for case .bytes(let part)? in fields.map(\.values.first) where part.startIndex == 0 {
            budget -= part.count / 16
        }
        return fields
    }

    private mutating func writeMap(
        _ entries: [ProtoValues.Value], _ entry: ProtoPool.Message, named name: String
    ) throws(SchemaError) {
        output.write(mark: "{")
        for case .bytes(let bytes) in entries {
            let parts = try fields(in: bytes, of: name)
            let (key, value) = (
                parts.first { $0.field.number == 1 }, parts.first { $0.field.number == 2 }
            )
            let isText = entry.fields[0].type == .string
            output.separate()
            if !isText { output.write(mark: "\"") }
            try write(key?.values.last, of: entry.fields[0])
            output.write(word: isText ? ":" : "\":")
            try write(value?.values.last, of: entry.fields[1])
        }
        output.write(mark: "}")
    }

    /// Writes a value, or the default of the field's type.
    private mutating func write(_ value: ProtoValues.Value?, of field: ProtoField)
        throws(SchemaError)
    {
        try output.check()
        switch (value ?? (field.type.wire == .bytes ? .bytes([]) : .integer(0)), field.type) {
        case (.bytes(let bytes), .message), (.bytes(let bytes), .group):
            try message(field.target, bytes)
        case (.bytes(let bytes), .string): try output.write(utf8: bytes)
        case (.bytes(let bytes), _): output.write(string: Base64.encode(Array(bytes)))
        case (.integer(let bits), .double): output.write(real: Double(bitPattern: bits))
        case (.integer(let bits), .float):
            output.write(real: Float(bitPattern: UInt32(truncatingIfNeeded: bits)))
        case (.integer(let bits), _):
            guard let name = pool.name(of: bits, for: field) else {
                return output.write(word: field.type.word(of: bits))
            }
            output.write(string: name)
        }
    }
}
