// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Sorts the wire values of a message by field, with Protobuf's rules for repetitions.
enum ProtoValues {
    typealias Value = ProtobufFields.Value

    /// The known fields that are present, ascending by number; a singular one has one value.
    ///
    /// - Parameter budget: The number of values that may still be held.
    static func fields(
        in bytes: ArraySlice<UInt8>, of name: String, _ pool: ProtoPool, _ budget: inout Int
    ) throws(SchemaError) -> [(field: ProtoField, values: [Value])] {
        guard let message = pool.messages[name] else { return [] }
        var (wire, found, chosen) = (ProtoWire(bytes), [Int: [Value]](), [Int: Int]())
        while !wire.isAtEnd {
            guard let (number, value, isGroup) = wire.takeField() else {
                throw SchemaError("the data of \(name.quoted) is malformed")
            }
            guard let index = message.byNumber[number] else { continue }
            let field = message.fields[index]
            if isGroup, case .bytes(let content) = value {
                // Java's serializer describes a group as a message.
                guard field.type.isMessage else { throw mismatch(field) }
                // A group is searched for its end, at each level anew.
                budget -= content.count / 64
            }
            if let oneof = field.oneof, let other = chosen.updateValue(index, forKey: oneof),
                other != index
            {
                found[other] = nil
            }
            try add(value, of: field, to: &found[index, default: []], &budget)
        }
        return found.map {
            (field: message.fields[$0.key], values: merged($0.value, message.fields[$0.key]))
        }
        .filter { !$0.values.isEmpty }.sorted { $0.field.number < $1.field.number }
    }

    private static func add(
        _ value: Value, of field: ProtoField, to values: inout [Value], _ budget: inout Int
    ) throws(SchemaError) {
        func append(_ value: Value?) throws(SchemaError) {
            budget -= 1
            guard budget >= 0 else { throw SchemaError("the data has too many values") }
            guard let value else { throw mismatch(field) }
            values.append(value)
        }
        switch (value, field.type.wire == .bytes) {
        case (.bytes, true), (.integer, false): try append(value)
        case (.bytes(let bytes), false) where field.label == .repeated:
            var packed = ProtobufFields(bytes)
            while !packed.isAtEnd { try append(packed.take(field.type.wire)) }
        default: try append(nil)
        }
    }

    private static func mismatch(_ field: ProtoField) -> SchemaError {
        SchemaError("\(field.name.quoted) has another wire type")
    }

    /// The last value of a singular field counts, and the parts of a message add up.
    private static func merged(_ values: [Value], _ field: ProtoField) -> [Value] {
        guard field.label != .repeated, values.count > 1 else { return values }
        guard field.type.isMessage else { return values.suffix(1) }
        var whole: [UInt8] = []
        for case .bytes(let part) in values { whole += part }
        return [.bytes(whole[...])]
    }
}
