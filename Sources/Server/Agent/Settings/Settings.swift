// SPDX-License-Identifier: Apache-2.0

public import AccessCore
public import BrokerRuntime
public import ClusterCore
internal import GroupCore
public import Logging
public import Sasl
public import Telemetry
internal import Tokens
internal import TransactionCore

/// All settings of a node, with their defaults.
///
/// ``SettingsTable`` gives each setting its key, unit, range and reason. The command line, the
/// environment, the file, the example and the reference page are made from that table.
public struct Settings: Sendable, Equatable {
    /// The node's name in logs and responses.
    public var nodeID = "cordwood-1"
    /// The path of the data directory.
    public var dataDirectory = DefaultPaths.dataDirectory
    /// The rack or zone of the node; empty if it has none.
    public var rack = ""
    /// The name of the node's cluster; members of another cluster are refused.
    public var clusterName = "cordwood"
    /// The number of servers that found a cluster together; 0 if servers with seeds only join.
    public var expectedServers = 0
    /// The number of servers that a new cluster is started with; not a key of the file.
    ///
    /// The founder creates the book's topic once all are there, so that each gets a replica.
    public var foundingServers = 1
    /// How long a server may be silent before others get its replicas.
    public var replaceAfter = Duration.seconds(600)
    /// The feature level above which the cluster is not raised while this server is a member.
    public var featureLevelMax = UInt16.max
    /// Bytes a second that the server sends to replicas that are being built or are far behind.
    public var copyBytesPerSecond = 100 << 20
    /// The addresses that the node listens on.
    public var listen = ListenSettings()
    /// TLS of the ports for clients.
    public var tls = TLSSettings()
    /// The principals that are asked no access rules.
    public var administrators = Administrators.none
    /// Whether every port for clients requires a certificate, a password or a token.
    public var requiresAuthentication = false
    package var tokens = TokenSettings()
    /// The files of Casbin whose rules decide on this server; empty for none.
    public var casbin = CasbinSettings()
    /// How the node finds the other servers.
    public var gossip = GossipSettings()
    /// The topic that `log.v1.Log` serves.
    public var bookTopic = "default"
    /// Partitions of a topic that is created without a count.
    public var partitionCountDefault = 1
    /// Defaults of topic settings.
    public var topicDefaults = TopicSettings()
    /// Settings for Kafka clients.
    public var kafka = KafkaServiceSettings()
    /// Thresholds of free disk space, and checks of stored data.
    public var disk = DiskSettings()
    /// The resources of log compaction.
    public var compaction = CompactionResources()
    /// The memory limit and its budgets.
    package var memory = MemorySettings()
    /// Limits for clients.
    public var limits = LimitSettings()
    /// The level and format of the log.
    public var log = LogOutputSettings()
    /// Whether everybody may read the metrics, then without the names of topics and groups.
    public var areMetricsPublic = false
    /// Which requests are traced, and where their spans are sent.
    public var telemetry = TelemetrySettings()
    /// The values of `remote.*`, which count only with a bucket.
    var remoteValues = RemoteSettings()
    /// The clusters that mirrors can copy from, sorted by name.
    var sources: [SourceSettings] = []
    /// The bytes of memory for the responses of all sources; `nil` for a part of `memory.limit`.
    var mirrorMemory: Int?
    /// How long a stop may take.
    public var shutdownGrace = Duration.seconds(10)
    /// How long a server that is asked to stop keeps serving while a majority needs it; 0 for no wait.
    public var shutdownWait = Duration.zero

    /// The defaults of `cordwood serve`.
    public init() {}

    /// The defaults of `cordwood dev`: data in the current directory.
    public static var development: Settings {
        var settings = Settings()
        settings.nodeID = "dev"
        settings.dataDirectory = "./.cordwood-dev"
        return settings
    }
}

/// The addresses that a node listens on.
public struct ListenSettings: Sendable, Equatable {
    /// Address and port of gRPC; port 0 for any free port.
    public var grpcAddress = ListenAddress(host: "127.0.0.1", port: 8400)
    /// The address that clients are told to connect to; empty for the address that is listened on.
    public var grpcAdvertise = ""
    /// Address and port of the Kafka protocol; port 0 for any free port, `nil` for none.
    public var kafkaAddress: ListenAddress? = ListenAddress(host: "127.0.0.1", port: 9092)
    /// The address that Kafka clients are told to connect to; empty for the one that each has
    /// reached.
    public var kafkaAdvertise = ""
    /// Further Kafka listeners, by name.
    public var namedKafka: [String: NamedKafkaSettings] = [:]
    /// Address and port for the other servers of the cluster; port 0 for any free port, `nil` for a
    /// server that works alone.
    public var peersAddress: ListenAddress?
    /// The address that the other servers are told; empty for the address that is listened on.
    public var peersAdvertise = ""
    /// Address and port for people and Prometheus, over HTTP; port 0 for any free port, `nil` for none.
    public var adminAddress: ListenAddress? = ListenAddress(host: "127.0.0.1", port: 8480)
    /// A name under which browsers reach that address; empty for none.
    public var adminAdvertise = ""
    /// The origin of a reverse proxy in front of that address; empty for none.
    package var adminOrigin = ""
    /// Address and port of the schema registry's API; port 0 for any free port, `nil` for none.
    package var schemasAddress: ListenAddress?
    /// A name under which clients reach that address; empty for none.
    package var schemasAdvertise = ""
    /// Whether addresses that other machines can reach are served without TLS.
    public var insecureAllowPlaintext = false
    /// Threads that own connections; 0 for a number that follows the cores.
    public var threads = 0

