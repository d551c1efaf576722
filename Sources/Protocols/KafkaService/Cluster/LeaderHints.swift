// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import KafkaProtocol

/// Names the leaders that a client should ask instead of this server (KIP-951).
///
/// A client that is told the leader and its address need not ask for the metadata first.
struct LeaderHints {
    /// A partition's leader, and the term that it leads in.
    struct Leader {
        var id: Int32
        var epoch: Int32
    }

    private let handlers: RequestHandlers
    private let scope: RequestScope
    private let advertised: KafkaSettings.Address
    private lazy var all = handlers.endpoints(advertised: advertised)
    /// The leaders that were named, each once.
    private(set) var endpoints: [Endpoint] = []

    init(_ connection: KafkaConnection) {
        handlers = connection.handlers
        scope = connection.scope
        advertised = connection.advertised
    }

    /// Returns the leader of a partition; `nil` if clients can reach none but this server.
    mutating func leader(of topic: String, _ number: Int32) -> Leader? {
        let brokers: PartitionBrokers
        do throws(Fault) {
            brokers = handlers.brokers(
                of: try scope.topic(topic, for: .describe), Int(number), among: all)
        } catch {
            // The topic was deleted meanwhile, or a rule hides it.
            return nil
        }
        guard brokers.leader != handlers.brokerID,
            let endpoint = all.first(where: { $0.id == brokers.leader })
        else { return nil }
        if !endpoints.contains(endpoint) { endpoints.append(endpoint) }
        return Leader(id: endpoint.id, epoch: brokers.leaderEpoch)
    }

    /// Returns the leader of a partition of the topic with an id.
    mutating func leader(of id: TopicID, _ number: Int32) -> Leader? {
        // As above, a deleted or hidden topic has no leader.
        (try? scope.topic(id: id, for: .describe)).flatMap { leader(of: $0.name, number) }
    }
}

extension ProduceResponse {
    /// Adds the leaders of partitions that this server does not lead.
    mutating func nameLeaders(_ hints: consuming LeaderHints) {
        for topic in responses.indices {
            for row in responses[topic].partitionResponses.indices {
                let item = responses[topic].partitionResponses[row]
                guard item.errorCode == .notLeaderOrFollower,
                    let leader = hints.leader(of: responses[topic].name, item.index)
                else { continue }
                responses[topic].partitionResponses[row].currentLeader.leaderId = leader.id
                responses[topic].partitionResponses[row].currentLeader.leaderEpoch = leader.epoch
            }
        }
        nodeEndpoints = hints.endpoints.map { NodeEndpoint($0) }
    }
}

extension FetchResponse {
    /// Adds the leaders of partitions that this server does not lead.
    ///
    /// - Parameter rows: The rows of the response, in its order.
    mutating func nameLeaders(_ hints: consuming LeaderHints, of rows: [FetchRow]) {
        var rows = rows[...]
        for topic in responses.indices {
            for index in responses[topic].partitions.indices {
                guard let row = rows.popFirst(), row.errorCode == .notLeaderOrFollower,
                    let partition = row.partition,
                    let leader = hints.leader(of: partition.topic, row.item.key.partition)
                else { continue }
                responses[topic].partitions[index].currentLeader.leaderId = leader.id
                responses[topic].partitions[index].currentLeader.leaderEpoch = leader.epoch
            }
        }
        nodeEndpoints = hints.endpoints.map { NodeEndpoint($0) }
    }
}
