// SPDX-License-Identifier: Apache-2.0

public import AccessCore
public import ClusterCore
public import ControlCore
public import Coordinators
public import Faults
internal import HostCore
public import PartitionRuntime
public import Records

// The state of topics, servers and access, as far as this server has applied the cluster's changes.
extension Broker {
    // MARK: Topics

    /// The most partitions that a topic may have.
    public static let partitionCountMax = ClusterState.Topic.partitionCountMax

    /// All topics, sorted by name, internal ones included.
    public var topics: [TopicDescription] { catalog.topics }

    /// Returns the topic with a name.
    public func topic(_ name: String) throws(Fault) -> TopicDescription {
        try catalog.entry(name).description
    }

    /// Returns the topic with an id.
    public func topic(id: TopicID) throws(Fault) -> TopicDescription {
        try catalog.entry(id).description
    }

    /// Returns a partition of a topic.
    ///
    /// Cheap, but a stream should keep the result instead of calling this for each message.
    public func partition(_ topic: String, _ number: Int) throws(Fault) -> Partition {
        try catalog.partition(topic, number)
    }

    /// Returns a partition of the topic with an id.
    public func partition(id: TopicID, number: Int) throws(Fault) -> Partition {
        try catalog.partition(id, number)
    }

    /// Whether a topic has a partition, wherever its replicas are.
    public func hasPartition(_ topic: String, _ number: Int) -> Bool {
        catalog[topic]?.partitions.indices.contains(number) ?? false
    }

    /// The topic defaults that act on this server.
    public var topicDefaults: TopicDefaults {
        TopicDefaults(of: clusterState, configured: settings.configuredDefaults)
    }

    // MARK: Servers

    /// The cluster's state.
    public var clusterState: ClusterState { view.read { $0.state } }

    /// The feature level that the cluster uses; the highest permitted one without a cluster.
    var featureLevel: UInt16 {
        layout.hasPeers
            ? view.read { $0.state.featureLevel }
            : min(ClusterState.knownLevel, settings.featureLevelMax)
    }

    /// Whether all servers know transactions.
    var hasTransactions: Bool { featureLevel >= ClusterState.transactionsLevel }

    /// This server's number in its cluster: Kafka's broker id.
    public var serverNumber: UInt32 { view.own }

    /// The servers of the cluster, ascending by number; empty for a server without a cluster.
    public var servers: [ServerDescription] { view.read { $0.servers } }

    /// See ``ClusterAdmin/serverNumber(named:)``.
    public func serverNumber(named text: String) throws(Fault) -> UInt32 {
        try clusterAdmin.serverNumber(named: text)
    }

    /// See ``ClusterAdmin/lostServerNumber(named:)``.
    public func lostServerNumber(named text: String) throws(Fault) -> UInt32 {
        try clusterAdmin.lostServerNumber(named: text)
    }

    /// Whether a server runs as far as this one knows, or was lost without notice within the last 10 s.
    public func isExpected(_ server: ServerDescription) -> Bool {
        let now = view.now()
        return view.read { $0.isPresumedAlive(server.number, at: now) }
    }

    /// Whether this server reaches enough others to take part in the cluster.
    ///
    /// Otherwise it is cut off from them, or most of them are down.
    public var reachesCluster: Bool { view.read { $0.reachesMetadataQuorum } }

    /// The number of partitions whose replicas are not all where they belong yet.
    public var movingPartitionCount: Int { clusterState.movingCount }

    /// The end of the metadata log's committed records.
    public var metadataEnd: Offset { metadata.highWatermark }

    // MARK: Consumer groups

    /// The most figures of ``groupLags()``.
    public static let groupLagsMax = GroupCoordinator.lagsMax

    /// Returns the server that coordinates a consumer group; `nil` if there is none at the moment.
    public func coordinator(of group: String) -> UInt32? { coordinators.coordinator(of: group) }

    /// The servers that coordinate groups.
    ///
    /// - Throws: ``Faults/ErrorCode/notLeader`` while some groups have no coordinator.
    public var groupCoordinators: Set<UInt32> {
        get throws(Fault) { try coordinators.coordinators() }
    }

    /// Returns the lag of each consumer group in each partition that this server leads, sorted by
    /// group, topic and partition.
    ///
    /// Groups are only in partitions in which they have committed an offset. At most
    /// ``groupLagsMax`` figures are returned, the first ones by group. Other servers are asked for the
    /// offsets of their groups at most once a second.
    public func groupLags() async -> [GroupLagStats] {
        await groups.lags(at: serverNumber, countMax: Self.groupLagsMax)
    }

    // MARK: Access

    /// The newest access rules.
    public var accessRules: AccessRules { access.rules }

    /// The keys with which a user's password is checked; `nil` for a user without a password for
    /// the mechanism.
    public func credential(of user: String, _ mechanism: ScramMechanism) -> ScramCredential? {
        access.state.user(user)?.credentials.first { $0.mechanism == mechanism }
    }

    /// The secret from which the salts of users that do not exist are made, the same on all servers;
    /// empty before the first user.
    public var decoySecret: [UInt8] { access.state.decoySecret }

    /// See ``AccessAdmin/ruleReview(topics:)``.
    public func ruleReview(topics: [String] = []) -> RuleReview { access.review(topics: topics) }

    /// Publishes access rules for all requests that begin afterwards.
    package func publish(_ rules: AccessRules) { access.publish(rules) }

    /// See ``AccessAdmin/users``.
    public var users: [(name: String, credentials: [ScramCredential])] { accessAdmin.users }

    /// See ``AccessAdmin/quotas``.
    public var quotas: [ClientQuota] { accessAdmin.quotas }

    /// See ``AccessAdmin/refusedKeys``.
    public var refusedKeys: [(fingerprint: [UInt8], note: String)] { accessAdmin.refusedKeys }
}