    /// The defaults.
    public init() {}
}

/// How a node finds and watches the other servers of its cluster.
public struct GossipSettings: Sendable, Equatable {
    /// How far apart the servers are.
    public enum Profile: String, Sendable, Equatable, CaseIterable {
        case lan
        case wan
        case local
    }

    /// Address and port of gossip, UDP and TCP; port 0 for any free port, `nil` for no gossip.
    public var bind: ListenAddress? = ListenAddress(host: "127.0.0.1", port: 8401)
    /// The address that the other servers are told; empty for the address that is listened on.
    public var advertise = ""
    /// Servers that the node contacts to join the cluster.
    public var seeds: [ListenAddress] = []
    /// A name, as `HOST` or `HOST:PORT`, whose addresses must all answer before a cluster is founded;
    /// empty for none.
    public var discover = ""
    /// Selects the intervals and timeouts.
    public var profile = Profile.lan
    /// The path of a file with keys; empty for none.
    public var keysFile = ""
    /// The path of the file that keeps the keys across restarts; empty for none.
    public var keyring = ""

    /// The port of gossip where an address names none.
    public static let defaultPort = 8401

    /// The defaults.
    public init() {}

    /// Whether gossip is encrypted.
    public var hasKeys: Bool { !keysFile.isEmpty || !keyring.isEmpty }

    /// The address that the others are told, as far as it is known before the sockets are open.
    var advertised: ListenAddress? { ListenAddress(advertise) ?? bind }
}

/// Settings for Kafka clients.
public struct KafkaServiceSettings: Sendable, Equatable {
    /// The ways in which clients can log in; empty if any client may connect.
    public var saslMechanisms: [SaslMechanism] = []
    /// The time after which a client has to log in again, in milliseconds; 0 for none.
    public var saslSessionMax: Int64 = 0
    /// Whether a topic that a client asks for by name is created if it is missing.
    public var autoCreateTopics = true
    /// The largest request, in bytes.
    public var requestBytes = 100 << 20
    /// The largest response to a fetch, in bytes; a single larger batch is sent whole.
    public var fetchBytes = 16 << 20
    /// Bytes of pending requests on one connection above which it is not read.
    public var connectionBytes = 16 << 20
    /// Bytes of pending requests on all connections above which none is read.
    public var totalBytes = 512 << 20
    /// The least session timeout of a group's member, in milliseconds.
    public var groupSessionMin: Int64 = 6000
    /// The greatest session timeout of a group's member, in milliseconds.
    public var groupSessionMax: Int64 = 1_800_000
    /// How long an empty group waits for further members, in milliseconds.
    public var groupJoinDelay: Int64 = 500
    /// The most members of a group.
    public var groupMembers = 1000
    /// The longest timeout of a transaction, in milliseconds.
    public var transactionTimeoutMax = TransactionSettings().timeoutMax
    /// The milliseconds for which an idle transactional id is kept.
    public var transactionalIDRetention = TransactionSettings().idleRetention
    /// The most transactional ids of a coordinator.
    public var transactionalIDs = TransactionSettings().idsMax
    /// How long the offsets of a group without members are kept, in milliseconds; -1 for as long as
    /// their topic.
    public var offsetRetention: Int64 = -1
    package var deadLetterPrefix = DeadLetterTopic.defaultPrefix

    /// The defaults.
    public init() {}
}

/// Thresholds of free disk space, and checks of stored data.
public struct DiskSettings: Sendable, Equatable {
    /// Free bytes under which a warning is logged.
    public var lowBytes = 1 << 30
    /// Free bytes under which appends are refused.
    public var criticalBytes = 256 << 20
    /// Size of the reserve file, which is deleted when the disk is full.
    public var reserveBytes = 16 << 20
    /// The most bytes of the write-ahead log's files; 0 turns it off.
    public var walBytes = 256 << 20
    /// Threads that own partitions; 0 for a number that follows the cores.
    public var shardCount = 0
    /// Bytes of segments that the scrubber reads per second; 0 turns it off.
    public var scrubBytes = 4 << 20
    /// Whether a read checks each batch against its checksum.
    public var verifiesReads = true

