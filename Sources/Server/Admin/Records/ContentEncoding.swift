// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Faults
internal import LogAPI
internal import Records

/// The way in which the JSON of the paths for records holds keys, values and the values of headers.
///
/// Content that does not fit the encoding is in a member with a suffix instead, such as `value_base64`
/// or `value_text`. So no byte is replaced, and a reader never takes one form for another.
enum ContentEncoding: String, Sendable, CaseIterable {
    case base64
    case text
    /// The value is JSON; keys and headers are text.
    case json

    /// Parses the parameter `encoding`.
    init(parameter text: String) throws(Fault) {
        guard let encoding = Self(rawValue: text) else {
            throw Fault(
                .invalidArgument, "unknown encoding \(text.excerpt)",
                hint: "Valid encodings: text, json, base64.")
        }
        self = encoding
    }

    /// The encoding of keys and headers.
    var ofKeys: ContentEncoding { self == .json ? .text : self }

    /// The names of the members that can hold a field.
    static func names(of field: String) -> [String] { [field, field + "_text", field + "_base64"] }

    // MARK: Requests

    /// Returns the bytes of a field of an object; `nil` if it is absent or null.
    func bytes(of field: String, in object: JSON, at path: String) throws(Fault) -> [UInt8]? {
        let forms = zip(Self.names(of: field), [self, .text, .base64]).compactMap {
            name, encoding in
            object[name].map { (name: name, encoding: encoding, value: $0) }
        }
        guard let (name, encoding, value) = forms.first else { return nil }
        guard forms.count == 1 else {
            throw Fault(
                .invalidArgument, "\(path) has both \(name) and \(forms[1].name)",
                hint: "Remove one of them.")
        }
        switch (encoding, value) {
        case (_, .null): return nil
        case (.text, .string(let text)): return Array(text.utf8)
        case (.text, _), (.json, _): return Array(value.text.utf8)
        case (.base64, _):
            guard let bytes = value.asString.flatMap(Base64.decode) else {
                throw Fault(notBase64: value.asString ?? value.text, at: "\(path).\(name)")
            }
            return bytes
        }
    }

    // MARK: Responses

    /// Returns a response as JSON.
    func text(of response: Cordwood_V1_ConsumeResponse) throws -> [UInt8] {
        guard self != .base64 else { return try MessageJSON.text(of: response) }
        let place = JSON.members([
            "topic": .string(response.partition.topic),
            "partition": .number(Int(response.partition.partition)),
        ])
        var text = Array(#"{"partition":\#(place.text),"records":["#.utf8)
        // Each record is written at once, because parsed JSON takes many times its size.
        for (index, message) in response.records.enumerated() {
            if index > 0 { text.append(UInt8(ascii: ",")) }
            json(of: Record(message)).append(to: &text)
        }
        text += #"],"next_offset":\#(response.nextOffset),"#.utf8
        text += #""high_watermark":\#(response.highWatermark),"#.utf8
        return text + #""uncommitted_end":\#(response.uncommittedEnd)}"#.utf8
    }

    private func json(of record: Record) -> JSON {
        let headers = record.headers.map { header in
            JSON.object(
                [.init("name", .string(header.name))] + ofKeys.members("value", header.value))
        }
        var members = [JSON.Member("offset", .number(record.offset.rawValue))]
        if record.timestamp != .none {
            members.append(.init("timestamp_ms", .number(record.timestamp.rawValue)))
        }
        members += ofKeys.members("key", record.key) + self.members("value", record.value)
        return .object(members + [.init("headers", .array(headers))])
    }

    /// The member that holds a field; none if the field is absent.
    private func members(_ field: String, _ bytes: [UInt8]?) -> [JSON.Member] {
        guard let bytes else { return [] }
        // Control characters mean binary data, such as Avro, and would grow to six bytes each.
        let isBinary = bytes.contains { $0 < 0x20 && !"\t\n\r".utf8.contains($0) || $0 == 0x7f }
        guard !isBinary, let text = String(validating: bytes, as: UTF8.self) else {
            return [.init(field + "_base64", .string(Base64.encode(bytes)))]
        }
        guard self == .json else { return [.init(field, .string(text))] }
        // Other text stays text. So does `null`, which as a member would mean an absent value.
        guard let value = try? JSONParser(bytes).document(), value != .null else {
            return [.init(field + "_text", .string(text))]
        }
        return [.init(field, value)]
    }
}
