// SPDX-License-Identifier: Apache-2.0

internal import Faults

/// A parsed format such as `%k\t%v\n`: literal bytes and fields.
struct RecordTemplate: Equatable, Sendable {
    /// A part of a record, or a property of it.
    enum Field: Character, CaseIterable, Sendable {
        case topic = "t"
        case partition = "p"
        case offset = "o"
        case key = "k"
        case value = "v"
        case headers = "h"
        case milliseconds = "T"
        case time = "d"
        case keyLength = "K"
        case valueLength = "S"
    }

    /// An element of a format.
    enum Piece: Equatable, Sendable {
        case literal([UInt8])
        case field(Field, ByteEncoding?)
    }

    var pieces: [Piece] = []

    var hasFields: Bool { pieces.contains { if case .field = $0 { true } else { false } } }

    /// The text for a missing timestamp.
    static let noTime = "-"

    /// Parses a format.
    ///
    /// `%s` means the value too, as in kcat.
    init(_ text: String) throws(Fault) {
        var literal = ""
        // Scalars: as a `Character`, a field's letter would merge with a combining mark after it.
        var rest = text.unicodeScalars.map(Character.init)[...]
        while let character = rest.popFirst() {
            guard character == "%" else {
                literal.append(character)
                // The character after a backslash belongs to the escape, and never begins a field.
                if character == "\\", let escaped = rest.popFirst() { literal.append(escaped) }
                continue
            }
            guard let letter = rest.popFirst() else {
                throw Fault(.invalidUsage, "'\(text)' ends in a single %", hint: Self.fields)
            }
            if letter == "%" {
                literal.append("%")
                continue
            }
            guard let field = letter == "s" ? .value : Field(rawValue: letter) else {
                throw Fault(.invalidUsage, "unknown field %\(letter)", hint: Self.fields)
            }
            try flush(&literal)
            let encoding = ByteEncoding.allCases.first { rest.starts(with: "{\($0.rawValue)}") }
            if let encoding {
                guard field == .key || field == .value else {
                    throw Fault(
                        .invalidUsage, "only keys and values can be \(encoding.rawValue)",
                        hint: Self.fields)
                }
                rest.removeFirst(encoding.rawValue.count + 2)
            }
            pieces.append(.field(field, encoding))
        }
        try flush(&literal)
    }

    private mutating func flush(_ literal: inout String) throws(Fault) {
        guard !literal.isEmpty else { return }
        pieces.append(.literal(try EscapedText.bytes(literal)))
        literal = ""
    }

    /// The help text for the fields.
    static let fields =
        "%t topic, %p partition, %o offset, %k key, %v or %s value, %h headers, %T time in ms, "
        + "%d time, %K and %S sizes of key and value, %% percent. %k and %v may be followed by "
        + "{base64} or {hex}."
}
