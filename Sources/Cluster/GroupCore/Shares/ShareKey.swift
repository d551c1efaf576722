// SPDX-License-Identifier: Apache-2.0

package import Bytes

/// Names a share partition: a partition as one share group consumes it.
package struct ShareKey: Hashable, ByteCodable {
    private let id: HashedID
    package let partition: GroupPartition

    package init(group: String, _ partition: GroupPartition) {
        id = HashedID(group)
        self.partition = partition
    }

    package var group: String { id.text }

    /// Reads the text of the group id, a u128 topic id and an i32 partition.
    package init(_ reader: inout ByteReader) throws(ByteReader.Malformed) {
        self.init(
            group: try reader.requiredText(),
            GroupPartition(topicID: try reader.integer(), partition: try reader.nonNegative()))
    }

    package func append(to bytes: inout [UInt8]) {
        bytes.appendText(group)
        bytes.appendBigEndian(partition.topicID)
        bytes.appendBigEndian(partition.partition)
    }
}
