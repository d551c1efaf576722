// SPDX-License-Identifier: Apache-2.0

/// Asks for groups with their members.
public struct DescribeGroups: Sendable, Equatable {
    public var groupIDs: [String]

    public init(groupIDs: [String]) { self.groupIDs = groupIDs }

    /// A member as the protocol describes it.
    public struct Member: Sendable, Equatable {
        public var memberID: String
        public var instanceID: String?
        public var clientID: String
        public var clientHost: String
        /// The member's metadata for the chosen protocol; empty unless the group is stable.
        public var metadata: [UInt8]
        /// Empty unless the group is stable.
        public var assignment: [UInt8]
    }

    /// A group as the protocol describes it.
    public struct Group: Sendable, Equatable {
        public var groupID: String
        /// ``GroupError/groupIDNotFound`` for a group that does not exist: versions before 6 only
        /// say that it is dead.
        public var error: GroupError?
        public var state: GroupState
        public var protocolType: String
        /// Empty unless the group is stable.
        public var protocolName: String
        /// Sorted by member id.
        public var members: [Member]
    }

    /// The groups in the request's order.
    public struct Answer: Sendable, Equatable {
        public var groups: [Group]

        public init(groups: [Group]) { self.groups = groups }
    }
}

/// Asks for a list of the groups.
public struct ListGroups: Sendable, Equatable {
    /// Names of states to list, in upper or lower case; all if empty.
    public var states: [String]
    /// Names of group types to list, in upper or lower case; all if empty.
    public var types: [String]

    public init(states: [String] = [], types: [String] = []) {
        self.states = states
        self.types = types
    }

    /// A group of the list.
    public struct Group: Sendable, Equatable {
        public var groupID: String
        public var protocolType: String
        public var state: GroupState
        public var memberCount: Int
        /// For a share group the closest type, ``GroupType/consumer``; its protocol type is `share`.
        public var type = GroupType.classic
        package var isShare = false

        /// The name of the type: `classic`, `consumer` or `share`.
        package var typeName: String { isShare ? ConsumerGroup.shareType : type.rawValue }
    }

    /// The groups, sorted by id.
    public struct Answer: Sendable, Equatable {
        /// The error of the whole request; there are no groups then.
        public var error: GroupError?
        public var groups: [Group]

        public init(error: GroupError?, groups: [Group]) {
            self.error = error
            self.groups = groups
        }

        /// The name of the classic type.
        @available(*, deprecated, message: "use the type of each group")
        public static let type = "classic"
    }
}

/// Deletes groups without members, with their offsets.
public struct DeleteGroups: Sendable, Equatable {
    public var groupIDs: [String]

    public init(groupIDs: [String]) { self.groupIDs = groupIDs }

    /// The error of each group, in the request's order; `nil` for a deleted group.
    public struct Answer: Sendable, Equatable {
        public var errors: [GroupError?]

        public init(errors: [GroupError?]) { self.errors = errors }
    }
}

/// A group with its members and offsets, for tools that measure its lag.
public struct GroupOverview: Sendable, Equatable {
    /// A member and its partitions.
    public struct Member: Sendable, Equatable {
        public var memberID: String
        public var instanceID: String?
        public var clientID: String
        public var clientHost: String
        /// Sorted by topic and number; in a classic group, only for consumers and while it is stable.
        public var partitions: [TopicPartition]
        public var type = GroupType.classic
        /// `nil` in a classic group, where the following fields are empty.
        public var epoch: Int32?
        public var target: [TopicPartition] = []
        public var topics: [String] = []
        public var pattern: String?
    }

    /// The committed offset of a partition.
    public struct Commit: Sendable, Equatable {
        public var partition: TopicPartition
        public var committed: CommittedOffset
        /// The state in a share group, whose start offset counts as committed.
        package var share: ShareState?
    }

    public var groupID: String
    public var state: GroupState
    public var protocolType: String
    /// The protocol of the generation, or the assignor.
    public var protocolName: String
    /// The generation, or the group epoch.
    public var generation: Int32
    /// Sorted by member id.
    public var members: [Member]
    /// Sorted by topic and number.
    public var commits: [Commit]
    public var type = GroupType.classic
    /// `nil` in a classic group.
    public var assignmentEpoch: Int32?
    /// The topics that consumers in the group are subscribed to.
    package var subscribedTopics: Set<String> = []
    package var isShare = false
}

/// A partition by its topic's name.
public struct TopicPartition: Sendable, Hashable, Comparable {
    public var topic: String
    public var partition: Int32

    public init(topic: String, partition: Int32) {
        self.topic = topic
        self.partition = partition
    }

    public static func < (left: TopicPartition, right: TopicPartition) -> Bool {
        (left.topic, left.partition) < (right.topic, right.partition)
    }
}
