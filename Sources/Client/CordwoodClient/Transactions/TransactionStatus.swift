// SPDX-License-Identifier: Apache-2.0

internal import LogAPI
public import Records

/// A transactional id, and its transaction if one is open or ending.
public struct TransactionStatus: Sendable, Hashable {
    /// The `transactional.id` of the producer; empty for a mirrored transaction.
    public let id: String
    /// The state of the latest transaction.
    public let state: State
    /// The id of the current producer.
    public let producerID: Int64
    /// The epoch of the current producer.
    public let producerEpoch: Int
    /// The time after which an open transaction is aborted.
    public let timeout: Duration
    /// The start of the transaction; `nil` if none is open or ending.
    public let startTime: Timestamp?
    /// The time since the start, by the server's clock.
    public let age: Duration?
    /// The partitions of the transaction that the caller may describe, by topic and number.
    public let partitions: [GroupPartition]
    /// The groups whose offsets the transaction commits, as far as the caller may describe them.
    public let groups: [String]
    /// The name of the node that coordinates the id; `nil` in a ``TransactionList``.
    public let coordinator: String?
    /// The mirror that has copied the transaction; `nil` for a transaction of this cluster.
    public let mirror: String?

    /// The state of a transaction, by Kafka's name; newer servers may send more states.
    public struct State: RawRepresentable, Sendable, Hashable {
        /// The name, such as `Ongoing`.
        public let rawValue: String

        /// Creates a state from its name, known to this version or not.
        public init(rawValue: String) { self.rawValue = rawValue }

        /// The producer has had no transaction since it was initialized.
        public static let empty = Self(rawValue: "Empty")
        /// A transaction is open.
        public static let ongoing = Self(rawValue: "Ongoing")
        /// The commit is decided, and the partitions and groups are being told.
        public static let prepareCommit = Self(rawValue: "PrepareCommit")
        /// The abort is decided, and the partitions and groups are being told.
        public static let prepareAbort = Self(rawValue: "PrepareAbort")
        /// The latest transaction was committed.
        public static let completeCommit = Self(rawValue: "CompleteCommit")
        /// The latest transaction was aborted.
        public static let completeAbort = Self(rawValue: "CompleteAbort")
        /// A transaction of a mirror's source is open, and only that source can end it.
        public static let mirrored = Self(rawValue: "Mirrored")
    }
}

/// The transactional ids of a cluster.
public struct TransactionList: Sendable, Hashable {
    /// The ids in ascending order, and then the mirrored transactions.
    public let transactions: [TransactionStatus]
    /// Whether some ids were left out, because a response ends at about 3 MiB, or because a server
    /// has not reported its mirrored transactions.
    public let hasMore: Bool
}

extension TransactionStatus {
    init(_ message: Cordwood_V1_Transaction, coordinator: String = "") {
        self.init(
            id: message.id, state: State(rawValue: message.state), producerID: message.producerID,
            producerEpoch: Int(message.producerEpoch), timeout: .milliseconds(message.timeoutMs),
            startTime: message.hasStartTimeMs ? Timestamp(milliseconds: message.startTimeMs) : nil,
            age: message.hasAgeMs ? .milliseconds(message.ageMs) : nil,
            partitions: message.topics.flatMap { topic in
                topic.partitions.map { GroupPartition(topic: topic.topic, partition: Int($0)) }
            },
            groups: message.groups, coordinator: coordinator.isEmpty ? nil : coordinator,
            mirror: message.mirror.isEmpty ? nil : message.mirror)
    }
}
