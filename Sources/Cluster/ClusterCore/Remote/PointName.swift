// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// The name of a restore point, which is unique within its cluster.
package struct PointName: Sendable, Hashable {
    /// Counts the points of the cluster, from 1.
    package var number: UInt64
    /// Distinguishes a cluster's points from the points that a clone of the cluster writes.
    package var random: UInt64

    package init(number: UInt64, random: UInt64) {
        self.number = number
        self.random = random
    }
}

extension PointName: ByteCodable {
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        number = try reader.read()
        random = try reader.read()
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.write(number)
        bytes.write(random)
    }
}
