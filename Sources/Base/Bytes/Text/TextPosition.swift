// SPDX-License-Identifier: Apache-2.0

/// A place in a text as an editor shows it; both numbers count from 1.
package struct TextPosition: Sendable, Equatable, CustomStringConvertible {
    package private(set) var line = 1
    /// Counts Unicode scalars.
    package private(set) var column = 1

    package static let byteOrderMark: [UInt8] = [0xef, 0xbb, 0xbf]

    /// The position of a byte in UTF-8 whose lines end with LF, CR or both.
    package init(of offset: Int, in text: [UInt8]) {
        var previous: UInt8 = 0
        for byte in text.prefix(offset).dropFirst(Self.start(of: text)) {
            if byte == 0x0d || byte == 0x0a && previous != 0x0d {
                (line, column) = (line + 1, 1)
            } else if byte != 0x0a, byte & 0xc0 != 0x80 {
                column += 1
            }
            previous = byte
        }
    }

    /// The offset after the byte order mark, if there is one.
    package static func start(of text: [UInt8]) -> Int {
        text.starts(with: byteOrderMark) ? byteOrderMark.count : 0
    }

    package var description: String { "line \(line), column \(column)" }
}
