// SPDX-License-Identifier: Apache-2.0

/// Decodes text files in UTF-8, or in UTF-16 as some editors and shells of Windows save them.
///
/// A byte-order mark is optional.
package enum FileText {
    /// The bytes are neither UTF-8 nor UTF-16.
    package struct Unreadable: Error, Equatable {
        /// The first line that cannot be decoded; `nil` if the lines cannot be told apart.
        var line: Int?
    }

    /// The text without its byte-order mark.
    package static func decode(_ bytes: [UInt8]) throws(Unreadable) -> String {
        switch (bytes.first ?? 1, bytes.dropFirst().first ?? 1) {
        case (0xFF, 0xFE): return try decodeUTF16(bytes.dropFirst(2), highByte: 1)
        case (0xFE, 0xFF): return try decodeUTF16(bytes.dropFirst(2), highByte: 0)
        // Without a mark, the first character is taken to be ASCII, whose high byte is zero.
        case (0, 1...): return try decodeUTF16(bytes[...], highByte: 0)
        case (1..., 0): return try decodeUTF16(bytes[...], highByte: 1)
        default: break
        }
        let content = bytes.starts(with: [0xEF, 0xBB, 0xBF]) ? bytes.dropFirst(3) : bytes[...]
        if let text = String(validating: content, as: UTF8.self) { return text }
        let lines = content.split(separator: UInt8(ascii: "\n"), omittingEmptySubsequences: false)
        let line = lines.firstIndex { String(validating: $0, as: UTF8.self) == nil }
        throw Unreadable(line: line.map { $0 + 1 })
    }

    /// - Parameter highByte: The index of the high byte in a unit, 0 or 1.
    private static func decodeUTF16(
        _ bytes: ArraySlice<UInt8>, highByte: Int
    ) throws(Unreadable) -> String {
        let units = stride(from: bytes.startIndex, to: bytes.endIndex - 1, by: 2).map {
            UInt16(bytes[$0 + highByte]) << 8 | UInt16(bytes[$0 + 1 - highByte])
        }
        guard bytes.count.isMultiple(of: 2), let text = String(validating: units, as: UTF16.self)
        else { throw Unreadable(line: nil) }
        return text
    }
}
