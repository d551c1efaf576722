// SPDX-License-Identifier: Apache-2.0

package import ClusterCore
package import HostCore

/// The settings of a control plane.
package struct ControlSettings: Sendable {
    /// The server's name, from `node.id`.
    package var name: String
    package var identity: NodeIdentity
    /// Whether the server stores its metadata in the standalone format or in the cluster format.
    package var layout: StoreLayout
    /// The topic defaults of the server's configuration.
    package var topicDefaults = TopicDefaults()
    /// Upper limit of a topic's `max.message.bytes`.
    package var messageBytesLimit = 64 << 20
    /// The value of `memory.partitions`; `nil` if there is no limit.
    package var partitionBytes: Int?
    /// Milliseconds for which a server must be unreachable before its replicas are replaced.
    package var replaceAfterMilliseconds: Int64 = 600_000
    /// The initial throttle for copying replicas, in bytes a second.
    package var copyBytesPerSecond = 100 << 20
    /// The minimum growth of the metadata log between two snapshots, in bytes.
    package var metadataSnapshotBytes = 1 << 20
    /// The highest feature level that this server allows its cluster to use.
    package var featureLevelMax = UInt16.max
    /// Whether a server with a new data directory enforces access rules from the start.
    package var enforcesAccessIfNew = false
    /// Whether to postpone reassignments of the consumer groups' internal log until
    /// ``ControlNode/allowGroupLogMoves()`` is called.
    package var postponesGroupLogMoves = false
    /// The bucket's location and restore point settings; `nil` for a server without a bucket.
    package var bucket: RestorePointSettings?

    package init(name: String, identity: NodeIdentity, layout: StoreLayout) {
        self.name = name
        self.identity = identity
        self.layout = layout
    }
}

/// The settings that control restore points and the deletion of unreferenced bucket objects.
package struct RestorePointSettings: Sendable, Equatable {
    /// Milliseconds between two restore points, from `remote.point.interval`.
    package var interval: Int64 = 300_000
    /// The number of restore points to retain, from `remote.points`.
    package var retainedCount = 288
    /// The number of restore points that are created between two bucket sweeps.
    ///
    /// A sweep deletes the objects that are no longer needed.
    package var pointsPerSweep: UInt64 = 12
    /// The minimum time for which the creation of a restore point waits for uploads, in
    /// milliseconds.
    package var timeoutMin: Int64 = 10_000
    /// The cluster's name, from `cluster.name`.
    package var clusterName = "cordwood"
    /// A one-line description of the bucket's location: its endpoint, name and key prefix.
    package var location = "bucket"

    package init() {}
}
