// SPDX-License-Identifier: Apache-2.0

/// Asks for groups of the consumer protocol, with their epochs and assignments.
public struct DescribeConsumerGroups: Sendable, Equatable {
    public var groupIDs: [String]
    /// Whether to find share groups instead.
    package var isShare = false

    public init(groupIDs: [String]) { self.groupIDs = groupIDs }

    /// A member as the protocol describes it.
    public struct Member: Sendable, Equatable {
        public var memberID: String
        public var instanceID: String?
        public var rackID: String?
        /// -2 for a static member that has left.
        public var memberEpoch: Int32
        public var clientID: String
        public var clientHost: String
        /// The subscribed topic names, without the matches of the pattern.
        public var topics: [String]
        public var pattern: String?
        public var assignment: [TopicAssignment]
        public var target: [TopicAssignment]
        /// The protocol that the member uses.
        public var type: GroupType
    }

    /// A group as the protocol describes it.
    public struct Group: Sendable, Equatable {
        public var groupID: String
        /// ``GroupError/groupIDNotFound`` for a classic group too.
        public var error: GroupError?
        public var state = GroupState.dead
        public var groupEpoch: Int32 = 0
        public var assignmentEpoch: Int32 = 0
        public var assignor = ""
        /// Sorted by member id.
        public var members: [Member] = []

        public init(groupID: String, error: GroupError?) {
            self.groupID = groupID
            self.error = error
        }
    }

    /// The groups in the request's order.
    public struct Answer: Sendable, Equatable {
        public var groups: [Group]

        public init(groups: [Group]) { self.groups = groups }
    }
}
