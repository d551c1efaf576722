// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Faults
internal import GroupCore
internal import KafkaProtocol

/// The brokers and topics of a source, from a Metadata response.
struct SourceMetadata {
    /// A partition's leader at the source, with its leader epoch.
    struct Leader: Equatable {
        var address: SourceAddress
        /// The leader epoch; `nil` if the source does not report it reliably.
        var epoch: Int32?
        /// The epoch that a broker before Kafka 2.4 reports, which may be a former one.
        var unreliableEpoch: Int32?
    }

    struct Topic {
        var name: String
        /// The topic's id at the source; `nil` if the source is older than Kafka 2.8.
        var id: UInt128?
        var error: KafkaErrorCode
        /// The leader of each partition; `nil` if the partition has no leader.
        var leaders: [Leader?]
        /// Whether the source reports that the mirror's principal lacks the Read permission on the
        /// topic.
        var isUnreadable: Bool
    }

    /// At most this many of a source's brokers are used, to limit the number of connections.
    private static let brokersMax = 1024

    /// The first version of Metadata with current leader epochs, which is that of Kafka 2.4.
    ///
    /// Earlier brokers can report a former epoch until the next election (KAFKA-9212).
    private static let reliableEpochVersion: Int16 = 9

    let clusterID: String
    /// The broker that sent the response; `nil` for a bootstrap server.
    let responder: SourceAddress?
    /// The source's brokers, sorted by address.
    let brokers: [SourceAddress]
    /// The topics with valid names, sorted by name.
    let topics: [Topic]

    init(_ response: MetadataResponse, version: Int16, from responder: SourceAddress?) {
        self.responder = responder
        var addresses: [Int32: SourceAddress] = [:]
        for broker in response.brokers.prefix(Self.brokersMax) {
            let isPrintable = broker.host.utf8.allSatisfy { (0x21...0x7e).contains($0) }
            guard (1...65_535).contains(broker.port), (1...255).contains(broker.host.utf8.count),
                isPrintable
            else { continue }
            addresses[broker.nodeId] = SourceAddress(host: broker.host, port: Int(broker.port))
        }
        clusterID = response.clusterId ?? ""
        brokers = Set(addresses.values).sorted()
        var names: Set<String> = []
        topics = response.topics.compactMap { row in
            guard let name = row.name, (try? TopicName.check(name)) != nil,
                names.insert(name).inserted
            else { return nil }
            var leaders = [Leader?](repeating: nil, count: row.partitions.count)
            for partition in row.partitions
            where leaders.indices.contains(Int(partition.partitionIndex)) {
                let epoch = partition.leaderEpoch < 0 ? nil : partition.leaderEpoch
                leaders[Int(partition.partitionIndex)] = addresses[partition.leaderId].map {
                    version >= Self.reliableEpochVersion
                        ? Leader(address: $0, epoch: epoch)
                        : Leader(address: $0, unreliableEpoch: epoch)
                }
            }
            // Bit 3 is the Read operation. Kafka sends `Int32.min` if it omits the operations.
            let operations = row.topicAuthorizedOperations
            return Topic(
                name: name, id: row.topicId == .zero ? nil : UInt128(row.topicId),
                error: row.errorCode, leaders: leaders,
                isUnreadable: operations != .min && operations & 1 << 3 == 0)
        }.sorted { $0.name < $1.name }
    }

    subscript(name: String) -> Topic? {
        let index = topics.partitionPoint { $0.name < name }
        return index < topics.count && topics[index].name == name ? topics[index] : nil
    }

    /// Returns the source's topic that a local topic copies.
    ///
    /// - Throws: If the source lacks the topic, or has deleted and recreated it.
    func sourceTopic(of topic: ClusterState.Topic) throws(Fault) -> Topic {
        let found = self[topic.name]
        guard let found, found.error == .none else {
            throw Fault(
                source: found?.error ?? .unknownTopicOrPartition, about: "topic \(topic.name)")
        }
        guard !wasRecreated(topic) else {
            throw Fault(
                .dataLoss, "\(topic.name): \(Self.recreatedReason)",
                hint: "Delete the topic here to copy it again, or promote it with --force.")
        }
        return found
    }

    static let recreatedReason = "the topic was deleted and created again at the source"

    /// Whether the source has deleted and recreated a topic.
    ///
    /// A recreated topic has a different topic id than the topic that was copied.
    func wasRecreated(_ topic: ClusterState.Topic) -> Bool {
        guard let id = self[topic.name]?.id, let known = topic.sourceTopicID else {
            return false
        }
        return id != known
    }

    /// Returns a partition with its leader, if it has one.
    func partition(_ key: TopicPartition) -> SourcePartition {
        let leaders = self[key.topic]?.leaders ?? []
        let number = Int(key.partition)
        return SourcePartition(
            key: key, leader: leaders.indices.contains(number) ? leaders[number] : nil)
    }

    /// Returns all partitions of a topic with their leaders.
    func partitions(of topic: Topic) -> [SourcePartition] {
        topic.leaders.enumerated().map {
            SourcePartition(
                key: TopicPartition(topic: topic.name, partition: Int32($0)), leader: $1)
        }
    }
}

/// A partition of a source.
struct SourcePartition {
    var key: TopicPartition
    var leader: SourceMetadata.Leader?

    var name: String { "\(key.topic)-\(key.partition)" }
}

extension ClusterState.Topic {
    /// The id of the source's topic that this topic copies; `nil` if that topic had no id.
    var sourceTopicID: UInt128? { mirror?.sourceID }

    /// The id of the source's topic as a fetch request carries it: 0 if that topic has no id.
    var fetchTopicID: UInt128 { sourceTopicID ?? 0 }
}

extension UInt128 {
    init(_ id: KafkaUUID) { self = TopicID(high: id.high, low: id.low).number }
}
