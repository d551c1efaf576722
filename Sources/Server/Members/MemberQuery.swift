// SPDX-License-Identifier: Apache-2.0

/// A query to the members of the cluster.
public struct MemberQuery: Sendable, Equatable {
    /// A member's reaction to a query.
    public enum News: Sendable, Equatable {
        /// A member has received the query.
        case acknowledged(String)
        /// A member has answered.
        case answered(String, payload: [UInt8])
    }

    /// A tag, and the regular expression that must match a part of its value.
    public struct TagFilter: Sendable, Equatable {
        public var tag: String
        public var expression: String

        /// A filter.
        public init(tag: String, expression: String) {
            self.tag = tag
            self.expression = expression
        }
    }

    /// The query's name, which tells members how to answer.
    public var name: String
    /// Any bytes.
    public var payload: [UInt8]
    /// The names of the members to ask; all when empty.
    public var members: [String]
    /// Only members whose tags match.
    public var tags: [TagFilter]
    /// Whether each member acknowledges the query.
    public var wantsAcknowledgements: Bool
    /// The number of other members that relay each answer.
    public var relayFactor: UInt8
    /// How long to wait for answers; `nil` derives it from the number of members.
    public var timeout: Duration?

    /// A query with these values.
    public init(
        name: String, payload: [UInt8] = [], members: [String] = [], tags: [TagFilter] = [],
        wantsAcknowledgements: Bool = false, relayFactor: UInt8 = 0, timeout: Duration? = nil
    ) {
        self.name = name
        self.payload = payload
        self.members = members
        self.tags = tags
        self.wantsAcknowledgements = wantsAcknowledgements
        self.relayFactor = relayFactor
        self.timeout = timeout
    }
}

/// The outcome of a join in which at least one address answered.
public struct JoinOutcome: Sendable, Equatable {
    /// An address that was not joined.
    public struct Failure: Sendable, Equatable {
        public var address: String
        /// The reason, as text for people.
        public var reason: String

        /// A failure.
        public init(address: String, reason: String) {
            self.address = address
            self.reason = reason
        }
    }

    /// The number of addresses that answered.
    public var joined: Int
    /// The addresses that were not joined.
    public var failures: [Failure]

    /// An outcome with these values.
    public init(joined: Int, failures: [Failure]) {
        self.joined = joined
        self.failures = failures
    }
}

/// A change of a key at all members.
public enum KeyAction: Sendable, Equatable {
    /// Add the key, so that members can decrypt with it.
    case install
    /// Encrypt with the key.
    case use
    /// Remove the key.
    case remove
}

/// The members' answers about keys, which name keys only by fingerprint.
public struct KeyOutcome: Sendable, Equatable {
    /// A key that members have.
    public struct Key: Sendable, Equatable {
        /// The first 16 hexadecimal digits of its SHA-256.
        public var fingerprint: String
        /// How many members have it.
        public var memberCount: Int
        /// How many members encrypt with it.
        public var primaryCount: Int

        /// A key.
        public init(fingerprint: String, memberCount: Int, primaryCount: Int) {
            self.fingerprint = fingerprint
            self.memberCount = memberCount
            self.primaryCount = primaryCount
        }
    }

    /// A member that did not carry out the request.
    public struct Failure: Sendable, Equatable {
        public var member: String
        /// The reason, as text for people.
        public var reason: String

        /// A failure.
        public init(member: String, reason: String) {
            self.member = member
            self.reason = reason
        }
    }

    /// The number of members that were asked.
    public var askedCount: Int
    /// The number of members that answered.
    public var answeredCount: Int
    /// The keys, sorted by fingerprint, if they were asked for.
    public var keys: [Key]
    /// The members that did not carry out the request.
    public var failures: [Failure]

    /// An outcome with these values.
    public init(
        askedCount: Int, answeredCount: Int, keys: [Key] = [], failures: [Failure] = []
    ) {
        self.askedCount = askedCount
        self.answeredCount = answeredCount
        self.keys = keys
        self.failures = failures
    }
}
