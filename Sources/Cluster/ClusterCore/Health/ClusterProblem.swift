// SPDX-License-Identifier: Apache-2.0

/// A problem of a cluster, with its cause and what helps.
public struct ClusterProblem: Sendable, Equatable {
    /// The kinds of problems; programs may rely on their names.
    public enum Kind: String, Sendable, Equatable, CaseIterable {
        /// A server cannot be reached.
        case serverDown = "server-down"
        /// A server runs on an old copy of its data directory.
        case oldCopy = "old-copy"
        /// A server is connected and does not answer.
        case serverSilent = "server-silent"
        /// No server can change topics and servers.
        case noController = "no-controller"
        /// Partitions take no records, since they have no leader.
        case noLeader = "no-leader"
        /// A server's disk takes no records.
        case diskFull = "disk-full"
        /// Replicas on a server have failed or are damaged.
        case replicasFailed = "replicas-failed"
        /// A server lacks records of its replicas.
        case behind = "behind"
        /// Partitions have fewer replicas than they should.
        case underReplicated = "under-replicated"
        /// The clocks of servers differ.
        case clocksApart = "clocks-apart"
        /// Servers allow different things, since their files with access rules differ.
        case rulesDiffer = "rules-differ"
        /// The `topics.default.*` of servers differ from the cluster's, or it has recorded none.
        case defaultsDiffer = "defaults-differ"
        /// Topics have stored settings that this release does not support.
        case unsupportedSettings = "unsupported-settings"
        /// Settings of the servers do not work together.
        case settingsDiffer = "settings-differ"
        /// Several servers advertise one address to clients.
        case sameAddress = "same-address"
        /// A server advertises no address to clients, or a local one, unlike other servers.
        case unreachableAddress = "unreachable-address"
        /// Two servers have the same `node.id`.
        case sameName = "same-name"
        /// A server waits until the cluster admits it.
        case notAdmitted = "not-admitted"
        /// Servers with this cluster's name belong to another cluster, or to none.
        case foreignCluster = "foreign-cluster"
        /// A copy of a server's data directory runs elsewhere, and was refused.
        case copyRefused = "copy-refused"
        /// A server takes no part in gossip.
        case gossipEnded = "gossip-ended"
        /// A server in maintenance, or one that is drained.
        case notInUse = "not-in-use"
        /// A server with little space left.
        case diskLow = "disk-low"
        /// Partitions do not survive the loss of a server, although there are enough servers.
        case fewReplicas = "few-replicas"
        /// A rack has more voters of a group than necessary, or so many that its loss stops it.
        case rackSpread = "rack-spread"
        /// A server that would found another cluster if it lost its disk.
        case noSeeds = "no-seeds"
        /// Clients may connect to a server without TLS.
        case plaintext = "plaintext"
        /// A port accepts unauthenticated clients while another one requires authentication.
        case unauthenticatedPort = "unauthenticated-port"
        /// Replicas on a server cannot be compacted.
        case compactionFailed = "compaction-failed"
        /// Tombstones stay, since replicas on other servers have not been compacted.
        case purgeDelayed = "purge-delayed"
    }

    /// The kind; for a newer one the closest of these.
    public var kind: Kind { didSet { name = kind.rawValue } }
    /// The name of the kind, as the API and the command line show it.
    package var name: String
    /// Whether the cluster works as it should in spite of the problem.
    public var isWarning: Bool
    /// The problem and its cause, for people.
    public var message: String
    /// The command or action that helps.
    public var remedy: String
    /// The servers that the problem is about, ascending.
    public var servers: [UInt32]

    /// A problem with these values.
    public init(
        _ kind: Kind, isWarning: Bool = false, _ message: String, remedy: String,
        servers: [UInt32] = []
    ) {
        self.kind = kind
        name = kind.rawValue
        self.isWarning = isWarning
        self.message = message
        self.remedy = remedy
        self.servers = servers
    }
}

/// The judgement on a cluster.
public struct ClusterHealth: Sendable, Equatable {
    /// The problems, errors first.
    public internal(set) var problems: [ClusterProblem] = []
    public internal(set) var partitionCount = 0
    /// The partitions that take no records.
    public internal(set) var leaderlessCount = 0
    /// The partitions that have fewer replicas with all records than they should.
    public internal(set) var underReplicatedCount = 0
    /// Whether the next server may be restarted: each group keeps its majority without any one
    /// server, as far as it has more than one voter.
    public internal(set) var allowsRestart = true

    /// Whether there are no problems but warnings.
    public var isHealthy: Bool { problems.allSatisfy(\.isWarning) }
}

extension ClusterProblem {
    /// The end of each remedy that would discard the wrong side after a partial restore.
    package static let restoreHint =
        "If some servers were restored from backups, first read "
        + "docs/operating/backups.md#if-only-some-servers-were-restored."

    /// A problem of a kind that ``Kind`` lacks.
    init(
        _ name: String, like kind: Kind, isWarning: Bool = false, _ message: String, remedy: String,
        servers: [UInt32] = []
    ) {
        self.init(kind, isWarning: isWarning, message, remedy: remedy, servers: servers)
        self.name = name
    }

    /// Each text once, in the order of its first mention, with the servers that report it.
    static func grouped(_ found: [(UInt32, String)]) -> [(String, [UInt32])] {
        var groups: [(String, [UInt32])] = []
        for (server, text) in found {
            guard let index = groups.firstIndex(where: { $0.0 == text }) else {
                groups.append((text, [server]))
                continue
            }
            if groups[index].1.last != server { groups[index].1.append(server) }
        }
        return groups
    }
}
