// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// A partition or a consumer group that stores a part of a transaction.
package enum Participant: Hashable, Comparable, Sendable, CustomStringConvertible {
    case partition(topic: UInt128, Int32)
    /// A group, by the UTF-8 of its id.
    case group([UInt8])

    /// The longest id of a group, in bytes.
    package static let groupSizeMax = 1024

    /// A consumer group; `nil` if its id is empty or too long.
    package init?(group id: String) {
        guard (1...Self.groupSizeMax).contains(id.utf8.count) else { return nil }
        self = .group(Array(id.utf8))
    }

    /// The id of the group; `nil` for a partition.
    package var groupID: String? {
        if case .group(let bytes) = self { String(decoding: bytes, as: UTF8.self) } else { nil }
    }

    package static func < (left: Self, right: Self) -> Bool {
        switch (left, right) {
        case (.partition(let topic, let number), .partition(let other, let otherNumber)):
            (topic, number) < (other, otherNumber)
        case (.partition, .group): true
        case (.group, .partition): false
        case (.group(let id), .group(let other)): id.lexicographicallyPrecedes(other)
        }
    }

    package var description: String {
        guard case .partition(let topic, let number) = self else { return "group \(groupID ?? "")" }
        let halves = [UInt64(topic >> 64), UInt64(truncatingIfNeeded: topic)]
        return "partition \(number) of the topic with the id "
            + halves.map { Hexadecimal.text($0, digits: 16) }.joined()
    }
}

/// Kind 1, a topic id and an i32 partition; or kind 2 and the text of a group's id.
extension Participant: ByteCodable {
    private enum Kind: UInt8, ByteCodable {
        case partition = 1
        case group = 2
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        switch try reader.read(Kind.self) {
        case .partition:
            self = .partition(topic: try reader.read(), try reader.read())
        case .group:
            self = try Participant(group: reader.read()).orMalformed()
        }
    }

    package func append(to bytes: inout [UInt8]) {
        switch self {
        case .partition(let topic, let number):
            bytes.write(Kind.partition)
            bytes.write(topic)
            bytes.write(number)
        case .group(let id):
            bytes.write(Kind.group)
            bytes.write(id, countedBy: UInt16.self)
        }
    }
}
