// SPDX-License-Identifier: Apache-2.0

/// The additions to JSON that Avro's libraries accept in schemas.
enum LenientJSON {
    static let numberWords = ["NaN", "Infinity", "-Infinity"]
    private static let words = numberWords.map { Array($0.utf8) }

    /// Replaces comments by spaces, so that lines and columns stay, and quotes `NaN` and `Infinity`.
    static func strict(_ text: [UInt8]) -> [UInt8] {
        var (result, rest) = ([UInt8](), text[...])
        let quote = UInt8(ascii: "\"")
        while let byte = rest.first {
            var end = rest.startIndex + 1
            if byte == quote {
                while end < rest.endIndex, rest[end] != quote { end += rest[end] == 0x5c ? 2 : 1 }
                end = min(end + 1, rest.endIndex)
                result += rest[..<end]
            } else if let commentEnd = endOfComment(in: rest) {
                end = commentEnd
                result += rest[..<end].filter { $0 & 0xc0 != 0x80 }.map {
                    $0 == 0x0a || $0 == 0x0d ? $0 : 0x20
                }
            } else if byte >= 0x2d, let word = words.first(where: rest.starts(with:)) {
                end = rest.startIndex + word.count
                result += [quote] + word + [quote]
            } else {
                result.append(byte)
            }
            rest = rest[end...]
        }
        return result
    }

    /// `nil` unless the text begins with a comment; one without an end takes the rest.
    private static func endOfComment(in text: ArraySlice<UInt8>) -> Int? {
        guard text.first == UInt8(ascii: "/") else { return nil }
        if text.starts(with: "//".utf8) {
            return text.firstIndex { $0 == 0x0a || $0 == 0x0d } ?? text.endIndex
        }
        guard text.starts(with: "/*".utf8) else { return nil }
        return text.indices.dropFirst(2).first { text[$0...].starts(with: "*/".utf8) }.map {
            $0 + 2
        } ?? text.endIndex
    }
}
