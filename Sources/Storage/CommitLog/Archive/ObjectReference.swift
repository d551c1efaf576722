// SPDX-License-Identifier: Apache-2.0

package import Bytes
package import Records

/// An object of a log's archive, with the size and the checksum of the part that describes it.
package struct ObjectReference: Hashable, ByteCodable {
    /// The upload that has written an object; the committed uploads of a log ascend.
    package struct Serial: Sendable, Hashable, Comparable {
        package var term: Term
        package var sequence: UInt64

        package init(term: Term, sequence: UInt64) {
            self.term = term
            self.sequence = sequence
        }

        /// The serial of the next upload, by the leader of a term.
        package func next(in term: Term) -> Serial {
            Serial(term: term, sequence: term == self.term ? sequence + 1 : 1)
        }

        /// Whether a follower has written the object, for a manifest of its leader; uploads count from 1.
        package var isRescue: Bool { sequence == 0 }

        package static func < (left: Self, right: Self) -> Bool {
            (left.term, left.sequence) < (right.term, right.sequence)
        }
    }

    /// The limit of a description in bytes, which is read into memory whole.
    package static let sizeMax = 64 << 20

    package var serial: Serial
    /// The cluster in whose folder the object is.
    package var cluster: UInt128
    /// Tells the objects of one serial apart.
    package var random: UInt64
    package var size = 0
    package var checksum: UInt32 = 0

    package init(serial: Serial, cluster: UInt128, random: UInt64) {
        self.serial = serial
        self.cluster = cluster
        self.random = random
    }

    /// Takes the size and the checksum of the object's description.
    package mutating func describe(_ bytes: [UInt8]) {
        (size, checksum) = (bytes.count, CRC32C.checksum(bytes))
    }

    /// Reads 48 bytes: term, sequence, cluster, random, size and checksum.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        serial = Serial(term: Term(try reader.integer(UInt64.self)), sequence: try reader.integer())
        (cluster, random) = (try reader.integer(), try reader.integer())
        (size, checksum) = (Int(try reader.integer(UInt32.self)), try reader.integer())
        guard serial.term <= .max, serial.sequence < .max, (1...Self.sizeMax).contains(size) else {
            throw ByteReader.Malformed()
        }
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(serial.term.rawValue)
        bytes.appendBigEndian(serial.sequence)
        bytes.appendBigEndian(cluster)
        bytes.appendBigEndian(random)
        bytes.appendBigEndian(UInt32(size))
        bytes.appendBigEndian(checksum)
    }
}
