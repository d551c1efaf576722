// SPDX-License-Identifier: Apache-2.0

package import LogAPI

/// The state of a cluster, as the server that responded has found it.
public struct ClusterStatus: Sendable, Hashable {
    /// A problem, with its cause and what helps.
    public struct Problem: Sendable, Hashable {
        /// The kind of problem, such as `server-down`; newer servers may know more kinds.
        public let kind: String
        /// Whether the cluster works as it should in spite of the problem.
        public let isWarning: Bool
        /// The problem and its cause, as text.
        public let message: String
        /// The action that helps, as text.
        public let remedy: String
        /// The numbers of the servers concerned.
        public let servers: [Int]
    }

    /// Whether there are no problems but warnings.
    public let isHealthy: Bool
    /// Whether the next server can be restarted without making a partition unavailable that has
    /// several replicas.
    public let allowsRestart: Bool
    /// The problems, errors before warnings.
    public let problems: [Problem]
    /// The number of servers.
    public let serverCount: Int
    /// The number of partitions of all topics.
    public let partitionCount: Int
    /// The number of partitions without a leader, which take no records.
    public let leaderlessCount: Int
    /// The number of partitions that have fewer replicas with all records than they should.
    public let underReplicatedCount: Int
    /// The feature level that the cluster uses; 0 for a standalone server and from an earlier release.
    public internal(set) var featureLevel = 0
    /// The numbers of the servers that keep the level from rising, by their release or by
    /// `cluster.feature_level_max`.
    public internal(set) var featureLevelHolders: [Int] = []
    /// The state of object storage; `nil` without a bucket.
    package var remote: Cordwood_V1_RemoteStatus?
}

/// A server of a cluster.
public struct ClusterServer: Sendable, Hashable {
    /// The number, from 1: the broker id of Kafka's clients.
    public let number: Int
    /// The name: the server's `node.id`.
    public let name: String
    /// The rack; `nil` if it is not set.
    public let rack: String?
    /// The version of its software.
    public let version: String?
    /// The use of the server.
    public let mode: Mode
    /// The state: `connected`, `silent` if it does not answer, or `down` if it cannot be reached.
    public let state: String
    /// The address for this library's clients, as `host:port`.
    public let grpcAddress: String?
    /// The address for Kafka clients, as `host:port`.
    public let kafkaAddress: String?
    /// The address for the other servers, as `host:port`.
    public let peersAddress: String?
    /// The number of partitions with a replica on the server.
    public let replicaCount: Int
    /// The number of partitions that the server leads.
    public let leaderCount: Int
    /// The state of the disk: `ok`, `low` or `full`; `nil` if the server does not answer.
    public let disk: String?
    /// The free bytes of the disk.
    public let diskFreeBytes: UInt64
    /// The size of the disk in bytes; 0 if it is unknown.
    public let diskTotalBytes: UInt64

    /// The use of a server; newer servers may send more.
    public struct Mode: RawRepresentable, Sendable, Hashable {
        /// The name, such as `open`.
        public let rawValue: String

        /// Creates a mode from its name, known to this version or not.
        public init(rawValue: String) { self.rawValue = rawValue }

        /// The server has replicas, gets new ones and leads partitions.
        public static let open = Self(rawValue: "open")
        /// The server is about to be stopped for a while: it keeps its replicas, and others lead.
        public static let maintenance = Self(rawValue: "maintenance")
        /// The server's replicas move to others, so that it can be removed.
        public static let draining = Self(rawValue: "draining")
    }
}

/// The move of a partition's replica to another server.
public struct ReplicaMove: Sendable, Hashable {
    /// The topic.
    public let topic: String
    /// The partition's number.
    public let partition: Int
    /// The number of the server that the replica leaves.
    public let from: Int
    /// The number of the server that gets the replica.
    public let to: Int
    /// The bytes that are copied.
    public let bytes: Int64
}
