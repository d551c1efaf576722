// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Converts the JSON of ``ProtoDecoder`` to Protobuf's wire format; also takes JSON names of fields.
struct ProtoEncoder {
    private let pool: ProtoPool
    private var walk = Walk(steps: .max)

    static func payload(of value: JSON, _ message: String, _ pool: ProtoPool) throws(SchemaError)
        -> [UInt8]
    {
        var encoder = ProtoEncoder(pool: pool)
        return try encoder.bytes(of: value, named: message)
    }

    private mutating func bytes(of value: JSON, named name: String) throws(SchemaError) -> [UInt8] {
        let time = ProtoTime(rawValue: name)
        let given = value.asObject ?? value.asString.flatMap { time?.fields(of: $0) }
        guard let members = given, let message = pool.messages[name] else {
            throw mismatch(value, time?.type.expectation ?? "an object for \(name.quoted)")
        }
        var (values, oneofs) = ([Int: JSON.Member](), Set<Int>())
        for member in members {
            guard let index = message.byName[member.name] else {
                throw walk.error("\(name.quoted) has no such field", at: member.name)
            }
            guard !isAbsent(member.value, message.fields[index]) else { continue }
            guard values.updateValue(member, forKey: index) == nil,
                message.fields[index].oneof.map({ oneofs.insert($0).inserted }) ?? true
            else { throw walk.error("the field or its oneof is set twice", at: member.name) }
        }
        var bytes: [UInt8] = []
        for (index, field) in message.fields.enumerated().sorted(by: {
            $0.element.number < $1.element.number
        }) {
            guard let member = values[index] else {
                guard field.label == .required else { continue }
                throw walk.error("the required field is missing", at: field.name)
            }
            try walk.enter(member.name)
            if field.label == .repeated {
                try appendRepeated(member.value, field, to: &bytes)
            } else {
                try append(member.value, field, to: &bytes)
            }
            walk.leave()
        }
        return bytes
    }

    /// Whether a value leaves its field unset: null, or a cell for null that the field cannot hold.
    private func isAbsent(_ value: JSON, _ field: ProtoField) -> Bool {
        guard value.isMissing else { return false }
        guard let text = value.asString else { return true }
        return field.type != .string && field.type != .bytes
            && pool.bits(of: text, for: field) == nil
    }

    private mutating func appendRepeated(
        _ value: JSON, _ field: ProtoField, to bytes: inout [UInt8]
    ) throws(SchemaError) {
        if let entry = pool.messages[field.target], entry.isMapEntry {
            guard let members = value.asObject else { throw mismatch(value, "an object") }
            for member in members {
                var own: [UInt8] = []
                try walk.enter(member.name)
                try append(.string(member.name), entry.fields[0], to: &own)
                try append(member.value, entry.fields[1], to: &own)
                bytes.append(field: field.number, bytes: own)
                walk.leave()
            }
            return
        }
        guard let items = value.asArray else { throw mismatch(value, "an array") }
        var packed: [UInt8] = []
        for (number, item) in items.enumerated() {
            try walk.enter("\(number)")
            if field.isPacked {
                packed.append(bits: try bits(of: item, field), as: field.type.wire)
            } else {
                try append(item, field, to: &bytes)
            }
            walk.leave()
        }
        if !packed.isEmpty { bytes.append(field: field.number, bytes: packed) }
    }

    private mutating func append(_ value: JSON, _ field: ProtoField, to bytes: inout [UInt8])
        throws(SchemaError)
    {
        switch field.type {
        case .message, .group:
            bytes.append(message: try self.bytes(of: value, named: field.target), of: field)
        case .string:
            guard let text = value.asString else { throw mismatch(value, "a string") }
            bytes.append(field: field.number, bytes: text.utf8)
        case .bytes:
            guard let data = value.asString.flatMap(Base64.decode) else {
                throw mismatch(value, "base64")
            }
            bytes.append(field: field.number, bytes: data)
        default:
            bytes.append(field: field.number, bits: try bits(of: value, field), as: field.type.wire)
        }
    }

    private func bits(of value: JSON, _ field: ProtoField) throws(SchemaError) -> UInt64 {
        func parse(_ word: String?) -> UInt64? { word.flatMap { pool.bits(of: $0, for: field) } }
        let bits =
            field.type == .bool
            ? parse(value.truth.map { "\($0)" })
            : parse(value.numberText) ?? parse(value.integerText)
        guard let bits else {
            throw mismatch(
                value, field.type.isNamed ? "a value of \(field.target.quoted)" : "\(field.type)")
        }
        return bits
    }

    private func mismatch(_ value: JSON, _ expected: String) -> SchemaError {
        walk.error("expected \(expected), not \(value.summary)")
    }
}
