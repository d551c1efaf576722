// SPDX-License-Identifier: Apache-2.0

/// The memory that topics, partitions and replicas take on one server.
///
/// A server pays for every topic and partition of its cluster, and for its own replicas. It tells the
/// others its `memory.partitions` as a number of replicas, ``ServerCapacity/replicasMax``.
package struct PartitionMemory: Sendable, Equatable {
    /// The sizes in bytes, rounded up from measurements of replicas that have been written.
    private static let (topicSize, partitionSize, replicaSize) = (4096, 1536, 12_288)

    package var topicCount: Int
    package var partitionCount: Int
    package var replicaCount: Int

    package init(topicCount: Int = 0, partitionCount: Int = 0, replicaCount: Int = 0) {
        self.topicCount = topicCount
        self.partitionCount = partitionCount
        self.replicaCount = replicaCount
    }

    /// The memory of a server without replicas.
    package init(of state: ClusterState) {
        self.init(
            topicCount: state.topics.count,
            partitionCount: state.topics.reduce(0) { $0 + $1.partitionCount })
    }

    /// The size in bytes.
    package var size: Int {
        topicCount * Self.topicSize + partitionCount * Self.partitionSize
            + replicaCount * Self.replicaSize
    }

    /// A server's capacity for a value of `memory.partitions`, which is `nil` without a limit.
    package static func capacity(ofBytes bytes: Int?) -> Int {
        bytes.map { $0 / replicaSize } ?? .max
    }

    /// The further replicas that fit into a capacity; negative if this memory exceeds it.
    package func replicasLeft(of capacity: Int) -> Int {
        capacity - (size + Self.replicaSize - 1) / Self.replicaSize
    }

    /// The further partitions that fit into a capacity, if each has a replica on the server.
    package func partitionsLeft(of capacity: Int) -> Int {
        let bytes = min(capacity, .max / Self.replicaSize) * Self.replicaSize
        return max(0, bytes - size) / (Self.replicaSize + Self.partitionSize)
    }
}
