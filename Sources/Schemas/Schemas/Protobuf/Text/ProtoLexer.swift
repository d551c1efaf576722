// SPDX-License-Identifier: Apache-2.0

internal import Bytes

/// Splits a `.proto` text into tokens, with one token of lookahead.
struct ProtoLexer {
    enum Token: Equatable {
        /// An identifier, which may contain dots and hyphens, or a number without a sign.
        case word(String)
        case string([UInt8])
        case mark(UInt8)
        case end
    }

    private static let escapes = Dictionary(
        uniqueKeysWithValues: zip(#"abfnrtv\'"?"#.utf8, "\u{7}\u{8}\u{c}\n\r\t\u{b}\\'\"?".utf8))

    private var rest: ArraySlice<UInt8>
    private(set) var token = Token.end
    /// The offset of ``token``.
    private(set) var offset = 0

    init(_ text: [UInt8]) throws(SchemaError) {
        rest = text.dropFirst(TextPosition.start(of: text))
        try advance()
    }

    mutating func advance() throws(SchemaError) {
        try skipSpace()
        offset = rest.startIndex
        guard let first = rest.first else {
            token = .end
            return
        }
        if Self.isWordByte(first) {
            token = .word(word())
        } else if first == UInt8(ascii: "\"") || first == UInt8(ascii: "'") {
            token = .string(try string(endingWith: rest.removeFirst()))
        } else {
            token = .mark(rest.removeFirst())
        }
    }

    /// Takes the next token if it is a given word or mark.
    mutating func take(_ text: String) throws(SchemaError) -> Bool {
        guard
            token == .word(text) || text.utf8.count == 1 && token == text.utf8.first.map(Token.mark)
        else { return false }
        try advance()
        return true
    }

    /// Takes the next token if it is one of some words, and returns that word.
    mutating func take(oneOf words: [String]) throws(SchemaError) -> String? {
        guard case .word(let word) = token, words.contains(word) else { return nil }
        try advance()
        return word
    }

    mutating func expect(_ text: String) throws(SchemaError) {
        guard try take(text) else { throw expected("'\(text)'") }
    }

    /// The error for a token that does not fit.
    func expected(_ what: String) -> SchemaError {
        let found =
            switch token {
            case .word(let word): word.quoted
            case .string: "a string"
            case .mark(let byte):
                byte < 0x7f ? "'\(Unicode.Scalar(byte))'" : "a character beyond ASCII"
            case .end: "the end of the text"
            }
        return SchemaError("expected \(what), not \(found)", offset: offset)
    }

    /// Whether a text is an identifier without dots.
    static func isName(_ text: String) -> Bool {
        text.utf8.first.map { $0 &- 0x30 >= 10 } == true
            && text.utf8.allSatisfy { isWordByte($0) && $0 != UInt8(ascii: ".") }
    }

    private static func isWordByte(_ byte: UInt8) -> Bool {
        (byte | 0x20) &- 0x61 < 26 || byte &- 0x30 < 10 || byte == UInt8(ascii: "_")
            || byte == UInt8(ascii: ".")
    }

    private static func isInnerByte(_ byte: UInt8) -> Bool {
        isWordByte(byte) || byte == UInt8(ascii: "-")
    }

    private mutating func skipSpace() throws(SchemaError) {
        while let byte = rest.first {
            if byte == 0x20 || (0x09...0x0d).contains(byte) {
                rest.removeFirst()
            } else if rest.starts(with: "//".utf8) {
                rest = rest.drop { $0 != 0x0a && $0 != 0x0d }
            } else if rest.starts(with: "/*".utf8) {
                let end = rest.indices.dropFirst(2).first { rest[$0...].starts(with: "*/".utf8) }
                guard let end else {
                    throw SchemaError("the comment does not end", offset: rest.startIndex)
                }
                rest = rest[(end + 2)...]
            } else {
                return
            }
        }
    }

    private mutating func word() -> String {
        let start = rest
        rest = rest.drop(while: Self.isInnerByte)
        let mantissa = start[..<rest.startIndex].dropLast()
        if start[rest.startIndex - 1] | 0x20 == UInt8(ascii: "e"), !mantissa.isEmpty,
            mantissa.allSatisfy("0123456789.".utf8.contains),
            rest.first == UInt8(ascii: "+")
        {
            rest = rest.dropFirst().drop(while: Self.isWordByte)
        }
        return String(decoding: start[..<rest.startIndex], as: UTF8.self)
    }

    /// Reads a string after its first quote.
    private mutating func string(endingWith quote: UInt8) throws(SchemaError) -> [UInt8] {
        var bytes: [UInt8] = []
        while let byte = rest.popFirst(), byte != 0x0a, byte != 0x0d {
            if byte == quote { return bytes }
            bytes += byte == UInt8(ascii: "\\") ? try escaped() : [byte]
        }
        throw SchemaError("the string does not end on its line", offset: offset)
    }

    private mutating func escaped() throws(SchemaError) -> [UInt8] {
        let invalid = SchemaError("invalid escape sequence", offset: rest.startIndex - 1)
        if let byte = rest.first.flatMap({ Self.escapes[$0] }) {
            rest.removeFirst()
            return [byte]
        }
        let (count, radix) =
            switch rest.first.map(Unicode.Scalar.init) {
            case "x", "X": (2, 16)
            case "u": (4, 16)
            case "U": (8, 16)
            default: (3, 8)
            }
        if radix == 16 { rest.removeFirst() }
        let digits = rest.prefix(count).prefix {
            Character(Unicode.Scalar($0)).hexDigitValue ?? radix < radix
        }
        rest.removeFirst(digits.count)
        guard let value = UInt32(String(decoding: digits, as: UTF8.self), radix: radix) else {
            throw invalid
        }
        guard count > 3 else { return [UInt8(truncatingIfNeeded: value)] }
        guard let scalar = Unicode.Scalar(value) else { throw invalid }
        return Array(scalar.utf8)
    }
}

// The smallest parts of the grammar.
extension ProtoLexer {
    mutating func name() throws(SchemaError) -> String {
        guard case .word(let word) = token, Self.isName(word) else { throw expected("a name") }
        try advance()
        return word
    }

    /// Reads a name with dots, which may be spread over lines.
    mutating func fullName() throws(SchemaError) -> String {
        let failure = expected("a name")
        var name = ""
        while case .word(let word) = token,
            name.isEmpty || name.hasSuffix(".") || word.hasPrefix(".")
        {
            name += word
            try advance()
        }
        guard Self.isFullName(name) else { throw failure }
        return name
    }

    /// Its parts may have hyphens and begin with digits, as in the packages that Debezium makes of prefixes.
    static func isFullName(_ text: String) -> Bool {
        text.utf8.first.map(isWordByte) == true
            && text.dropFirst(text.hasPrefix(".") ? 1 : 0)
                .split(separator: ".", omittingEmptySubsequences: false)
                .allSatisfy { !$0.isEmpty && $0.utf8.allSatisfy(isInnerByte) }
    }

    /// Reads adjacent strings as one.
    mutating func bytes() throws(SchemaError) -> [UInt8] {
        guard case .string = token else { throw expected("a string") }
        var bytes: [UInt8] = []
        while case .string(let part) = token {
            bytes += part
            try advance()
        }
        return bytes
    }

    mutating func text() throws(SchemaError) -> String {
        String(decoding: try bytes(), as: UTF8.self)
    }

    /// Reads an identifier or a number; integers become decimal.
    mutating func constant() throws(SchemaError) -> String {
        let sign = try take("-") ? "-" : ""
        if sign.isEmpty { _ = try take("+") }
        guard case .word(let word) = token else { throw expected("a value") }
        try advance()
        let integer =
            word.lowercased().hasPrefix("0x")
            ? UInt64(word.dropFirst(2), radix: 16)
            : word.hasPrefix("0") ? UInt64(word, radix: 8) : nil
        return sign + (integer.map { "\($0)" } ?? word)
    }

    mutating func integer() throws(SchemaError) -> Int {
        let failure = expected("an integer of 32 bits")
        guard let number = Int32(try constant()) else { throw failure }
        return Int(number)
    }
}
