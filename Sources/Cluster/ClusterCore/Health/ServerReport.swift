// SPDX-License-Identifier: Apache-2.0

/// A server's report on itself: the part of the cluster's health that only it knows.
public struct ServerReport: Sendable, Equatable {
    /// The state of a server's disk.
    public enum Disk: UInt8, Sendable, Equatable {
        case hasRoom = 0
        /// Little space is left.
        case low = 1
        /// The server takes no records.
        case full = 2
    }

    /// How clients may connect without TLS.
    public enum Plaintext: UInt8, Sendable, Equatable {
        /// Not at all, or only from the server's machine.
        case refused = 0
        /// `tls.mode` is `optional`.
        case optional = 1
        /// From other machines, since the server has no TLS.
        case open = 2
    }

    /// A port on which the server accepts clients.
    public struct ClientPort: Sendable, Equatable {
        /// The name for messages, such as `gRPC`.
        public var name: String
        /// Whether clients must present a certificate, a password or a token.
        public var requiresAuthentication: Bool

        /// A port with these values.
        public init(name: String, requiresAuthentication: Bool) {
            self.name = name
            self.requiresAuthentication = requiresAuthentication
        }
    }

    /// A partition that the server leads, and its other replicas.
    public struct Leadership: Sendable, Equatable {
        public var topic: TopicID
        public var partition: UInt32
        public var term: UInt64
        public var followers: [Follower]

        /// A leadership with these values.
        public init(topic: TopicID, partition: UInt32, term: UInt64, followers: [Follower]) {
            self.topic = topic
            self.partition = partition
            self.term = term
            self.followers = followers
        }
    }

    /// A replica as its leader sees it.
    public struct Follower: Sendable, Equatable {
        public var server: UInt32
        public var isVoter: Bool
        /// Whether the replica has the leader's log up to the entries that are on their way.
        public var isInSync: Bool
        /// The committed entries that it has not acknowledged.
        public var missingCount: UInt64

        /// A follower with these values.
        public init(server: UInt32, isVoter: Bool, isInSync: Bool, missingCount: UInt64) {
            self.server = server
            self.isVoter = isVoter
            self.isInSync = isInSync
            self.missingCount = missingCount
        }
    }

    /// A replica on the server that has failed or is damaged.
    public struct Failure: Sendable, Equatable {
        public var topic: TopicID
        public var partition: UInt32
        public var reason: String

        /// The end of the ``reason`` of a replica that is not rebuilt any more.
        package static let keepsFailing = "it was rebuilt three times within an hour"
        /// The same for a replica whose log contradicts that of its leader.
        package static let isKept = "its files may hold records that no other replica has"

        /// Whether the replica stays as it is until an operator acts.
        var needsOperator: Bool {
            reason.hasSuffix(Self.keepsFailing) || reason.hasSuffix(Self.isKept)
        }

        /// A failure with these values.
        public init(topic: TopicID, partition: UInt32, reason: String) {
            self.topic = topic
            self.partition = partition
            self.reason = reason
        }
    }

    /// A compacted partition that the server leads, whose tombstones wait for other replicas to clean.
    public struct DelayedPurge: Sendable, Equatable {
        public var topic: TopicID
        public var partition: UInt32
        /// The servers of those replicas.
        public var servers: [UInt32]

        /// A delay with these values.
        public init(topic: TopicID, partition: UInt32, servers: [UInt32]) {
            self.topic = topic
            self.partition = partition
            self.servers = servers
        }
    }

    /// A new server whose admission was refused.
    public struct Refusal: Sendable, Equatable {
        public var name: String
        public var reason: String

        /// A refusal with these values.
        public init(name: String, reason: String) {
            self.name = name
            self.reason = reason
        }
    }

    /// The server's wall clock, in milliseconds since the Unix epoch.
    public var time: Int64
    public var disk: Disk
    public var freeBytes: UInt64
    /// The size of the disk; 0 if it is unknown.
    public var totalBytes: UInt64
    /// Whether the settings name no other member, so that an empty data directory would found
    /// another cluster.
    public var lacksSeeds: Bool
    /// The reason why the server's gossip does not run; empty while it runs or is turned off.
    public var gossipTrouble: String
    /// The groups that the server leads, those of the metadata log and of topics.
    public var leaderships: [Leadership]
    public var failures: [Failure]
    public var refusals: [Refusal]
    /// The members that the server has refused because they run on old copies of their data
    /// directories.
    public var oldCopies: [UInt32]
    public var plaintext: Plaintext
    /// SHA-256 of the public key in the server's certificate; empty without TLS.
    public var key: [UInt8]
    /// SHA-256 of the files with the server's own access rules; empty without such files, `nil` from
    /// an earlier release.
    public var ruleFiles: [UInt8]?
    /// The ports for clients; empty from an earlier release.
    public var clientPorts: [ClientPort]
    /// The ``TopicDefaults/entries`` of the server's configuration; `nil` from an earlier release.
    public var topicDefaults: [TopicOverride]?
    /// The server's values of the settings that must agree across a cluster; empty from an earlier
    /// release.
    public var sharedSettings: [TopicOverride] = []
    /// The copies of members that the server has refused, named with their addresses.
    public var copies: [Refusal] = []
    /// The replicas whose last pass of compaction has failed.
    public var cleaningFailures: [Failure] = []
    public var delayedPurges: [DelayedPurge] = []
    package var limits: [LimitUsage] = []
    package var issuerFailures: [IssuerFailure] = []
    package var deadLetterFailures: [DeadLetterFailure] = []
    /// `nil` if neither the server nor its cluster has a bucket.
    package var bucket: BucketReport?
    /// The reasons why mirrors do not work on the server.
    package var mirrorFailures: [String] = []
    /// The running servers to which the server cannot connect.
    package var cutLinks: [UInt32] = []
    package var linkFaults = LinkFaults()
    /// The milliseconds that a sync takes; `nil` unless the disk is slow.
    package var slowSyncTime: UInt32?

    /// The id of the metadata log's group, which belongs to no topic.
    public static let controller = TopicID(high: 0x636f_7264_6d65_7461, low: 0)

    /// A report with these values.
    public init(
        time: Int64, disk: Disk = .hasRoom, freeBytes: UInt64 = 0, totalBytes: UInt64 = 0,
        lacksSeeds: Bool = false, gossipTrouble: String = "", leaderships: [Leadership] = [],
        failures: [Failure] = [], refusals: [Refusal] = [], oldCopies: [UInt32] = [],
        plaintext: Plaintext = .refused, key: [UInt8] = [], ruleFiles: [UInt8]? = nil,
        clientPorts: [ClientPort] = []
    ) {
        self.time = time
        self.disk = disk
        self.freeBytes = freeBytes
        self.totalBytes = totalBytes
        self.lacksSeeds = lacksSeeds
        self.gossipTrouble = gossipTrouble
        self.leaderships = leaderships
        self.failures = failures
        self.refusals = refusals
        self.oldCopies = oldCopies
        self.plaintext = plaintext
        self.key = key
        self.ruleFiles = ruleFiles
        self.clientPorts = clientPorts
    }
}
