// SPDX-License-Identifier: Apache-2.0

/// Joins, stays in or leaves a group with the consumer protocol (KIP-848).
///
/// A field that is `nil` has not changed since the member's last heartbeat.
public struct ConsumerHeartbeat: Sendable, Equatable {
    /// The epoch with which a member joins.
    public static let joinEpoch: Int32 = 0
    /// The epoch with which a member leaves.
    public static let leaveEpoch: Int32 = -1
    /// The epoch with which a static member leaves its partitions to a successor.
    public static let staticLeaveEpoch: Int32 = -2

    /// The topics that match a pattern and that the member may describe.
    public struct Resolution: Sendable, Equatable {
        public var pattern: String
        public var topics: [String]

        public init(pattern: String, topics: [String]) {
            self.pattern = pattern
            self.topics = topics
        }
    }

    public var groupID: String
    /// Empty in a join to have the coordinator choose an id.
    public var memberID: String
    public var memberEpoch: Int32
    public var instanceID: String?
    public var rackID: String?
    public var clientID: String
    public var clientHost: String
    /// Milliseconds that the member may take to revoke partitions; required in a join.
    public var rebalanceTimeout: Int64?
    /// The subscribed topic names; a join requires these or a pattern.
    public var topics: [String]?
    /// The subscribed regular expression; empty to remove it.
    public var pattern: String?
    /// The name of the preferred ``Assignor``.
    public var assignor: String?
    /// The partitions that the member owns, in any order.
    public var owned: [GroupPartition]?

    /// The group's own session timeout in milliseconds; `nil` for the coordinator's default.
    public var sessionTimeout: Int64?
    /// The group's own heartbeat interval in milliseconds; `nil` for the coordinator's default.
    public var heartbeatInterval: Int64?
    /// A number that changes whenever this server's topics or access rules do.
    public var metadataVersion: UInt64 = 0
    /// The reply to ``Answer/patternToResolve``, from metadata no older than ``metadataVersion``.
    public var resolution: Resolution?
    /// Whether the member belongs to a share group; it then has no instance id, pattern or partitions.
    package var isShare = false

    public init(
        groupID: String, memberID: String, memberEpoch: Int32, instanceID: String? = nil,
        rackID: String? = nil, clientID: String = "", clientHost: String = "",
        rebalanceTimeout: Int64? = nil, topics: [String]? = nil, pattern: String? = nil,
        assignor: String? = nil, owned: [GroupPartition]? = nil
    ) {
        self.groupID = groupID
        self.memberID = memberID
        self.memberEpoch = memberEpoch
        self.instanceID = instanceID
        self.rackID = rackID
        self.clientID = clientID
        self.clientHost = clientHost
        self.rebalanceTimeout = rebalanceTimeout
        self.topics = topics
        self.pattern = pattern
        self.assignor = assignor
        self.owned = owned
    }

    /// The member's epoch and assignment, or an error.
    public struct Answer: Sendable, Equatable {
        public var error: GroupError?
        /// An explanation of the error for the user.
        public var errorMessage: String?
        public var memberID = ""
        public var memberEpoch: Int32 = 0
        /// Milliseconds until the next heartbeat.
        public var heartbeatInterval: Int64 = 0
        /// Milliseconds without a heartbeat after which the member is removed.
        public var sessionTimeout: Int64 = 0
        /// All partitions that the member may own; `nil` if it has acknowledged them.
        public var assignment: [TopicAssignment]?
        /// A pattern for the caller to resolve before it repeats the request, which had no effect.
        ///
        /// The error is ``GroupError/coordinatorLoadInProgress`` then.
        public var patternToResolve: String?

        public init(error: GroupError?, message: String? = nil) {
            self.error = error
            errorMessage = message
        }
    }
}

extension ConsumerHeartbeat {
    /// The longest pattern in bytes.
    public static let patternSizeMax = 32_767
    /// The most topic names in a subscription.
    public static let topicsMax = 100_000

    var isJoin: Bool { memberEpoch == Self.joinEpoch }

    /// Checks the request without regard to the group; `nil` if it is valid.
    var refusal: Answer? {
        if let violation { return Answer(error: .invalidRequest, message: violation) }
        guard let assignor, Assignor(rawValue: assignor) == nil else { return nil }
        let names = Assignor.allCases.map(\.rawValue).joined(separator: ", ")
        return Answer(
            error: .unsupportedAssignor,
            message: "assignor \(assignor) is not supported; supported assignors: \(names)")
    }

    private var violation: String? {
        let texts = [groupID, memberID, instanceID, rackID, clientID, clientHost, assignor]
        if groupID.isEmpty { return "the group id must not be empty" }
        if memberID.isEmpty, !isJoin { return "the member id must not be empty" }
        if instanceID == "" { return "the instance id must not be empty" }
        if memberEpoch < Self.staticLeaveEpoch { return "member epoch \(memberEpoch) is invalid" }
        if (topics?.count ?? 0) > Self.topicsMax {
            return "a subscription is limited to \(Self.topicsMax) topics"
        }
        if !(texts.compactMap(\.self) + (topics ?? [])).allSatisfy(Group.allows) {
            return "ids and names are limited to \(Group.textSizeMax) bytes"
        }
        if (pattern?.utf8.count ?? 0) > Self.patternSizeMax {
            return "a pattern is limited to \(Self.patternSizeMax) bytes"
        }
        if (rebalanceTimeout ?? 0) < 0 { return "the rebalance timeout must not be negative" }
        guard isJoin else { return nil }
        if rebalanceTimeout == nil, !isShare {
            return "a joining member must send its rebalance timeout"
        }
        if topics == nil, pattern == nil { return "a joining member must send topics or a pattern" }
        return owned?.isEmpty == false ? "a joining member must not own partitions" : nil
    }
}
