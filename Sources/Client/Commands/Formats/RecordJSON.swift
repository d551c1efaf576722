// SPDX-License-Identifier: Apache-2.0

package import Bytes
internal import CordwoodClient
internal import Records

/// A record as a JSON object.
package enum RecordJSON {
    /// Appends a record as a JSON object.
    ///
    /// Keys and values that are not UTF-8 are written as base64, under another name. Those that name
    /// a schema get further members.
    static func append(
        _ record: Record, from location: RecordLocation, decoder: RecordDecoder? = nil,
        to bytes: inout [UInt8]
    ) {
        let members: [JSON.Member] = [
            .init("topic", .string(location.topic)),
            .init("partition", .number(location.partition)),
            .init("offset", .number(record.offset.rawValue)),
            .init("timestamp", record.timeText.map(JSON.string) ?? .null),
            .init("timestamp_ms", .number(record.timestamp.rawValue)),
            content("key", record.key), content("value", record.value),
            .init("headers", .array(record.headers.map(header))),
        ]
        JSON.object(members).append(to: &bytes)
        for side in [SchemaTag.Side.key, .value] {
            guard let decoded = decoder?.decode(side, of: record) else { continue }
            bytes.removeLast()
            bytes += #","\#(side.rawValue)_schema":"\#(decoded.tag)","\#(side.rawValue)_"#.utf8
            bytes += (decoded.json == nil ? #"error":"# : #"decoded":"#).utf8
            bytes += decoded.json ?? Array(JSON.text(decoded.error).text.utf8)
            bytes.append(UInt8(ascii: "}"))
        }
    }

    private static func header(_ header: Record.Header) -> JSON {
        .object([.init("name", .string(header.name)), content("value", header.value)])
    }

    /// Bytes as a string, or as base64 under another name if they are not UTF-8.
    package static func content(_ name: String, _ bytes: [UInt8]?) -> JSON.Member {
        guard let bytes else { return .init(name, .null) }
        if let text = String(validating: bytes, as: UTF8.self) { return .init(name, .string(text)) }
        return .init("\(name)_base64", .string(ByteEncoding.base64.encode(bytes)))
    }
}

extension RecordJSON {
    /// Parses an object that ``append(_:from:decoder:to:)`` has written, or one with fewer members.
    ///
    /// A key or value that is neither a string nor null is taken as its JSON text.
    ///
    /// - Parameter decoded: Whether to prefer the decoded key and value, since they are encoded anew.
    static func parts(of line: [UInt8], decoded: (key: Bool, value: Bool) = (false, false))
        throws(BadInput) -> LineFormat.Parts
    {
        var fields = try Fields(line)
        if decoded.key { fields.preferDecoded("key") }
        if decoded.value { fields.preferDecoded("value") }
        guard fields.has("value") || fields.has("value_base64") else {
            throw BadInput(
                "it has no member \"value\"", hint: "Omit -i jsonl to produce each line as it is.")
        }
        var parts = LineFormat.Parts(
            key: try fields.content("key"), value: try fields.content("value"),
            headers: try headers(fields.take("headers")))
        if let partition = try fields.integer("partition") {
            guard partition >= 0 else { throw BadInput("invalid partition \(partition)") }
            parts.partition = Int(partition)
        }
        let text = fields.take("timestamp")
        if let milliseconds = try fields.integer("timestamp_ms") {
            parts.timestamp = Timestamp(milliseconds: milliseconds)
        } else if let text {
            guard let time = Timestamp(text: String(decoding: text, as: UTF8.self)) else {
                throw BadInput(
                    "invalid timestamp \(BadInput.quoted(text))",
                    hint: #"Write 2026-01-31T10:00:00Z, or milliseconds in "timestamp_ms"."#)
            }
            parts.timestamp = time
        }
        try fields.requireOnly([
            "topic", "offset", "key_schema", "key_decoded", "key_error", "value_schema",
            "value_decoded", "value_error",
        ])
        return parts
    }

    private static func headers(_ text: [UInt8]?) throws(BadInput) -> [Record.Header] {
        guard let text else { return [] }
        guard text.first == UInt8(ascii: "[") else {
            throw BadInput(#""headers" is not an array of objects with "name" and "value""#)
        }
        return try JSONScanner.elements(of: text).map { element throws(BadInput) in
            var fields = try Fields(element.bytes ?? [])
            guard let name = fields.take("name") else { throw BadInput("a header has no name") }
            let value = try fields.content("value")
            try fields.requireOnly([])
            return Record.Header(String(decoding: name, as: UTF8.self), value)
        }
    }

    /// The members of an object that were not taken yet.
    private struct Fields {
        private var values: [String: JSONScanner.Value] = [:]

        init(_ object: [UInt8]) throws(BadInput) {
            for (name, value) in try JSONScanner.members(of: object) {
                guard
                    values.updateValue(value, forKey: String(decoding: name, as: UTF8.self)) == nil
                else { throw BadInput("the member \(BadInput.quoted(name)) appears twice") }
            }
        }

        func has(_ name: String) -> Bool { values[name] != nil }

        mutating func take(_ name: String) -> [UInt8]? { values.removeValue(forKey: name)?.bytes }

        mutating func preferDecoded(_ name: String) {
            guard let decoded = values["\(name)_decoded"] else { return }
            var json = decoded.bytes ?? Array("null".utf8)
            if case .string(let text) = decoded {
                json = []
                JSON.appendQuoted(text[...], to: &json)
            }
            (values[name], values["\(name)_base64"]) = (.other(json), nil)
        }

        mutating func content(_ name: String) throws(BadInput) -> [UInt8]? {
            let plain = take(name)
            guard let encoded = take("\(name)_base64") else { return plain }
            guard plain == nil else { throw BadInput("it has both \(name) and \(name)_base64") }
            return try ByteEncoding.base64.decode(encoded)
        }

        mutating func integer(_ name: String) throws(BadInput) -> Int64? {
            guard let text = take(name) else { return nil }
            guard let number = Int64(String(decoding: text, as: UTF8.self)) else {
                throw BadInput("invalid \(name) \(BadInput.quoted(text))")
            }
            return number
        }

        func requireOnly(_ ignored: Set<String>) throws(BadInput) {
            guard let name = values.keys.filter({ !ignored.contains($0) }).min() else { return }
            throw BadInput("unknown member \(BadInput.quoted(name.utf8))")
        }
    }
}
