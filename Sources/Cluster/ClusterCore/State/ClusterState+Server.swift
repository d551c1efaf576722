// SPDX-License-Identifier: Apache-2.0

public import Faults

extension ClusterState {
    /// A server that was admitted and not removed.
    public struct Server: Sendable, Equatable {
        /// The server's number, from 1 up, which no other store ever gets: Kafka's broker id.
        public internal(set) var number: UInt32
        /// The server's store.
        public internal(set) var store: StoreID
        /// `node.id`, the name for people.
        ///
        /// A lost server and the one that took its place may have the same name.
        public internal(set) var name: String
        /// Whether the server takes new replicas.
        public internal(set) var mode: ServerMode = .open
        /// The last start; `nil` before the first.
        public internal(set) var start: ServerStart?
        /// The block of producer ids that the server took last.
        public internal(set) var producerIDs: Range<Int64> = 0..<0
    }

    /// The feature level from which replicas move to other servers.
    public static let movingLevel: UInt16 = 1
    /// The feature level from which the metadata log begins with a snapshot.
    public static let compactingLevel: UInt16 = 2
    /// The feature level from which leader epochs of a new topic begin above those of deleted ones.
    public static let epochLevel: UInt16 = 4
    /// The feature level from which more of Kafka's settings are stored: further values of topic
    /// settings, throttles, and the number of replicas of single partitions.
    public static let settingsLevel: UInt16 = 5
    /// The feature level from which logs and coordinators store transactions.
    public static let transactionsLevel: UInt16 = 6
    /// The feature level from which servers register named Kafka listeners.
    public static let listenersLevel: UInt16 = 7
    /// The feature level from which groups use the consumer protocol (KIP-848) and have settings.
    public static let consumerGroupsLevel: UInt16 = 8
    /// The feature level from which topics limit timestamps, `cleanup.policy` has a default, and SCRAM
    /// salts have any length.
    package static let topicRulesLevel: UInt16 = 9
    /// The feature level from which the state has a schema registry, and topics validate schemas.
    package static let schemasLevel: UInt16 = 10
    /// The feature level from which access rules and forwarded calls name the groups of tokens.
    package static let groupRulesLevel: UInt16 = 11
    /// The feature level from which coordinators store share groups (KIP-932).
    package static let shareGroupsLevel: UInt16 = 12
    /// The feature level from which logs have archives in object storage, and the state has restore points.
    package static let objectStorageLevel: UInt16 = 13
    /// The feature level from which topics can be mirrors.
    package static let mirrorsLevel: UInt16 = 14
    /// The feature level from which the state has what guards the last copy of a record.
    package static let lastCopyLevel: UInt16 = 15
    /// The feature level from which mirrors track the positions of groups, and import share groups.
    package static let mirrorPositionsLevel: UInt16 = 15
    /// The feature level from which a topic can have more than 1,024 partitions.
    package static let largeTopicsLevel: UInt16 = 15
    /// The feature level from which the schema registry reserves ids, and has ``RegistryOption``s.
    package static let schemaOptionsLevel: UInt16 = 15

    /// The highest feature level that this release knows.
    public static let knownLevel = lastCopyLevel

    /// The servers that keep the feature level below ``knownLevel``, ascending.
    public var levelHolders: [UInt32] {
        guard featureLevel < Self.knownLevel else { return [] }
        return servers.filter { $0.start?.featureLevel ?? 0 <= featureLevel }.map(\.number)
    }

    /// The most servers of a cluster.
    public static let serversMax = 1000

    /// The highest server number: Kafka's broker ids are i32.
    static let serverNumberMax = UInt32(Int32.max)

    /// Finds a server by its number or name, as people write it; the number comes first.
    ///
    /// - Throws: ``Faults/ErrorCode/memberNotFound``, also for a name that two servers have.
    public func server(named text: String) throws(Fault) -> Server {
        if let number = UInt32(text), let server = server(number) { return server }
        let found = servers.filter { $0.name == text }
        guard let server = found.first else {
            throw Fault(
                .memberNotFound, "the cluster has no server \(TopicName.quoted(text))",
                hint: "cordwood cluster servers lists the numbers and names.")
        }
        guard found.count == 1 else {
            throw Fault(
                .memberNotFound,
                "several servers have the name \(TopicName.quoted(text)): "
                    + found.map { "\($0.number)" }.joined(separator: ", "),
                hint: "Specify the server by its number.")
        }
        return server
    }
}
