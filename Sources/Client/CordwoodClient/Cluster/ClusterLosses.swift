// SPDX-License-Identifier: Apache-2.0

/// The losses of a cluster whose servers in part never come back.
public struct ClusterLosses: Sendable, Hashable {
    /// A partition that has lost the majority of its replicas.
    public struct Partition: Sendable, Hashable {
        /// The topic's name.
        public let topic: String
        /// The partition's number.
        public let number: Int
        /// The number of its replicas, lost ones included.
        public let replicaCount: Int
        /// The numbers of the servers that have a replica left.
        public let remainingServers: [Int]
        /// The server with the newest replica, from which the partition goes on; `nil` if none is
        /// left, so that it begins again without records.
        public let source: Int?
        /// The offset after the last record of that replica; later records are lost.
        public let endOffset: Int64
        /// Whether that replica is damaged, so that the partition cannot go on.
        public let isDamaged: Bool
        /// Whether the partition goes on from the newest restore point, up to ``endOffset``.
        package var isFromBucket = false
    }

    /// The numbers of the lost servers.
    public let servers: [Int]
    /// The server with the newest copy of the cluster's state, which may lack the latest changes;
    /// `nil` if the other servers can elect a controller.
    public let controller: Int?
    /// The partitions that have lost the majority of their replicas.
    public let partitions: [Partition]
    /// The topics of the newest restore point that the remaining servers have never heard of.
    package var topicsOnlyInBucket: [String] = []
    /// The records that the bucket lacks of partitions that would continue from it, as text for people.
    package var missingInBucket: [String] = []
}
