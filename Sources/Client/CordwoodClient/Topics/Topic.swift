// SPDX-License-Identifier: Apache-2.0

package import LogAPI
public import Records

/// A topic: a named set of partitions with common settings.
public struct Topic: Sendable, Hashable {
    /// The name: 1 to 249 characters out of `A-Z a-z 0-9 . _ -`.
    public let name: String
    /// The id, 32 hexadecimal digits; a recreated topic gets a new one.
    public let id: String
    /// The number of partitions, numbered from 0.
    public let partitionCount: Int
    /// All settings by name, including those with the server's defaults.
    public let settings: [Setting]
    /// The totals over the partitions; `nil` unless they were asked for and the server reports them.
    package var statistics: Cordwood_V1_TopicStatistics?

    /// The value of a setting, such as `retention.ms`.
    public subscript(setting name: String) -> String? {
        settings.first { $0.name == name }?.value
    }

    /// A setting of a topic.
    public struct Setting: Sendable, Hashable {
        /// The name, such as `retention.ms`.
        public let name: String
        /// The value, as text.
        public let value: String
        /// Whether the value was set for this topic, and is not the server's default.
        public let isSet: Bool
    }
}

/// A topic and the state of its partitions, at one moment.
public struct TopicDescription: Sendable, Hashable {
    /// The topic.
    public let topic: Topic
    /// Its partitions, by number.
    public let partitions: [PartitionDescription]
    /// The cluster's newest restore point; `nil` without one, or if the topic is not in the bucket.
    package var newestPoint: Cordwood_V1_RestorePoint?
    /// The mirror that the topic belongs to, and the topic's phase in it; `nil` for other topics.
    package var mirror: String?
    package var mirrorPhase: String?
    /// The name of a server that is alone, and so has and leads all partitions; `nil` in a cluster.
    package var soleServer: String?
}

/// The state of a partition, at one moment.
public struct PartitionDescription: Sendable, Hashable {
    /// The number, from 0.
    public let number: Int
    /// The first offset that the partition still holds.
    public let logStartOffset: Offset
    /// The offset after the last record that readers may see.
    public let highWatermark: Offset
    /// The size on the server's disk, in bytes.
    public let sizeBytes: Int64
    /// The number of log segments.
    public let segmentCount: Int
    /// `online`, `read-only` (damaged: see `cordwood debug verify`), `failed` or `elsewhere`.
    ///
    /// The latter means that no server with a replica answers. Then the offsets are -1.
    public let state: String
    /// The gRPC address of the leader; `nil` while there is none, and for a server that is alone.
    public let leaderAddress: String?
    /// The names of the servers with a replica; empty for a server that is alone.
    public let replicas: [String]
    /// Ranges of damaged offsets, which cannot be read.
    public let damaged: [Range<Offset>]
    /// The offset below which compaction has left one record for each key; 0 if it has not run.
    public let cleanOffset: Offset
    /// The division between the disk and the bucket; `nil` if nothing was ever uploaded.
    package var tiers: Cordwood_V1_PartitionTiers?
    /// The name of the leader; `nil` like ``leaderAddress``.
    package var leader: String?
    /// The names of the ``replicas`` that are in sync.
    package var inSyncReplicas: [String] = []

    /// The number of offsets from the log start to the high watermark; compaction leaves fewer records.
    public var recordCount: Int { highWatermark.distance(from: logStartOffset) }
}
