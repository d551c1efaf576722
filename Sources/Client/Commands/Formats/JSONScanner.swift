// SPDX-License-Identifier: Apache-2.0

/// Splits a JSON object or array into its parts (RFC 8259).
///
/// Foundation's decoders would lose the order of members and the spelling of numbers.
struct JSONScanner {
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

    private static let depthMax = 128
    private static let escapes = Dictionary(
        uniqueKeysWithValues: zip(#""\/bfnrt"#.utf8, "\"\\/\u{8}\u{c}\n\r\t".utf8))

    private var rest: ArraySlice<UInt8>

    /// The members of an object.
    static func members(of bytes: [UInt8]) throws(BadInput) -> [Member] {
        try whole(bytes, opening: "{", kind: "object")
    }

    /// The elements of an array.
    static func elements(of bytes: [UInt8]) throws(BadInput) -> [Value] {
        try whole(bytes, opening: "[", kind: "array").map(\.value)
    }

    /// Whether a text is a number as JSON writes it.
    static func isNumber(_ bytes: ArraySlice<UInt8>) -> Bool {
        var scanner = JSONScanner(rest: bytes)
        return scanner.skipNumber() && scanner.rest.isEmpty
    }

    private static func whole(_ bytes: [UInt8], opening: Unicode.Scalar, kind: String)
        throws(BadInput) -> [Member]
    {
        var scanner = JSONScanner(rest: bytes[...])
        scanner.skipSpaces()
        guard scanner.take(opening) else { throw BadInput("it is not a JSON \(kind)") }
        guard String(validating: bytes, as: UTF8.self) != nil else {
            throw BadInput("it is not UTF-8")
        }
        let parts = try scanner.parts(areNamed: opening == "{", depth: 1)
        scanner.skipSpaces()
        guard scanner.rest.isEmpty else { throw scanner.invalid }
        return parts
    }

    private var invalid: BadInput { BadInput("invalid JSON at byte \(rest.startIndex + 1)") }

    /// Reads an object or an array behind its first bracket.
    private mutating func parts(areNamed: Bool, depth: Int) throws(BadInput) -> [Member] {
        guard depth <= Self.depthMax else {
            throw BadInput("its JSON is nested deeper than \(Self.depthMax) levels")
        }
        var parts: [Member] = []
        skipSpaces()
        while !take(areNamed ? "}" : "]") {
            guard parts.isEmpty || take(",") else { throw invalid }
            var name: [UInt8] = []
            skipSpaces()
            if areNamed {
                guard take("\"") else { throw invalid }
                name = try string()
                skipSpaces()
                guard take(":") else { throw invalid }
                skipSpaces()
            }
            parts.append((name, try value(depth: depth)))
            skipSpaces()
        }
        return parts
    }

    private mutating func value(depth: Int) throws(BadInput) -> Value {
        let start = rest
        if take("\"") { return .string(try string()) }
        if take(word: "null") { return .null }
        if take("{") || take("[") {
            _ = try parts(areNamed: start.first == UInt8(ascii: "{"), depth: depth + 1)
        } else if !take(word: "true"), !take(word: "false"), !skipNumber() {
            throw invalid
        }
        return .other(Array(start[..<rest.startIndex]))
    }

    /// Reads a string behind its first quote.
    private mutating func string() throws(BadInput) -> [UInt8] {
        var text: [UInt8] = []
        while !take("\"") {
            guard let byte = rest.first, byte >= 0x20 else { throw invalid }
            if take(word: #"\u"#) {
                text += try scalar().utf8
            } else if take("\\") {
                guard let escaped = rest.first.flatMap({ Self.escapes[$0] }) else { throw invalid }
                text.append(escaped)
                rest.removeFirst()
            } else {
                text.append(rest.removeFirst())
            }
        }
        return text
    }

    /// Reads the digits of an escaped character, which may be a surrogate pair.
    private mutating func scalar() throws(BadInput) -> Unicode.Scalar {
        var value = try codeUnit()
        if (0xd800..<0xdc00).contains(value), take(word: #"\u"#) {
            let low = try codeUnit()
            guard (0xdc00..<0xe000).contains(low) else { throw invalid }
            value = 0x10000 + (value - 0xd800) << 10 + (low - 0xdc00)
        }
        guard let scalar = Unicode.Scalar(value) else { throw invalid }
        return scalar
    }

    private mutating func codeUnit() throws(BadInput) -> UInt32 {
        let digits = rest.prefix(4).compactMap { Character(Unicode.Scalar($0)).hexDigitValue }
        guard digits.count == 4 else { throw invalid }
        rest.removeFirst(4)
        return digits.reduce(0) { $0 << 4 | UInt32($1) }
    }

    private mutating func skipNumber() -> Bool {
        _ = take("-")
        guard take("0") || skipDigits(), !take(".") || skipDigits() else { return false }
        guard take("e") || take("E") else { return true }
        _ = take("+") || take("-")
        return skipDigits()
    }

    private mutating func skipDigits() -> Bool {
        let count = rest.count
        rest = rest.drop { (0x30...0x39).contains($0) }
        return rest.count < count
    }

    private mutating func skipSpaces() {
        rest = rest.drop { $0 == 0x20 || $0 == 0x09 || $0 == 0x0a || $0 == 0x0d }
    }

    private mutating func take(_ character: Unicode.Scalar) -> Bool {
        guard rest.first == UInt8(ascii: character) else { return false }
        rest.removeFirst()
        return true
    }

    private mutating func take(word: String) -> Bool {
        guard rest.starts(with: word.utf8) else { return false }
        rest.removeFirst(word.utf8.count)
        return true
    }
}
