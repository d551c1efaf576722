// SPDX-License-Identifier: Apache-2.0

public import Records

/// A point in time, by the monotonic and by the wall clock.
public struct GroupTime: Sendable, Equatable {
    /// The monotonic time in milliseconds, from any start; timeouts are measured by it.
    public var milliseconds: Int64
    /// The wall clock's time, which commits are stamped with.
    public var wallTime: Timestamp
    /// Whether the wall clock is good enough to delete offsets by their age.
    public var countsAge: Bool

    /// The time of these two clocks.
    public init(milliseconds: Int64, wallTime: Timestamp, countsAge: Bool = true) {
        self.milliseconds = milliseconds
        self.wallTime = wallTime
        self.countsAge = countsAge
    }
}

/// The caller's id for a request, which the answer repeats.
///
/// It is unique among the requests that wait.
public struct RequestID: RawRepresentable, Hashable, Sendable {
    public var rawValue: UInt64

    public init(rawValue: UInt64) { self.rawValue = rawValue }
    public init(_ value: UInt64) { rawValue = value }
}

/// The id of an append, which grows by one with each.
public struct AppendToken: RawRepresentable, Hashable, Comparable, Sendable {
    public var rawValue: UInt64

    public init(rawValue: UInt64) { self.rawValue = rawValue }

    @inlinable
    public static func < (left: AppendToken, right: AppendToken) -> Bool {
        left.rawValue < right.rawValue
    }
}

/// A request from a member or a tool.
public enum GroupRequest: Sendable, Equatable {
    case joinGroup(JoinGroup)
    case syncGroup(SyncGroup)
    case heartbeat(Heartbeat)
    case leaveGroup(LeaveGroup)
    case offsetCommit(OffsetCommit)
    case offsetFetch(OffsetFetch)
    case describeGroups(DescribeGroups)
    case listGroups(ListGroups)
    case deleteGroups(DeleteGroups)
    case offsetDelete(OffsetDelete)
    case consumerHeartbeat(ConsumerHeartbeat)
    case describeConsumerGroups(DescribeConsumerGroups)
    case shareState(ShareStateRequest)
}

/// An answer of the coordinator; its case is the request's.
public enum GroupResponse: Sendable, Equatable {
    case joinGroup(JoinGroup.Answer)
    case syncGroup(SyncGroup.Answer)
    case heartbeat(GroupError?)
    case leaveGroup(LeaveGroup.Answer)
    case offsetCommit(OffsetCommit.Answer)
    case offsetFetch(OffsetFetch.Answer)
    case describeGroups(DescribeGroups.Answer)
    case listGroups(ListGroups.Answer)
    case deleteGroups(DeleteGroups.Answer)
    case offsetDelete(OffsetDelete.Answer)
    case consumerHeartbeat(ConsumerHeartbeat.Answer)
    case describeConsumerGroups(DescribeConsumerGroups.Answer)
    case shareState(ShareStateRequest.Answer)
}

/// An event of a group, for logs and counters.
public enum GroupObservation: Sendable, Equatable {
    /// Members were asked to join again.
    case rebalanceBegan(group: String, generation: Int32, reason: RebalanceReason)
    /// All members have joined, or the coordinator has computed a target assignment.
    case generationBegan(group: String, generation: Int32, memberCount: Int, protocolName: String)
    /// Every member can have its assignment.
    case becameStable(group: String, generation: Int32)
    /// The last member is gone.
    case becameEmpty(group: String, generation: Int32)
    /// A member was removed from the group.
    case memberRemoved(group: String, memberID: String, reason: MemberRemovalReason)
    /// A group was removed, with its offsets.
    case groupRemoved(group: String)
    /// Offsets were deleted because of their age.
    case offsetsExpired(group: String, count: Int)
    /// Records of the group could not be made durable.
    case appendFailed(group: String)
}

/// Why members were asked to join again.
public enum RebalanceReason: String, Sendable, Equatable {
    case memberJoined = "member joined"
    case memberRejoined = "member rejoined"
    case memberLeft = "member left"
    case memberExpired = "member timed out"
    case memberDidNotSync = "member did not send SyncGroup"
    case assignmentNotStored = "failed to store the assignment"
}

/// Why a member is no longer in a group.
public enum MemberRemovalReason: String, Sendable, Equatable {
    case left = "left the group"
    case sessionTimeout = "session timeout expired"
    case rebalanceTimeout = "rebalance timeout expired"
    case syncTimeout = "SyncGroup not received in time"
    case replaced = "replaced by a member with the same instance id"
    case connectionClosed = "connection closed during JoinGroup"
    case groupFull = "group size limit reached"
    case epochOverflow = "group epoch limit reached"
}
