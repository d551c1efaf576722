// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Splits a JSON object or array into its parts, which keep their text.
enum JSONScanner {
    /// A member's value, or an element.
    enum Value: Equatable {
        case null
        case string([UInt8])
        /// A number, boolean, array or object, as it was written.
        case other([UInt8])

        /// The text of a string or of another value; `nil` for null.
        var bytes: [UInt8]? {
            switch self {
            case .null: nil
            case .string(let bytes), .other(let bytes): bytes
            }
        }
    }

    typealias Member = (name: [UInt8], value: Value)

    /// The members of an object.
    static func members(of bytes: [UInt8]) throws(BadInput) -> [Member] {
        try parts(of: bytes, opening: "{", kind: "object")
    }

    /// The elements of an array.
    static func elements(of bytes: [UInt8]) throws(BadInput) -> [Value] {
        try parts(of: bytes, opening: "[", kind: "array").map(\.value)
    }

    /// Whether a text is a number as JSON writes it.
    static func isNumber(_ bytes: ArraySlice<UInt8>) -> Bool {
        // Any other text is no number.
        (try? JSONParser(Array(bytes)).document())?.asNumeral?.utf8.count == bytes.count
    }

    /// Removes the white space outside the strings of valid JSON, if it spans several lines.
    static func onOneLine(_ json: [UInt8]) -> [UInt8] {
        guard json.contains(0x0a) else { return json }
        var isInString = false
        var isEscaped = false
        return json.filter { byte in
            if byte == UInt8(ascii: "\""), !isEscaped { isInString.toggle() }
            isEscaped = byte == UInt8(ascii: "\\") && !isEscaped
            return isInString || byte > 0x20
        }
    }

    private static func parts(of bytes: [UInt8], opening: Unicode.Scalar, kind: String)
        throws(BadInput) -> [Member]
    {
        var parser = JSONParser(bytes, depthMax: 128, valuesMax: .max)
        guard parser.next == UInt8(ascii: opening) else {
            throw BadInput("it is not a JSON \(kind)")
        }
        var parts: [Member] = []
        do {
            try parser.parts { name, parser throws(JSONParser.Failure) in
                let start = parser.offset
                let value: Value =
                    switch try parser.value(depth: 1) {
                    case .null: .null
                    case .string(let text): .string(Array(text.utf8))
                    default: .other(Array(bytes[start..<parser.offset]))
                    }
                parts.append((Array((name ?? "").utf8), value))
            }
            try parser.expectEnd()
        } catch {
            throw BadInput("invalid JSON at byte \(error.offset + 1): \(error.reason)")
        }
        return parts
    }
}