    /// The defaults.
    public init() {}
}

/// The resources of log compaction.
public struct CompactionResources: Sendable, Equatable {
    /// The memory of a pass, in bytes.
    public var memoryBytes = 128 << 20
    /// Bytes that are read and written per second; 0 for no limit.
    public var bytesPerSecond = 64 << 20
    /// The time between two searches for partitions to compact.
    public var interval = Duration.seconds(15)

    /// The defaults.
    public init() {}
}

/// Limits for clients.
public struct LimitSettings: Sendable, Equatable {
    /// The largest record or batch that a request may carry, in bytes.
    public var recordBytes = 16 << 20
    /// Bytes that may wait to be written in one partition.
    public var queueBytes = 32 << 20
    /// The most calls at a time on one connection.
    public var streams = 256
    /// The most connections at a time from one address.
    ///
    /// The same number as in total, since a whole cluster may share one address.
    public var connectionsPerAddress = 10_000
    /// The most connections at a time.
    public var connections = 10_000
    /// How long a connection may stay without a call.
    public var connectionIdle = Duration.seconds(600)
    /// How long a connection may exist before the client is asked to open another.
    public var connectionAge = Duration.seconds(12 * 3600)
    /// How long calls may go on after that.
    public var connectionGrace = Duration.seconds(300)
    /// How long a new connection may take until it speaks HTTP/2.
    public var handshake = Duration.seconds(10)
    /// Silence of a client after which the node sends it a keepalive ping.
    public var keepaliveTime = Duration.seconds(30)
    /// How long the client may take to answer the ping.
    public var keepaliveTimeout = Duration.seconds(10)
    /// The shortest time that a client may leave between two keepalive pings.
    public var clientPingInterval = Duration.seconds(10)

    /// The defaults.
    public init() {}

    /// The largest gRPC message: a record, and 64 KiB for the fields around it.
    public var messageBytes: Int { recordBytes + (64 << 10) }
}

/// The level and format of the log.
public struct LogOutputSettings: Sendable, Equatable {
    /// The least level that is logged.
    public var level = Logger.Level.info
    /// The format of a line.
    public var format = LogFormat.auto
    /// Whether each request of a client has a line.
    public var hasRequests = false

    /// The defaults.
    public init() {}
}

extension Settings {
    /// The settings of the broker.
    public var broker: BrokerSettings {
        var broker = BrokerSettings()
        broker.nodeID = nodeID
        broker.administrators = administrators
        broker.tokenPrefixes = tokens.issuers.map(\.prefix)
        broker.groupPrefixes = tokens.issuers.map(\.groupPrefix)
        broker.optionalGroupPrefixes = tokens.issuers.filter(\.hasOptionalGroups).map(\.prefix)
        broker.usesDistinguishedNames = tls.principal == .dn
        broker.topicDefaults = topicDefaults
        broker.partitionCountDefault = partitionCountDefault
        broker.diskLowBytes = UInt64(disk.lowBytes)
        broker.diskCriticalBytes = UInt64(disk.criticalBytes)
        broker.diskReserveBytes = UInt64(disk.reserveBytes)
        broker.messageBytesLimit = limits.recordBytes
        broker.queueBytesMax = limits.queueBytes
        broker.walBytes = disk.walBytes
        broker.shardCount = ThreadCounts(self).shards
        broker.scrubBytesPerSecond = UInt64(disk.scrubBytes)
        broker.compactionBytes = compaction.memoryBytes
        broker.compactionBytesPerSecond = compaction.bytesPerSecond
        broker.compactionMilliseconds = compaction.interval.milliseconds
        broker.groups.sessionTimeoutMin = kafka.groupSessionMin
        broker.groups.sessionTimeoutMax = kafka.groupSessionMax
        broker.groups.initialRebalanceDelay = kafka.groupJoinDelay
        broker.groups.membersMax = kafka.groupMembers
        broker.transactions.timeoutMax = kafka.transactionTimeoutMax
        broker.transactions.idleRetention = kafka.transactionalIDRetention
        broker.transactions.idsMax = kafka.transactionalIDs
        broker.deadLetterPrefix = kafka.deadLetterPrefix
        broker.groups.offsetRetention = kafka.offsetRetention < 0 ? nil : kafka.offsetRetention
        broker.verifyReads = disk.verifiesReads
        broker.replaceAfterMilliseconds = replaceAfter.milliseconds
        broker.copyBytesPerSecond = copyBytesPerSecond
        broker.featureLevelMax = featureLevelMax
        broker.memory = memory
        broker.points.interval = remoteValues.pointInterval.milliseconds
        broker.points.retainedCount = remoteValues.pointsKept
        broker.points.pointsPerSweep = UInt64(remoteValues.sweepPoints)
        broker.points.clusterName = clusterName
        broker.points.location = remoteValues.location
        broker.sharedSettings = SharedSettings(shared)
        return broker
    }
}
