// SPDX-License-Identifier: Apache-2.0

package import Records
package import Replication

/// The committed offset of a consumer group in a partition, or the start offset of a share group.
package struct GroupPosition: Sendable, Equatable {
    package var group: String
    /// The Raft group of the partition.
    package var partition: RaftGroupID
    package var offset: Offset
    /// The number of later offsets that a share group has finished.
    package var finishedCount: Int64

    /// The number that stands for the partitions of a topic in which the group has no offset.
    ///
    /// It follows the group's positions in that topic. Earlier releases skip it as an unknown partition.
    static let uncommitted = UInt32(Int32.max)

    package init(group: String, partition: RaftGroupID, offset: Offset, finishedCount: Int64 = 0) {
        self.group = group
        self.partition = partition
        self.offset = offset
        self.finishedCount = finishedCount
    }
}
