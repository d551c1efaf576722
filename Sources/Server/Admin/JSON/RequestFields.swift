// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Faults
internal import SwiftProtobuf

/// Makes protobuf messages of a request's path, query and body.
enum RequestFields {
    /// Parses the part of an address after `?`; a field may be there several times.
    static func parse(query: String) -> [(name: String, value: String)] {
        query.utf8.split(separator: UInt8(ascii: "&")).map { part in
            let name = part.prefix { $0 != UInt8(ascii: "=") }
            return (decode(name), decode(part.dropFirst(name.count + 1)))
        }
    }

    /// Decodes `%2F` and `+`; anything else stays.
    private static func decode(_ bytes: some Sequence<UInt8>) -> String {
        let spaced = bytes.map { $0 == UInt8(ascii: "+") ? UInt8(ascii: " ") : $0 }
        return PercentEncoding.decode(String(decoding: spaced, as: UTF8.self))
    }

    /// Makes a message of named texts, and of a JSON object with further fields.
    ///
    /// - Throws: ``Faults/ErrorCode/invalidArgument`` for unknown fields and unfitting values.
    static func message<Value: Message>(
        _ type: Value.Type, of fields: [(name: String, value: String)], body: [UInt8]
    ) throws(Fault) -> Value {
        var message = Value()
        if !body.isEmpty { message = try parse(body, "the request body") }
        guard !fields.isEmpty else { return message }
        let schema = MessageSchema.of(Value.protoMessageName)
        var members: [JSON.Member] = []
        for (name, value) in fields {
            guard let field = schema.fields.first(where: { $0.name == name }) else {
                throw Fault(
                    .invalidArgument, "unknown field '\(name)'",
                    hint: "Valid fields: \(schema.fields.map(\.name).joined(separator: ", ")).")
            }
            let json: JSON =
                field.kind == .bool && ["true", "false"].contains(value)
                ? .bool(value == "true") : .string(value)
            guard field.isRepeated else {
                members.append(.init(name, json))
                continue
            }
            if let index = members.firstIndex(where: { $0.name == name }),
                case .array(let earlier) = members[index].value
            {
                members[index].value = .array(earlier + [json])
            } else {
                members.append(.init(name, .array([json])))
            }
        }
        let named: Value = try parse(Array(JSON.object(members).text.utf8), "the URL")
        do {
            try message.merge(serializedBytes: try named.serializedBytes() as [UInt8])
        } catch {
            throw Fault(.invalidArgument, "the URL conflicts with the request body: \(error)")
        }
        return message
    }

    private static func parse<Value: Message>(
        _ json: [UInt8], _ source: String
    ) throws(Fault) -> Value {
        try Base64Check.check(json, of: .of(Value.protoMessageName), in: source)
        do {
            return try Value(jsonUTF8Bytes: json)
        } catch {
            throw Fault(
                .invalidArgument, "\(source) is not a valid \(Value.protoMessageName): \(error)")
        }
    }
}
