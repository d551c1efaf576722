// SPDX-License-Identifier: Apache-2.0

internal import Bytes
package import ClusterCore

/// The internal topic in which a cluster stores its consumer groups.
package enum GroupsTopic {
    package static let name = TopicName.internalPrefix + "groups"
    /// The topic's id, the same in every cluster.
    package static let id = TopicID.groupLog
    /// The number of partitions; it never changes, because consumer groups are assigned to
    /// partitions by hash.
    package static let partitionCount = 8
    /// The largest batch in bytes; all records of one request to a coordinator form one batch.
    package static let batchSizeMax = 64 << 20
    /// The segment size in bytes.
    ///
    /// Segments are small, so that old records are deleted soon after a snapshot has replaced them.
    package static let segmentSize = 1 << 20

    /// The topic's settings, which do not depend on the defaults for other topics.
    ///
    /// Records are synced before they are acknowledged, and deleted only after a snapshot has
    /// replaced them.
    package static let settings = [
        ("compression.type", "producer"), ("durability", "fsync"),
        ("max.message.bytes", "\(batchSizeMax)"), ("message.timestamp.type", "CreateTime"),
        ("retention.bytes", "-1"), ("retention.ms", "-1"), ("segment.bytes", "\(segmentSize)"),
    ].map { TopicOverride(name: $0.0, value: $0.1) }

    /// The partition that stores a consumer group.
    package static func partition(of group: String) -> Int {
        Int(CRC32C.checksum(Array(group.utf8)) % UInt32(partitionCount))
    }
}
