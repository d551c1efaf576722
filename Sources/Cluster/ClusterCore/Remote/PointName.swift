// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// The name of a restore point among those of its cluster.
package struct PointName: Sendable, Hashable {
    /// Counts the points of the cluster, from 1.
    package var number: UInt64
    /// Tells the points of a cluster from those of a copy of it.
    package var random: UInt64

    package init(number: UInt64, random: UInt64) {
        self.number = number
        self.random = random
    }

    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(number: try reader.integer(), random: try reader.integer())
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendBigEndian(number)
        bytes.appendBigEndian(random)
    }
}
