// SPDX-License-Identifier: Apache-2.0

internal import CordwoodClient
internal import Faults

/// Parses lines of input with a format such as `%k\t%v\n`.
struct LineFormat: Sendable, Equatable {
    /// The fields of a line.
    struct Parts: Equatable {
        var key: [UInt8]?
        var value: [UInt8]?
        var headers: [Record.Header] = []
        var partition: Int?
        var timestamp = Timestamp.none
    }

    /// The bytes that end a record.
    let delimiter: [UInt8]
    /// Each field with the separator after it; the last field extends to the end of the line.
    private let fields: [(field: RecordTemplate.Field, encoding: ByteEncoding?, end: [UInt8])]
    /// The literal bytes before the first field.
    private let opening: [UInt8]

    static func == (left: LineFormat, right: LineFormat) -> Bool {
        left.delimiter == right.delimiter && left.opening == right.opening
            && left.fields.elementsEqual(right.fields) { $0 == $1 }
    }

    /// Whether lines contain keys.
    var hasKey: Bool { fields.contains { $0.field == .key } }
    /// Whether lines contain partitions.
    var hasPartition: Bool { fields.contains { $0.field == .partition } }

    /// Creates the format of lines that are plain values, or the keys of tombstones.
    init(delimiter: [UInt8], isTombstone: Bool = false) {
        self.delimiter = delimiter
        fields = [(isTombstone ? .key : .value, nil, [])]
        opening = []
    }

    /// Parses a format.
    ///
    /// Literal bytes at the end are the delimiter between records; the default is a newline.
    init(_ text: String, isTombstone: Bool = false) throws(Fault) {
        var pieces = try RecordTemplate(text).pieces
        if case .literal(let bytes)? = pieces.last {
            delimiter = bytes
            pieces.removeLast()
        } else {
            delimiter = [0x0a]
        }
        if case .literal(let bytes)? = pieces.first {
            opening = bytes
            pieces.removeFirst()
        } else {
            opening = []
        }
        var fields: [(field: RecordTemplate.Field, encoding: ByteEncoding?, end: [UInt8])] = []
        for piece in pieces {
            switch piece {
            case .literal(let bytes): fields[fields.count - 1].end = bytes
            case .field(let field, let encoding):
                if let last = fields.last, last.end.isEmpty {
                    throw Fault(
                        .invalidUsage,
                        "missing separator between %\(last.field.rawValue) and %\(field.rawValue)",
                        hint: #"Put a separator between fields, such as '%k\t%v\n'."#)
                }
                fields.append((field, encoding, []))
            }
        }
        try Self.check(fields.map(\.field), isTombstone: isTombstone)
        self.fields = fields
    }

    private static func check(_ fields: [RecordTemplate.Field], isTombstone: Bool) throws(Fault) {
        let readable: [RecordTemplate.Field] = [
            .key, .value, .headers, .partition, .milliseconds, .time,
        ]
        for (number, field) in fields.enumerated() {
            guard readable.contains(field) else {
                throw Fault(
                    .invalidUsage, "%\(field.rawValue) is not valid in an input format",
                    hint: "Valid input fields: %k %v %s %h %p %T %d.")
            }
            guard !fields[..<number].contains(field) else {
                throw Fault(
                    .invalidUsage, "%\(field.rawValue) appears twice in the format",
                    hint: "Use each field only once.")
            }
        }
        if isTombstone, fields.contains(.value) || !fields.contains(.key) {
            throw Fault(
                .invalidUsage, "the format of tombstones needs a key and no value",
                hint: #"For example: '%k{hex}\n'."#)
        }
        guard fields.contains(.value) || isTombstone else {
            throw Fault(
                .invalidUsage, "the format has no value field",
                hint: #"Add %v for the value, as in '%k\t%v\n', or use -i jsonl or -i csv."#)
        }
    }

    /// Parses a line without its delimiter.
    func parts(of line: [UInt8]) throws(BadInput) -> Parts {
        var parts = Parts()
        guard line.starts(with: opening) else {
            throw BadInput("it does not begin with '\(Self.text(opening))'")
        }
        var rest = line[opening.count...]
        for (field, encoding, end) in fields {
            var content = rest
            if end.isEmpty {
                rest = []
            } else {
                guard let position = Self.position(of: end, in: rest) else {
                    throw BadInput("missing '\(Self.text(end))' after %\(field.rawValue)")
                }
                content = rest[..<position]
                rest = rest[(position + end.count)...]
            }
            if let encoding { content = try encoding.decode(content)[...] }
            try Self.take(content, as: field, into: &parts)
        }
        return parts
    }

    private static func take(
        _ content: ArraySlice<UInt8>, as field: RecordTemplate.Field, into parts: inout Parts
    ) throws(BadInput) {
        let text = { String(decoding: content, as: UTF8.self) }
        switch field {
        case .key: parts.key = Array(content)
        case .value: parts.value = Array(content)
        case .headers: parts.headers = try headers(in: content)
        case .partition:
            guard let number = Int(text()), number >= 0 else {
                throw BadInput("invalid partition '\(text())'")
            }
            parts.partition = number
        case .milliseconds:
            guard let number = Int64(text()) else {
                throw BadInput("invalid timestamp '\(text())': expected milliseconds or seconds")
            }
            parts.timestamp = Timestamp(
                milliseconds: EpochTime.milliseconds(secondsOrMilliseconds: number))
        case .time:
            let isNone = text() == RecordTemplate.noTime
            guard let time = isNone ? Timestamp.none : Timestamp(text: text()) else {
                throw BadInput(
                    "invalid timestamp '\(text())': expected the form 2026-01-31T10:00:00Z")
            }
            parts.timestamp = time
        // Rejected when the format was parsed.
        case .topic, .offset, .keyLength, .valueLength: break
        }
    }

    /// Parses headers such as `a=1,b=2`.
    private static func headers(
        in content: ArraySlice<UInt8>
    ) throws(BadInput) -> [Record.Header] {
        var headers: [Record.Header] = []
        for pair in content.split(separator: UInt8(ascii: ",")) {
            guard let equals = pair.firstIndex(of: UInt8(ascii: "=")) else {
                throw BadInput("the header '\(String(decoding: pair, as: UTF8.self))' has no =")
            }
            let name = String(decoding: pair[..<equals], as: UTF8.self)
            headers.append(.init(name, Array(pair[(equals + 1)...])))
        }
        return headers
    }

    private static func position(of needle: [UInt8], in bytes: ArraySlice<UInt8>) -> Int? {
        guard let first = needle.first else { return nil }
        var rest = bytes
        while let position = rest.firstIndex(of: first) {
            if rest[position...].starts(with: needle) { return position }
            rest = rest[(position + 1)...]
        }
        return nil
    }

    private static func text(_ bytes: [UInt8]) -> String {
        Listing.printable(String(decoding: bytes, as: UTF8.self))
    }
}
