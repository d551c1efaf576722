// SPDX-License-Identifier: Apache-2.0

package import Participation
public import Records

/// A group's committed offset in a partition.
public struct CommittedOffset: Sendable, Hashable {
    /// The topic's id, so that a later topic with the same name starts without offsets; 0 if
    /// unknown.
    public var topicID: UInt128
    /// The offset of the next record for the group.
    public var offset: Offset
    /// The leader epoch of the last record that the consumer got; -1 if unknown.
    public var leaderEpoch: Int32
    /// The metadata that the consumer committed with the offset.
    public var metadata: String
    /// The coordinator's time at the commit.
    public var commitTime: Timestamp
    /// The time at which the offset expires, if the consumer set one: versions 2 to 4 can.
    public var expireTime: Timestamp?
    /// The round in which a mirror has imported the offset, from 1; `nil` for a local commit.
    package var importRound: UInt64?
    /// The source's offset from which this offset descends; `nil` if no mirror has recorded one.
    package var origin: MirrorOrigin?

    public init(
        topicID: UInt128, offset: Offset, leaderEpoch: Int32 = -1, metadata: String = "",
        commitTime: Timestamp, expireTime: Timestamp? = nil
    ) {
        self.topicID = topicID
        self.offset = offset
        self.leaderEpoch = leaderEpoch
        self.metadata = metadata
        self.commitTime = commitTime
        self.expireTime = expireTime
    }

    /// The value of ``topicID`` that stands for an unknown id.
    static let unknownTopicID: UInt128 = 0

    /// The topic's id; `nil` if unknown.
    var knownTopicID: UInt128? { topicID == Self.unknownTopicID ? nil : topicID }
}

/// Commits offsets.
///
/// The caller has checked that the topics and partitions exist.
public struct OffsetCommit: Sendable, Equatable {
    /// An offset to commit.
    public struct Entry: Sendable, Equatable {
        public var topic: String
        public var topicID: UInt128
        public var partition: Int32
        public var offset: Offset
        public var leaderEpoch: Int32
        public var metadata: String

        public init(
            topic: String, topicID: UInt128, partition: Int32, offset: Offset,
            leaderEpoch: Int32 = -1, metadata: String = ""
        ) {
            self.topic = topic
            self.topicID = topicID
            self.partition = partition
            self.offset = offset
            self.leaderEpoch = leaderEpoch
            self.metadata = metadata
        }
    }

    public var groupID: String
    /// The generation or member epoch; -1 for tools and for consumers outside of the group.
    public var generation: Int32
    public var memberID: String
    public var instanceID: String?
    /// Milliseconds for which to keep the offsets, in versions 2 to 4; `nil` for -1 and in other
    /// versions.
    public var retention: Int64?
    public var entries: [Entry]
    /// The transaction that the offsets are part of; `nil` if they count at once.
    package var claim: Claim?
    /// The round in which a mirror has read the offsets at its source; `nil` for a client's commit.
    ///
    /// Rounds are numbered from 1, and a later round has a higher number.
    package var importRound: UInt64?
    /// Whether an import sets the start offsets of a share group.
    package var isShare = false
    /// Whether an import also replaces positions that were stored here, if no member reads the topic.
    package var overwrites = false
    /// Whether an import records each offset as an origin, which needs feature level 15.
    package var recordsOrigins = false
    /// The change that a mirror makes instead of storing the offsets; it needs feature level 15.
    package var amendment: MirrorAmendment?

    public init(
        groupID: String, generation: Int32 = -1, memberID: String = "", instanceID: String? = nil,
        retention: Int64? = nil, entries: [Entry]
    ) {
        self.groupID = groupID
        self.generation = generation
        self.memberID = memberID
        self.instanceID = instanceID
        self.retention = retention
        self.entries = entries
    }

    /// Whether the sender names a generation or member epoch, as the members of a group do.
    var hasGeneration: Bool { generation >= 0 }

    /// The origin that an import stores with an entry.
    func origin(of entry: Entry) -> MirrorOrigin? {
        recordsOrigins ? MirrorOrigin(entry.offset) : nil
    }

    /// The error of each entry, in the request's order; `nil` for one that is durable.
    public struct Answer: Sendable, Equatable {
        public var errors: [GroupError?]
        /// The reason why the transaction takes no offsets; all entries have failed then.
        package var refusal: TransactionError?

        public init(errors: [GroupError?]) { self.errors = errors }
    }
}

/// Asks for committed offsets.
public struct OffsetFetch: Sendable, Equatable {
    /// Partitions of a topic.
    public struct Topic: Sendable, Equatable {
        public var name: String
        public var partitions: [Int32]

        public init(name: String, partitions: [Int32]) {
            self.name = name
            self.partitions = partitions
        }
    }

    public var groupID: String
    /// `nil` for all that the group has committed.
    public var topics: [Topic]?
    /// The member of the consumer protocol that asks; `nil` and -1 for other clients.
    public var memberID: String?
    public var memberEpoch: Int32 = -1
    /// Whether to mark the offsets that an open transaction has written too.
    package var requiresStable = false
    /// Whether to mark the topics that members may read.
    package var marksTopicsInUse = false
    /// Whether to return the start offsets of a share group instead.
    package var isShare = false

    public init(groupID: String, topics: [Topic]?) {
        self.groupID = groupID
        self.topics = topics
    }

    /// The committed offset of a partition; `nil` if there is none.
    public struct Row: Sendable, Equatable {
        public var partition: Int32
        public var committed: CommittedOffset?
        /// Whether an open transaction may replace the offset; only if the request asks for that.
        package var isUnstable = false

        public init(partition: Int32, committed: CommittedOffset?) {
            self.partition = partition
            self.committed = committed
        }
    }

    /// The committed offsets of a topic.
    public struct TopicRows: Sendable, Equatable {
        public var name: String
        public var rows: [Row]
        /// Whether members may read the topic; only if the request asks for that.
        package var isInUse = false

        public init(name: String, rows: [Row]) {
            self.name = name
            self.rows = rows
        }
    }

    /// The topics and partitions in the request's order, or by name and number.
    ///
    /// A group that does not exist has no committed offsets.
    public struct Answer: Sendable, Equatable {
        public var error: GroupError?
        public var topics: [TopicRows] = []

        public init(error: GroupError? = nil, topics: [TopicRows] = []) {
            self.error = error
            self.topics = topics
        }
    }
}

/// Deletes committed offsets of partitions that no member is subscribed to.
public struct OffsetDelete: Sendable, Equatable {
    /// A partition whose offset to delete.
    public struct Entry: Sendable, Equatable {
        public var topic: String
        public var partition: Int32

        public init(topic: String, partition: Int32) {
            self.topic = topic
            self.partition = partition
        }
    }

    public var groupID: String
    public var entries: [Entry]

    public init(groupID: String, entries: [Entry]) {
        self.groupID = groupID
        self.entries = entries
    }

    /// The error of each entry, in the request's order; `nil` for a deleted offset.
    public struct Answer: Sendable, Equatable {
        /// The error of the whole request; there are no others then.
        public var error: GroupError?
        public var errors: [GroupError?] = []

        public init(error: GroupError? = nil, errors: [GroupError?] = []) {
            self.error = error
            self.errors = errors
        }
    }
}
