// SPDX-License-Identifier: Apache-2.0

internal import Bytes

extension ByteReader {
    /// Reads a text after its length; `nil` if it is invalid or too long.
    mutating func text(sizeMax: Int) -> String? {
        (try? text()).flatMap { $0.utf8.count <= sizeMax ? $0 : nil }
    }
}

extension [UInt8] {
    /// Appends a text after its length; longer texts are cut.
    mutating func append(text: String, sizeMax: Int) {
        var text = text
        while text.utf8.count > sizeMax { text.removeLast() }
        appendBigEndian(UInt16(text.utf8.count))
        append(contentsOf: text.utf8)
    }
}
