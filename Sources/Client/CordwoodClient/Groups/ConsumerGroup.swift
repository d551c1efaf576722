// SPDX-License-Identifier: Apache-2.0

public import Records

/// A consumer group: programs that share the partitions of topics, with their committed offsets.
///
/// Its members are Kafka clients, or instances of ``GroupConsumer``.
public struct ConsumerGroup: Sendable, Hashable {
    /// The name, which members call `group.id`.
    public let name: String
    /// The state of the group.
    public let state: State
    /// The protocol type: `consumer`, another name that the members agreed on, or empty for a group
    /// that only committed offsets.
    public let protocolType: String
    /// The number of members.
    public let memberCount: Int
    /// The node that coordinates the group.
    public let coordinator: Coordinator
    /// The group protocol: `classic`, `consumer` (KIP-848) or `share` (KIP-932).
    public internal(set) var type = "classic"

    package var isShare: Bool { type == "share" }

    /// The state of a group, by Kafka's name; newer servers may send more states.
    public struct State: RawRepresentable, Sendable, Hashable {
        /// The name, such as `Stable`.
        public let rawValue: String

        /// Creates a state from its name, known to this version or not.
        public init(rawValue: String) { self.rawValue = rawValue }

        /// No members; offsets may be committed.
        public static let empty = Self(rawValue: "Empty")
        /// A rebalance has begun: the group waits for all members to join.
        public static let preparingRebalance = Self(rawValue: "PreparingRebalance")
        /// All members have joined; the group's leader assigns the partitions.
        public static let completingRebalance = Self(rawValue: "CompletingRebalance")
        /// The target assignment of a group of the type `consumer` is out of date.
        public static let assigning = Self(rawValue: "Assigning")
        /// Members of a group of the type `consumer` are moving to their target assignments.
        public static let reconciling = Self(rawValue: "Reconciling")
        /// All members have their assignment and consume.
        public static let stable = Self(rawValue: "Stable")
        /// The group is being deleted.
        public static let dead = Self(rawValue: "Dead")
    }

    /// A node that coordinates groups.
    public struct Coordinator: Sendable, Hashable {
        /// The node's name.
        public let nodeID: String
        /// The address for this library's clients, as `host:port`.
        public let address: String
    }
}

/// A group with its members and offsets, at one moment.
public struct GroupDescription: Sendable, Hashable {
    /// The group.
    public let group: ConsumerGroup
    /// The assignment strategy, such as `range`; empty without members.
    public let assignor: String
    /// The generation or group epoch, which grows with each rebalance.
    public let generation: Int
    /// The members, by id.
    public let members: [GroupMember]
    /// The partitions that were committed or assigned, by topic and number.
    public let offsets: [GroupOffset]
    /// The group epoch of the target assignments; `nil` for a classic group.
    public internal(set) var assignmentEpoch: Int?
}

/// A member of a group.
public struct GroupMember: Sendable, Hashable {
    /// The member id.
    public let id: String
    /// The instance id of a static member, which survives restarts; `nil` for dynamic members.
    public let instanceID: String?
    /// The client id that the member's program chose.
    public let clientID: String
    /// The address that the member connected from.
    public let clientHost: String
    /// The assigned partitions, by topic and number.
    public let assignment: [GroupPartition]
    /// The member's protocol: `classic`, `consumer` or `share`.
    public internal(set) var type = "classic"
    /// The member epoch; `nil` in a classic group.
    public internal(set) var epoch: Int?
    /// The partitions that the member will own after the rebalance; `nil` in a classic group.
    public internal(set) var targetAssignment: [GroupPartition]?
}

/// A partition, by its topic's name.
public struct GroupPartition: Sendable, Hashable, Comparable {
    /// The topic's name.
    public let topic: String
    /// The partition's number.
    public let partition: Int

    /// Creates the name of a partition.
    public init(topic: String, partition: Int) {
        self.topic = topic
        self.partition = partition
    }

    /// Orders by topic, then by number.
    public static func < (left: Self, right: Self) -> Bool {
        (left.topic, left.partition) < (right.topic, right.partition)
    }
}

/// The committed offset and the lag of a group in one partition.
public struct GroupOffset: Sendable, Hashable {
    /// The topic's name.
    public let topic: String
    /// The partition's number.
    public let partition: Int
    /// The offset of the next record to consume; `nil` where none was committed.
    ///
    /// In a share group it is the start offset, before which all records are finished.
    public let committedOffset: Offset?
    /// The metadata that the member sent with the commit.
    public let metadata: String
    /// The time of the commit.
    public let commitTime: Timestamp?
    /// The first offset that the partition still holds; `nil` if the partition was deleted.
    public let logStartOffset: Offset?
    /// The offset after the last record that readers may see; `nil` if the partition was deleted.
    public let highWatermark: Offset?
    /// The number of records left to consume, all without a committed offset; `nil` if it is unknown.
    public let lag: Int?
    /// The age of the first of these records; zero without any, `nil` if unknown.
    public let lagTime: Duration?
    /// The member that the partition is assigned to.
    public let memberID: String?
    /// The counts of a share group; `nil` in other groups.
    package var share: ShareCounts?
}

/// The numbers of records of a share group in one partition.
package struct ShareCounts: Sendable, Hashable {
    /// Records that were delivered and are not finished.
    package let inFlight: Int64
    /// Records in flight that wait for their dead letters to be written.
    package let pendingDeadLetters: Int64
    package let rejected: Int64
    /// Records that have reached the delivery limit.
    package let exhausted: Int64
    package let deadLetters: Int64
}

/// A topic and some or all of its partitions.
public struct TopicPartitions: Sendable, Hashable, ExpressibleByStringLiteral {
    /// The topic's name.
    public var topic: String
    /// The partitions' numbers; all when `nil`.
    public var partitions: [Int]?

    /// Creates a selection of a topic's partitions.
    public init(_ topic: String, partitions: [Int]? = nil) {
        self.topic = topic
        self.partitions = partitions
    }

    /// Selects all partitions of a topic.
    public init(stringLiteral topic: String) { self.init(topic) }
}

/// The position to reset a group's offsets to.
public enum OffsetTarget: Sendable, Hashable {
    /// This position in each partition, limited to the partition's bounds.
    case position(StartPosition)
    /// The first record from this long ago or later, by the server's clock.
    case ago(Duration)
    /// The committed offset plus this number, which may be negative, limited to the partition's
    /// bounds.
    case shift(Int)
}

/// The change that a reset made to one committed offset.
public struct OffsetReset: Sendable, Hashable {
    /// The topic's name.
    public let topic: String
    /// The partition's number.
    public let partition: Int
    /// The previous committed offset; `nil` if none was committed.
    public let before: Offset?
    /// The new committed offset.
    public let after: Offset
}
