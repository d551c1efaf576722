// SPDX-License-Identifier: Apache-2.0

/// A text to find in bytes, in a time that is linear in their number (Knuth, Morris and Pratt).
struct TextPattern: Sendable {
    enum Comparison: String, Sendable {
        /// The bytes contain the text, in any case.
        case contains
        /// The bytes are exactly the text.
        case equals
    }

    private let text: [UInt8]
    private let comparison: Comparison
    private let isASCII: Bool
    /// For each prefix of the text, the length of the longest shorter prefix with which it ends.
    private let borders: [Int]

    /// Creates a pattern; an empty text matches everything.
    init(_ text: String, _ comparison: Comparison) {
        let bytes = Array((comparison == .contains ? text.lowercased() : text).utf8)
        var borders = [Int](repeating: 0, count: bytes.count)
        var length = 0
        for index in bytes.indices.dropFirst() {
            while length > 0, bytes[index] != bytes[length] { length = borders[length - 1] }
            if bytes[index] == bytes[length] { length += 1 }
            borders[index] = length
        }
        self.text = bytes
        self.comparison = comparison
        self.borders = borders
        isASCII = bytes.allSatisfy { $0 < 0x80 }
    }

    func matches(_ bytes: [UInt8]) -> Bool {
        guard !text.isEmpty else { return true }
        guard comparison == .contains else { return bytes == text }
        return occurs(
            in: isASCII ? bytes : Array(String(decoding: bytes, as: UTF8.self).lowercased().utf8))
    }

    /// Ignores the case of ASCII letters.
    private func occurs(in bytes: [UInt8]) -> Bool {
        var length = 0
        for byte in bytes {
            let lowered = byte &- UInt8(ascii: "A") < 26 ? byte | 0x20 : byte
            while length > 0, lowered != text[length] { length = borders[length - 1] }
            if lowered == text[length] { length += 1 }
            if length == text.count { return true }
        }
        return false
    }
}
