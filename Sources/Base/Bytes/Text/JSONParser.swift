// SPDX-License-Identifier: Apache-2.0

/// Reads JSON (RFC 8259), and keeps the order of members and the spelling of numbers.
///
/// Foundation's decoders lose both.
package struct JSONParser {
    /// The text is not JSON, or exceeds a limit.
    package struct Failure: Error, Equatable {
        /// The offset of the byte at which the reading stopped.
        package var offset: Int
        package var reason: String
    }

    private let bytes: [UInt8]
    private let depthMax: Int
    private let valuesMax: Int
    private var valueCount = 0
    /// The offset of the next byte.
    package private(set) var offset: Int

    /// A parser at the beginning of a text, which may have a byte order mark.
    ///
    /// - Parameter valuesMax: Limits the memory of the result, at about 100 bytes for each value.
    package init(_ bytes: [UInt8], depthMax: Int = 100, valuesMax: Int = 100_000) {
        self.bytes = bytes
        self.depthMax = depthMax
        self.valuesMax = valuesMax
        offset = TextPosition.start(of: bytes)
    }

    /// Reads a text that is exactly one value.
    package func document() throws(Failure) -> JSON {
        var parser = self
        let value = try parser.value()
        try parser.expectEnd()
        return value
    }

    /// The offset of the value at a path of names and indexes, or of its nearest ancestor.
    package func offset(of path: [String]) -> Int {
        var parser = self
        for step in path {
            var (found, index) = (JSONParser?.none, 0)
            // A scalar has no parts, and ends the search.
            try? parser.parts { name, parser throws(Failure) in
                if (name ?? "\(index)") == step { found = parser }
                index += 1
                _ = try parser.value()
            }
            guard let found else { break }
            parser = found
        }
        parser.skipSpaces()
        return parser.offset
    }

    // MARK: Values

    /// Reads the next value, which lies at a depth.
    package mutating func value(depth: Int = 0) throws(Failure) -> JSON {
        valueCount += 1
        guard valueCount <= valuesMax else { throw failure("more than \(valuesMax) values") }
        switch next {
        case UInt8(ascii: "\""): return .string(try string())
        case UInt8(ascii: "{"):
            var members: [JSON.Member] = []
            try parts(depth: depth) { name, parser throws(Failure) in
                members.append(JSON.Member(name ?? "", try parser.value(depth: depth + 1)))
            }
            return .object(members)
        case UInt8(ascii: "["):
            var values: [JSON] = []
            try parts(depth: depth) { _, parser throws(Failure) in
                values.append(try parser.value(depth: depth + 1))
            }
            return .array(values)
        default:
            if take("null") { return .null }
            if take("true") { return .bool(true) }
            if take("false") { return .bool(false) }
            return try number()
        }
    }

    /// Reads an object or an array; `body` gets the name of a member, and reads each value.
    package mutating func parts(
        depth: Int = 0, _ body: (String?, inout JSONParser) throws(Failure) -> Void
    ) throws(Failure) {
        guard depth < depthMax else { throw failure("nested deeper than \(depthMax) levels") }
        let isObject = next == UInt8(ascii: "{")
        guard take(isObject ? "{" : "[") else { throw failure("expected an object or an array") }
        let end = UInt8(ascii: isObject ? "}" : "]")
        var isFirst = true
        while next != end {
            guard isFirst || take(",") else {
                throw failure("expected ',' or '\(Unicode.Scalar(end))'")
            }
            isFirst = false
            let name = isObject ? try name() : nil
            skipSpaces()
            try body(name, &self)
        }
        offset += 1
    }

    /// Throws unless only white space is left.
    package mutating func expectEnd() throws(Failure) {
        guard next == nil else { throw failure("expected the end of the text") }
    }

    /// The next byte that is not white space.
    package var next: UInt8? {
        mutating get {
            skipSpaces()
            return current
        }
    }

    private mutating func name() throws(Failure) -> String {
        guard next == UInt8(ascii: "\"") else { throw failure("expected a name in double quotes") }
        let name = try string()
        skipSpaces()
        guard take(":") else { throw failure("expected ':'") }
        return name
    }

    private mutating func string() throws(Failure) -> String {
        let start = offset
        var text: [UInt8] = []
        offset += 1
        while let byte = current, byte >= 0x20 {
            offset += 1
            if byte == UInt8(ascii: "\\") {
                text += try escaped().utf8
            } else if byte != UInt8(ascii: "\"") {
                text.append(byte)
            } else if let string = String(validating: text, as: UTF8.self) {
                return string
            } else {
                throw Failure(offset: start, reason: "the string is not UTF-8")
            }
        }
        throw failure("expected '\"'; control characters in a string must be escaped")
    }

    /// Reads an escape sequence after its backslash.
    private mutating func escaped() throws(Failure) -> Unicode.Scalar {
        if let byte = current, let scalar = Self.escapes[byte] {
            offset += 1
            return scalar
        }
        guard take("u") else { throw failure("unknown escape sequence") }
        var value = try codeUnit()
        if (0xd800..<0xdc00).contains(value), take(#"\u"#) {
            let low = try codeUnit()
            if (0xdc00..<0xe000).contains(low) {
                value = 0x10000 + (value - 0xd800) << 10 + (low - 0xdc00)
            }
        }
        guard let scalar = Unicode.Scalar(value) else { throw failure("half a surrogate pair") }
        return scalar
    }

    private static let escapes = Dictionary(
        uniqueKeysWithValues: zip(#""\/bfnrt"#.utf8, "\"\\/\u{8}\u{c}\n\r\t".unicodeScalars))

    private mutating func codeUnit() throws(Failure) -> UInt32 {
        let digits = bytes[offset...].prefix(4).compactMap {
            Character(Unicode.Scalar($0)).hexDigitValue
        }
        guard digits.count == 4 else { throw failure("expected four hexadecimal digits") }
        offset += 4
        return digits.reduce(0) { $0 << 4 | UInt32($1) }
    }

    private mutating func number() throws(Failure) -> JSON {
        let start = offset
        _ = take("-")
        guard take("0") || skipDigits() else { throw failure("expected a value") }
        guard !take(".") || skipDigits() else { throw failure("expected a digit") }
        if take("e") || take("E") {
            _ = take("+") || take("-")
            guard skipDigits() else { throw failure("expected a digit") }
        }
        return .numeral(String(decoding: bytes[start..<offset], as: UTF8.self))
    }

    // MARK: Bytes

    private var current: UInt8? { offset < bytes.count ? bytes[offset] : nil }

    private func failure(_ reason: String) -> Failure { Failure(offset: offset, reason: reason) }

    private mutating func skipDigits() -> Bool {
        let start = offset
        while let byte = current, byte &- 0x30 < 10 { offset += 1 }
        return offset > start
    }

    private mutating func skipSpaces() {
        while let byte = current, byte == 0x20 || byte == 0x09 || byte == 0x0a || byte == 0x0d {
            offset += 1
        }
    }

    private mutating func take(_ word: String) -> Bool {
        guard current == word.utf8.first, bytes[offset...].starts(with: word.utf8) else {
            return false
        }
        offset += word.utf8.count
        return true
    }
}
