// SPDX-License-Identifier: Apache-2.0

/// A key whose equality and order are those of its encoded form.
///
/// Kafka compares ids byte by byte. The operators of `String` compare by canonical equivalence, and so
/// would merge the groups `"\u{e9}"` and `"e\u{301}"`.
protocol ExactKey: Sendable {
    func isSame(as other: Self) -> Bool
    func precedes(_ other: Self) -> Bool
}

extension String: ExactKey {
    func isSame(as other: String) -> Bool { utf8.elementsEqual(other.utf8) }
    func precedes(_ other: String) -> Bool { utf8.lexicographicallyPrecedes(other.utf8) }
}

extension Int32: ExactKey {
    func isSame(as other: Int32) -> Bool { self == other }
    func precedes(_ other: Int32) -> Bool { self < other }
}

extension GroupPartition: ExactKey {
    func isSame(as other: GroupPartition) -> Bool { self == other }
    func precedes(_ other: GroupPartition) -> Bool { self < other }
}

/// An id as the key of a dictionary or set, compared byte by byte.
package struct HashedID: Hashable, Sendable {
    let text: String

    package init(_ text: String) { self.text = text }

    package static func == (left: HashedID, right: HashedID) -> Bool {
        left.text.isSame(as: right.text)
    }

    package func hash(into hasher: inout Hasher) {
        // The hash of `String` is the same for all spellings, so a client could choose collisions.
        for byte in text.utf8 { hasher.combine(byte) }
    }
}
