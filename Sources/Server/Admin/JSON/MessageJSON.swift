// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import SwiftProtobuf

/// Writes protobuf messages as JSON for people and scripts.
///
/// It is the JSON of protobuf with names as in the proto files, integers as numbers, and fields that are
/// 0, empty or false, which protobuf's own JSON leaves out.
enum MessageJSON {
    private typealias Value = ProtobufFields.Value

    /// Returns a message as JSON.
    static func text(of message: some Message) throws -> [UInt8] {
        let bytes: [UInt8] = try message.serializedBytes()
        var text: [UInt8] = []
        text.reserveCapacity(bytes.count * 3)
        append(bytes[...], .of(type(of: message).protoMessageName), to: &text)
        return text
    }

    private static func append(
        _ bytes: ArraySlice<UInt8>, _ schema: MessageSchema, to text: inout [UInt8]
    ) {
        let values = values(in: bytes)
        text.append(UInt8(ascii: "{"))
        var isFirst = true
        for field in schema.fields {
            let own = values[field.number] ?? []
            if own.isEmpty, field.isOptional, !field.isRepeated { continue }
            if !isFirst { text.append(UInt8(ascii: ",")) }
            isFirst = false
            JSON.string(field.name).append(to: &text)
            text.append(UInt8(ascii: ":"))
            append(own, field, to: &text)
        }
        text.append(UInt8(ascii: "}"))
    }

    private static func append(
        _ values: [Value], _ field: MessageSchema.Field, to text: inout [UInt8]
    ) {
        guard field.isRepeated else {
            return append(values.last ?? defaultValue(of: field), field, to: &text)
        }
        if field.kind == .message, case let entry = MessageSchema.of(field.message),
            entry.isMapEntry
        {
            return appendMap(values, entry, to: &text)
        }
        text.append(UInt8(ascii: "["))
        for (number, value) in values.flatMap({ unpacked($0, field) }).enumerated() {
            if number > 0 { text.append(UInt8(ascii: ",")) }
            append(value, field, to: &text)
        }
        text.append(UInt8(ascii: "]"))
    }

    /// Appends the entries of a map, whose keys are texts in this API.
    private static func appendMap(
        _ entries: [Value], _ schema: MessageSchema, to text: inout [UInt8]
    ) {
        text.append(UInt8(ascii: "{"))
        for (number, entry) in entries.enumerated() {
            guard case .bytes(let bytes) = entry else { continue }
            if number > 0 { text.append(UInt8(ascii: ",")) }
            let parts = values(in: bytes)
            for (index, field) in schema.fields.enumerated() {
                if index > 0 { text.append(UInt8(ascii: ":")) }
                append(parts[field.number]?.last ?? defaultValue(of: field), field, to: &text)
            }
        }
        text.append(UInt8(ascii: "}"))
    }

    private static func defaultValue(of field: MessageSchema.Field) -> Value {
        [.string, .bytes, .message].contains(field.kind) ? .bytes([]) : .integer(0)
    }

    private static func append(
        _ value: Value, _ field: MessageSchema.Field, to text: inout [UInt8]
    ) {
        switch (field.kind, value) {
        case (.message, .bytes(let bytes)): append(bytes, .of(field.message), to: &text)
        case (.string, .bytes(let bytes)):
            JSON.string(String(decoding: bytes, as: UTF8.self)).append(to: &text)
        case (.bytes, .bytes(let bytes)):
            text += "\"\(Base64.encode(Array(bytes)))\"".utf8
        case (.bool, .integer(let number)): text += (number == 0 ? "false" : "true").utf8
        case (.double, .integer(let number)):
            let number = Double(bitPattern: number)
            text += (number.isFinite ? "\(number)" : "\"\(number < 0 ? "-" : "")Infinity\"").utf8
        case (.uint64, .integer(let number)), (.uint32, .integer(let number)):
            text += "\(number)".utf8
        case (_, .integer(let number)): text += "\(Int64(bitPattern: number))".utf8
        case (_, .bytes): preconditionFailure("\(field.name) is no text")
        }
    }

    // MARK: The encoded form

    /// The values of a repeated field: numbers may be packed into one.
    private static func unpacked(_ value: Value, _ field: MessageSchema.Field) -> [Value] {
        guard case .bytes(let bytes) = value, ![.string, .bytes, .message].contains(field.kind)
        else { return [value] }
        var packed = ProtobufFields(bytes)
        return Array(AnyIterator { packed.take(field.kind == .double ? .fixed64 : .varint) })
    }

    private static func values(in bytes: ArraySlice<UInt8>) -> [Int: [Value]] {
        ProtobufFields(bytes).reduce(into: [:]) { $0[Int($1.number), default: []].append($1.value) }
    }
}
