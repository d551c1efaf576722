// SPDX-License-Identifier: Apache-2.0

/// The error of a group request.
///
/// The raw value is the error code of Kafka's protocol.
public enum GroupError: Int16, Error, Sendable, Hashable, CaseIterable {
    /// The metadata beside a committed offset is too long.
    case offsetMetadataTooLarge = 12
    /// The records have not been replayed yet.
    case coordinatorLoadInProgress = 14
    /// Something could not be made durable, or the group is being deleted.
    case coordinatorNotAvailable = 15
    /// Another server coordinates the group.
    case notCoordinator = 16
    /// The generation is not the group's current one.
    case illegalGeneration = 22
    /// The member supports no protocol that all others support, or names another than the group's.
    case inconsistentGroupProtocol = 23
    /// The group's id is empty.
    case invalidGroupID = 24
    /// The group has no such member.
    case unknownMemberID = 25
    /// The session timeout is outside of what the coordinator allows.
    case invalidSessionTimeout = 26
    /// A rebalance began: join again.
    case rebalanceInProgress = 27
    /// The group or its coordinator has no room for more committed offsets.
    case invalidCommitOffsetSize = 28
    /// A field has an invalid value.
    case invalidRequest = 42
    /// The group has members.
    case nonEmptyGroup = 68
    /// The group does not exist.
    case groupIDNotFound = 69
    /// Join again with the member id of the answer.
    case memberIDRequired = 79
    /// The group has no room for another member, or its coordinator for another group.
    case groupMaxSizeReached = 81
    /// Another member took over the instance id.
    case fencedInstanceID = 82
    /// Members are subscribed to the topic.
    case groupSubscribedToTopic = 86
    /// The member's epoch is not valid: give up all partitions and join again.
    case fencedMemberEpoch = 110
    /// A member that has not left holds the instance id.
    case unreleasedInstanceID = 111
    /// The assignor is unknown.
    case unsupportedAssignor = 112
    /// The epoch is outdated: retry with that of the next heartbeat.
    case staleMemberEpoch = 113
}

/// The protocols of groups and their members, with Kafka's names.
public enum GroupType: String, Sendable, Hashable, CaseIterable {
    /// All members join each generation, and their leader assigns the partitions.
    case classic
    /// The coordinator assigns the partitions and moves them incrementally (KIP-848).
    case consumer
}

/// The states of a group, with Kafka's names.
public enum GroupState: String, Sendable, Hashable, CaseIterable {
    /// No members; perhaps offsets.
    case empty = "Empty"
    /// A rebalance has begun: members must join.
    case preparingRebalance = "PreparingRebalance"
    /// All have joined: the leader must send the assignments.
    case completingRebalance = "CompletingRebalance"
    /// The target assignment is older than the group epoch.
    case assigning = "Assigning"
    /// Some members have not reached their target assignment.
    case reconciling = "Reconciling"
    /// Every member has its assignment.
    case stable = "Stable"
    /// The group is being deleted, or does not exist.
    case dead = "Dead"
}
