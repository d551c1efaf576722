// SPDX-License-Identifier: Apache-2.0

internal import Participation

/// The settings of the group coordinator.
///
/// Times are in milliseconds.
public struct GroupSettings: Sendable, Equatable {
    /// The least session timeout that a member may ask for: a shorter one could expire in a pause
    /// of the client's runtime.
    public var sessionTimeoutMin: Int64 = 6000
    /// The greatest session timeout that a member may ask for: how long a dead member may hold up its
    /// partitions.
    public var sessionTimeoutMax: Int64 = 1_800_000
    /// How long an empty group waits for further members before its first generation.
    ///
    /// Members that are started together then share one rebalance instead of one each. Kafka waits
    /// 3 s, a noticeable delay at each start from a terminal. Half a second is enough for processes
    /// that one command starts, and each further member extends the wait.
    public var initialRebalanceDelay: Int64 = 500
    /// How long a member without a known id may wait for a generation: it cannot send heartbeats.
    public var newMemberJoinTimeout: Int64 = 300_000
    /// The session timeout of the consumer protocol, unless the group has its own.
    public var consumerSessionTimeout: Int64 = 45_000
    /// The heartbeat interval of the consumer protocol, unless the group has its own.
    ///
    /// It bounds the time until a member learns of a rebalance. Kafka uses 5 s; an unchanged
    /// heartbeat writes nothing, so a shorter interval costs little.
    public var consumerHeartbeatInterval: Int64 = 1000
    /// The heartbeat interval of members that have not reached their target assignment.
    public var reconcilingHeartbeatInterval: Int64 = 250
    /// The least time between two target assignments of a group, so that changes share one.
    public var assignmentInterval: Int64 = 1000
    /// How long a group without members and offsets is kept.
    public var emptyGroupRetention: Int64 = 600_000
    /// How long the offsets of a group without members are kept; `nil` for as long as their topic.
    public var offsetRetention: Int64?
    /// How often offsets are checked for expiry.
    public var offsetRetentionCheckInterval: Int64 = 600_000
    /// The most groups.
    public var groupsMax = 100_000
    /// The most members of a group, and the most ids given to members that have not joined yet.
    public var membersMax = 1000
    /// The most bytes that are kept for the members of a group: their metadata and assignments.
    public var memberBytesMax = 32 << 20
    /// The most partitions with a committed offset in a group.
    public var offsetsMax = 100_000
    /// The most bytes of a group's committed offsets, as records: the most that one request can write
    /// or delete.
    public var offsetBytesMax = 32 << 20
    /// The most bytes of the metadata beside a committed offset, in UTF-8.
    public var offsetMetadataSizeMax = 4096
    /// The most memory of all groups, in bytes: see ``GroupCore/footprint``.
    package var footprintMax = Int.max
    /// How often the coordinators of transactions are asked about old pending offsets.
    package var inquiryInterval = InquirySchedule.defaultInterval

    /// The default settings.
    public init() {}
}
