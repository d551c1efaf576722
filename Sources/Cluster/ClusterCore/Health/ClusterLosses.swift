// SPDX-License-Identifier: Apache-2.0

/// The losses of a cluster without servers that never come back.
public struct ClusterLosses: Sendable, Equatable {
    /// A partition whose remaining replicas cannot elect a leader.
    public struct Partition: Sendable, Equatable {
        /// The topic's name, and the partition's number.
        public var topic: String
        public var number: Int
        /// The number of its replicas, lost ones included.
        public var replicaCount: Int
        /// The servers that have a replica left.
        public var remaining: [UInt32]
        /// The server with the newest replica; `nil` if none is left.
        public var source: UInt32?
        /// The offset after the last record of that replica.
        public var end: Int64
        /// Whether that replica is damaged, so that the partition cannot go on from it.
        public var isDamaged: Bool
        /// Whether the newest restore point has more than any replica; the ``end`` is then the point's.
        package private(set) var isFromBucket = false

        package mutating func continueFromBucket(at end: Int64) {
            (source, self.end, isFromBucket) = (nil, end, true)
        }

        /// A partition with these values.
        public init(
            topic: String, number: Int, replicaCount: Int, remaining: [UInt32], source: UInt32?,
            end: Int64,
            isDamaged: Bool = false
        ) {
            self.topic = topic
            self.number = number
            self.replicaCount = replicaCount
            self.remaining = remaining
            self.source = source
            self.end = end
            self.isDamaged = isDamaged
        }
    }

    /// The servers that are taken for lost, ascending.
    public var servers: [UInt32]
    /// The server with the newest copy of the cluster's state, if the remaining servers cannot elect
    /// a controller.
    public var controller: UInt32?
    public var partitions: [Partition]
    /// The topics of the newest restore point that the remaining servers have never heard of.
    package var topicsOnlyInBucket: [String] = []
    /// The records that the bucket lacks of partitions that would continue from it, as text for people.
    package var missingInBucket: [String] = []

    /// Losses with these values.
    public init(servers: [UInt32], controller: UInt32?, partitions: [Partition]) {
        self.servers = servers
        self.controller = controller
        self.partitions = partitions
    }
}
