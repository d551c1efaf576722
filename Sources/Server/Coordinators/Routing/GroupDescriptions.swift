// SPDX-License-Identifier: Apache-2.0

package import GroupCore
public import Records

/// A group in a list.
public struct GroupListing: Sendable, Equatable {
    public var id: String
    /// `Empty`, `PreparingRebalance`, `CompletingRebalance`, `Assigning`, `Reconciling`, `Stable` or
    /// `Dead`, as in Kafka.
    public var state: String
    /// The protocol type: `consumer` for consumers, empty for a group that only has offsets.
    public var protocolType: String
    public var memberCount: Int
    /// The group protocol: `classic`, `consumer` or `share`.
    public var type = "classic"
}

/// A group as users see it.
public struct GroupDescription: Sendable, Equatable {
    public var id: String
    /// `Empty`, `PreparingRebalance`, `CompletingRebalance`, `Assigning`, `Reconciling`, `Stable` or
    /// `Dead`, as in Kafka.
    public var state: String
    /// The protocol type: `consumer` for consumers.
    public var protocolType: String
    /// The assignor that the members agreed on, or empty.
    public var protocolName: String
    /// The generation of a classic group, or the group epoch.
    public var generation: Int32
    /// Sorted by member id.
    public var members: [GroupMemberDescription]
    /// Committed offsets and their lag, by topic and partition.
    public var offsets: [GroupOffsetDescription]
    /// The group protocol: `classic`, `consumer` or `share`.
    public var type = "classic"
    /// The group epoch of the target assignment; `nil` in a classic group.
    public var assignmentEpoch: Int32?
    /// The partitions without a committed offset in the topics that the group reads, as if it had
    /// committed 0 in them.
    package var uncommitted: [GroupOffsetDescription] = []
}

/// A member of a group as users see it.
public struct GroupMemberDescription: Sendable, Equatable {
    public var id: String
    /// The name that a static member keeps over restarts.
    public var instanceID: String?
    public var clientID: String
    /// The address that the member connected from.
    public var clientHost: String
    /// The partitions that the member owns, by topic and number.
    ///
    /// Empty if the group's protocol type is not `consumer`.
    public var partitions: [OwnedPartition]
    /// The group protocol: `classic`, `consumer` or `share`.
    public var type = "classic"
    /// The member epoch; `nil` in a classic group.
    public var epoch: Int32?
    /// The member's target assignment; `nil` in a classic group.
    public var targetPartitions: [OwnedPartition]?
}

/// A partition that a member owns.
public struct OwnedPartition: Sendable, Hashable, Comparable {
    public var topic: String
    public var partition: Int

    /// The partition of these names.
    public init(topic: String, partition: Int) {
        self.topic = topic
        self.partition = partition
    }

    public static func < (left: OwnedPartition, right: OwnedPartition) -> Bool {
        (left.topic, left.partition) < (right.topic, right.partition)
    }
}

/// A group's committed offset and lag in a partition.
public struct GroupOffsetDescription: Sendable, Equatable {
    public var topic: String
    public var partition: Int
    /// The offset of the next record for the group.
    public var committedOffset: Offset
    /// The metadata that the consumer committed with the offset.
    public var metadata: String
    /// When it was committed.
    public var commitTime: Timestamp
    /// The bounds of the partition; `nil` if it is unavailable.
    public var logStartOffset: Offset?
    public var highWatermark: Offset?
    /// Readable records from the committed offset on; `nil` if the partition is unavailable.
    public var lag: Int64?
    /// How long ago the first such record arrived, in milliseconds; 0 without lag, `nil` like ``lag``
    /// and if a leader of an earlier release cannot tell.
    public var lagMilliseconds: Int64?
    /// The member that owns the partition now.
    public var memberID: String?
    /// The state in a share group, whose start offset is the ``committedOffset``; up to a second old.
    package var share: ShareState?
}

/// The result of an offset reset in one partition.
public struct OffsetReset: Sendable, Equatable {
    public var topic: String
    public var partition: Int
    /// The committed offset before the reset, if any.
    public var before: Offset?
    /// The committed offset after the reset.
    public var after: Offset
}
