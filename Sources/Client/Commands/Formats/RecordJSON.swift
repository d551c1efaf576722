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
