// SPDX-License-Identifier: Apache-2.0

// Names are compared byte by byte, as Kafka does. Swift's `==` takes two spellings of one Unicode
// character as equal.
extension String {
    /// Whether two texts have the same bytes.
    package func isIdentical(to other: String) -> Bool { utf8.elementsEqual(other.utf8) }

    /// Whether a text comes first in the order of bytes.
    package func isBefore(_ other: String) -> Bool { utf8.lexicographicallyPrecedes(other.utf8) }

    /// The text after a prefix, compared by bytes; `nil` if it does not have the prefix.
    package func removingBytes(prefix: String) -> String? {
        guard utf8.starts(with: prefix.utf8) else { return nil }
        return String(decoding: utf8.dropFirst(prefix.utf8.count), as: UTF8.self)
    }

    /// Whether the text has a control character of ASCII.
    package var hasControlCharacters: Bool { utf8.contains { $0 < 0x20 || $0 == 0x7f } }
}

/// A key of dictionaries that is equal if all its bytes are.
package struct ExactName: Hashable, Sendable {
    private let text: String

    package init(_ text: String) { self.text = text }

    package static func == (left: ExactName, right: ExactName) -> Bool {
        left.text.isIdentical(to: right.text)
    }

    package func hash(into hasher: inout Hasher) { hasher.combine(text) }
}

/// Quotes and escapes a text from outside, so that it is safe to print.
func quoted(_ text: String) -> String {
    let shown = text.unicodeScalars.prefix(80).map { scalar in
        scalar.value < 0x20 || scalar.value == 0x7f || scalar == "\""
            ? "\\u{\(String(scalar.value, radix: 16))}" : String(scalar)
    }
    return "\"" + shown.joined() + "\""
}
