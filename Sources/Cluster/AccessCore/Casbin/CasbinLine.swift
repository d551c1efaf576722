// SPDX-License-Identifier: Apache-2.0

internal import Faults

/// A line of a Casbin file that is neither empty nor a comment.
///
/// Lines and fields are split by Unicode scalars: a combining mark after a comma belongs to the next field.
struct CasbinLine {
    private typealias Scalars = ArraySlice<Unicode.Scalar>

    /// The line number, from 1.
    let number: Int
    private let scalars: Scalars

    private static let comma: Unicode.Scalar = ","
    private static let quote: Unicode.Scalar = "\""

    /// The lines of a file, which may begin with a byte order mark.
    static func lines(of text: String) -> [CasbinLine] {
        Array((text.removingBytes(prefix: "\u{feff}") ?? text).unicodeScalars)
            .split(separator: "\n", omittingEmptySubsequences: false).enumerated()
            .map { CasbinLine(number: $0.offset + 1, scalars: trimmed($0.element)) }
            .filter { !$0.scalars.isEmpty && $0.scalars.first != "#" }
    }

    /// The line without any whitespace.
    var compacted: String { String(String.UnicodeScalarView(scalars.filter { !Self.isSpace($0) })) }

    /// The fields of the line as a CSV record (RFC 4180), without the whitespace around each.
    ///
    /// A field in double quotes may contain commas, and `""` for a quote.
    func fields() throws(Fault) -> [String] {
        var fields: [String] = []
        var rest = scalars
        repeat {
            rest = rest.drop(while: Self.isSpace)
            let field =
                try rest.first == Self.quote ? Self.takeQuoted(&rest) : Self.takePlain(&rest)
            fields.append(String(field))
        } while rest.popFirst() != nil
        return fields
    }

    /// Removes a field without quotes, up to the next comma.
    private static func takePlain(_ rest: inout Scalars) throws(Fault) -> String.UnicodeScalarView {
        let field = rest.prefix { $0 != comma }
        guard !field.contains(quote) else {
            throw Fault(.invalidValue, "a field that contains a quote must be quoted")
        }
        rest = rest.dropFirst(field.count)
        return String.UnicodeScalarView(trimmed(field))
    }

    /// Removes a quoted field, up to the next comma.
    private static func takeQuoted(_ rest: inout Scalars) throws(Fault) -> String.UnicodeScalarView
    {
        var field = String.UnicodeScalarView()
        rest.removeFirst()
        while let scalar = rest.popFirst() {
            if scalar != quote {
                field.append(scalar)
            } else if rest.first == quote {
                field.append(rest.removeFirst())
            } else {
                rest = rest.drop(while: isSpace)
                guard rest.isEmpty || rest.first == comma else {
                    throw Fault(.invalidValue, "expected a comma after the closing quote")
                }
                return field
            }
        }
        throw Fault(.invalidValue, "a quoted field has no closing quote")
    }

    private static func isSpace(_ scalar: Unicode.Scalar) -> Bool { scalar.properties.isWhitespace }

    private static func trimmed(_ scalars: Scalars) -> Scalars {
        var scalars = scalars.drop(while: isSpace)
        while let last = scalars.last, isSpace(last) { scalars.removeLast() }
        return scalars
    }
}
