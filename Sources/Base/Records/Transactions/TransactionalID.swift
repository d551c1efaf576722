// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// The name under which the instances of a transactional producer succeed each other.
///
/// Ids are compared byte by byte, as in Kafka.
package struct TransactionalID: Hashable, Comparable, ByteCodable, CustomStringConvertible {
    /// The longest id, in bytes of UTF-8.
    package static let sizeMax = 1024

    package let text: String

    /// An id; `nil` if the text is empty or too long.
    package init?(_ text: String) {
        guard (1...Self.sizeMax).contains(text.utf8.count) else { return nil }
        self.text = text
    }

    private init() { text = "" }

    /// The id of a transaction whose beginning a log lacks; no producer has it.
    package static let unknown = TransactionalID()

    package var description: String { text }

    package static func == (left: Self, right: Self) -> Bool {
        left.text.utf8.elementsEqual(right.text.utf8)
    }

    package static func < (left: Self, right: Self) -> Bool {
        left.text.utf8.lexicographicallyPrecedes(right.text.utf8)
    }

    package func hash(into hasher: inout Hasher) {
        // The hash of `String` is the same for all spellings, so a client could choose collisions.
        var text = text
        text.withUTF8 { unsafe hasher.combine(bytes: UnsafeRawBufferPointer($0)) }
    }

    /// Reads a u16 length and UTF-8.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        text = try reader.text()
        guard text.utf8.count <= Self.sizeMax else { throw ByteReader.Malformed() }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(UInt16(text.utf8.count))
        bytes += text.utf8
    }
}
