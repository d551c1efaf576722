// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import Faults
internal import SwiftProtobuf

/// Checks that the fields of bytes in a message's JSON are the output of a base64 encoder.
///
/// Protobuf's parser skips spaces and ignores surplus bits, so it decodes plain text to wrong bytes.
struct Base64Check {
    /// The path and the text of the first invalid field.
    private var invalid: (path: String, text: String)?

    /// Throws ``Faults/ErrorCode/invalidArgument`` for an invalid field, or if the text is not JSON.
    static func check(_ json: [UInt8], of schema: MessageSchema, in source: String) throws(Fault) {
        var check = Base64Check()
        // The walk keeps no values, so their number needs no limit.
        var parser = JSONParser(json, valuesMax: .max)
        do throws(JSONParser.Failure) {
            try check.walk(&parser, .message(schema), at: "", depth: 0)
        } catch {
            throw Fault(notJSON: source, error)
        }
        guard let (path, text) = check.invalid else { return }
        var fault = Fault(notBase64: text, at: path)
        if path.hasPrefix("records[") {
            fault.hint =
                "Encode it as base64, or send text and JSON to /api/v1/topics/TOPIC/records."
        }
        throw fault
    }

    /// Protobuf's JSON allows both alphabets of RFC 4648, each with and without padding.
    private static func isBase64(_ text: String) -> Bool {
        var letters = Array(text.utf8)[...]
        if letters.count.isMultiple(of: 4) {
            for _ in 0..<2 where letters.last == UInt8(ascii: "=") { letters.removeLast() }
        }
        return [false, true].contains { Base64.decode(unpadded: letters, isURLSafe: $0) != nil }
    }

    /// The type of a value, or of the elements of an array.
    private enum Expected {
        case message(MessageSchema)
        case bytes
        case other

        /// The type of a member, whose name is spelled as in the proto file or in camel case.
        func member(_ name: String) -> Expected {
            let letters = Self.letters(of: name)
            guard case .message(let schema) = self, !schema.isMapEntry,
                let field = schema.fields.first(where: { Self.letters(of: $0.name) == letters })
            else { return .other }
            return switch field.kind {
            case .message: .message(.of(field.message))
            case .bytes: .bytes
            default: .other
            }
        }

        private static func letters(of name: String) -> [UInt8] {
            name.utf8.filter { $0 != UInt8(ascii: "_") }.map { $0 | 0x20 }
        }
    }

    private mutating func walk(
        _ parser: inout JSONParser, _ expected: Expected, at path: String, depth: Int
    ) throws(JSONParser.Failure) {
        let first = parser.next
        guard first == UInt8(ascii: "{") || first == UInt8(ascii: "[") else {
            let text = try parser.value(depth: depth).asString
            if case .bytes = expected, let text, invalid == nil, !Self.isBase64(text) {
                invalid = (path, text)
            }
            return
        }
        var index = 0
        try parser.parts(depth: depth) { name, parser throws(JSONParser.Failure) in
            defer { index += 1 }
            let inner = name.map(expected.member) ?? expected
            // A name is shortened, because its path is copied for each value below it.
            let step =
                name.map { (path.isEmpty ? "" : ".") + String($0.unicodeScalars.prefix(32)) }
                ?? "[\(index)]"
            try walk(&parser, inner, at: path + step, depth: depth + 1)
        }
    }
}

extension Fault {
    /// The refusal of a field that must be base64.
    init(notBase64 text: String, at path: String) {
        self.init(
            .invalidArgument, "\(path) is not base64: \(text.excerpt)",
            hint:
                "Encode it with the letters A-Z a-z 0-9 + /, with = as padding and without spaces.")
    }

    /// The refusal of a text that must be JSON.
    init(notJSON source: String, _ failure: JSONParser.Failure) {
        self.init(
            .invalidArgument,
            "\(source) cannot be read as JSON: \(failure.reason) at byte \(failure.offset)")
    }
}
