// SPDX-License-Identifier: Apache-2.0

public import AccessCore
public import ClusterCore
internal import CommitLog
package import ControlCore
public import GroupCore
internal import HostCore
package import PartitionRuntime
public import TransactionCore

/// A topic's settings, with Kafka's names where Kafka has them.
public typealias TopicSettings = ClusterCore.TopicSettings

/// The settings of a broker.
public struct BrokerSettings: Sendable, Equatable {
    /// The node's name.
    public var nodeID: String = "cordwood-1"
    /// Defaults of topic settings, unless the cluster has recorded its own.
    public var topicDefaults: TopicSettings = .init()
    /// Partitions of a topic that is created without a count: 1 to 1024.
    public var partitionCountDefault: Int = 1
    /// Upper limit of a topic's `max.message.bytes`: 1 KiB to 64 MiB.
    public var messageBytesLimit: Int = 64 << 20
    /// Free bytes under which a warning is logged.
    public var diskLowBytes: UInt64 = 1 << 30
    /// Free bytes under which appends are refused.
    public var diskCriticalBytes: UInt64 = 256 << 20
    /// Size of the reserve file, which is deleted when the disk is full.
    public var diskReserveBytes: UInt64 = 16 << 20
    /// The most bytes of the write-ahead log's files: 4 MiB to 1 GiB, or 0 to turn it off.
    public var walBytes: Int = 256 << 20
    /// The number of threads that own partitions: 1 to 8.
    public var shardCount: Int = 1
    /// Bytes that may wait in one partition's queue.
    public var queueBytesMax: Int = 32 << 20
    /// Whether a read checks each batch against its checksum.
    public var verifyReads: Bool = true
    /// Bytes a second that the scrubber reads of closed segments; 0 turns it off.
    public var scrubBytesPerSecond: UInt64 = 4 << 20
    /// The memory of a pass of compaction, in bytes: its table of keys and its buffers.
    public var compactionBytes: Int = 128 << 20
    /// Bytes a second that compaction reads and writes; 0 for no limit.
    public var compactionBytesPerSecond: Int = 64 << 20
    /// Milliseconds between two searches for partitions to compact.
    public var compactionMilliseconds: Int64 = 15_000
    /// Milliseconds between checks of retention and segment age.
    public var housekeepingMilliseconds: Int64 = 5000
    /// Milliseconds after which the replicas of a silent server are replaced.
    public var replaceAfterMilliseconds: Int64 = 600_000
    /// Bytes a second that are sent to replicas that are being built or are far behind.
    public var copyBytesPerSecond: Int = 100 << 20
    /// Milliseconds for which a partition keeps its leader before the preferred one takes over.
    public var leaderPauseMilliseconds: Int64 = 60_000
    /// The principals that are asked no access rules.
    public var administrators: Administrators = .none
    /// Whether the principal of a certificate is its distinguished name.
    public var usesDistinguishedNames = false
    /// The prefixes of the users that tokens can name, and those of their groups.
    package var tokenPrefixes: [String] = []
    package var groupPrefixes: [String] = []
    /// The prefixes of the issuers whose tokens may lack the claim of their groups.
    package var optionalGroupPrefixes: [String] = []
    /// How clients may connect without TLS, for reports.
    public var plaintext: ServerReport.Plaintext = .refused
    /// The settings that must agree across a cluster, for reports.
    public var sharedSettings = SharedSettings()
    /// The feature level above which the cluster is not raised while this server is a member.
    public var featureLevelMax: UInt16 = .max
    /// The settings of the consumer group coordinator.
    public var groups: GroupSettings = .init()
    /// The settings of the transaction coordinator.
    public var transactions: TransactionSettings = .init()
    /// Least growth of the group log, in bytes, before a new snapshot of its state.
    public var groupSnapshotBytes: Int = 4 << 20
    /// Least growth of the metadata log, in bytes, before a new snapshot of its state: 1 KiB to
    /// 2 GiB.
    public var metadataSnapshotBytes: Int = 1 << 20
    /// The beginning of the names of all dead-letter topics.
    package var deadLetterPrefix = DeadLetterTopic.defaultPrefix
    package var memory = MemorySettings()
    /// The settings of restore points, if the broker is opened with a bucket.
    package var points = RestorePointSettings()

    /// The default settings.
    public init() {}

    /// Whether a number is a valid ``walBytes``.
    package static func isWALSize(_ size: Int) -> Bool { WALSettings.isValid(size: size) }

    /// The topic defaults that this server is configured with.
    var configuredDefaults: TopicDefaults {
        TopicDefaults(topicDefaults, partitionCount: partitionCountDefault)
    }

    /// The settings of the server's control plane.
    func control(of identity: NodeIdentity, layout: StoreLayout) -> ControlSettings {
        var settings = ControlSettings(name: nodeID, identity: identity, layout: layout)
        settings.topicDefaults = configuredDefaults
        settings.messageBytesLimit = messageBytesLimit
        settings.partitionBytes = memory.partitionBytes
        settings.replaceAfterMilliseconds = replaceAfterMilliseconds
        settings.copyBytesPerSecond = copyBytesPerSecond
        settings.metadataSnapshotBytes = metadataSnapshotBytes
        settings.featureLevelMax = featureLevelMax
        settings.enforcesAccessIfNew = administrators != Administrators.none
        return settings
    }

    /// The settings of the server's replicas and disk.
    var storage: StorageSettings {
        var settings = StorageSettings()
        settings.diskLowBytes = diskLowBytes
        settings.diskCriticalBytes = diskCriticalBytes
        settings.diskReserveBytes = diskReserveBytes
        settings.walBytes = walBytes
        settings.shardCount = shardCount
        settings.queueBytesMax = queueBytesMax
        settings.verifyReads = verifyReads
        settings.scrubBytesPerSecond = scrubBytesPerSecond
        // The buffers of a pass take about 16 MiB, with the copies that the allocator keeps.
        settings.cleaner.limits.memory = compactionBytes - min(compactionBytes / 4, 24 << 20)
        settings.cleaner.bytesPerSecond =
            compactionBytesPerSecond > 0 ? compactionBytesPerSecond : nil
        settings.cleaner.interval = max(1, compactionMilliseconds)
        settings.housekeepingMilliseconds = housekeepingMilliseconds
        settings.copyBytesPerSecond = copyBytesPerSecond
        settings.leaderPauseMilliseconds = leaderPauseMilliseconds
        settings.memory = memory
        return settings
    }
}
