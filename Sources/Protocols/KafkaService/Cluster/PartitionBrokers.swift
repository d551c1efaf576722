// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import KafkaProtocol
internal import Records

/// A partition's leader and replicas, with Kafka's broker ids.
struct PartitionBrokers: Sendable, Equatable {
    /// The leader; -1 if clients can reach none.
    var leader: Int32 = -1
    /// The leader's term, even if clients cannot reach it; 0 if this server knows no leader.
    ///
    /// Clients ignore answers with a lower epoch than the last one that they have seen. So a
    /// candidate's term would hide the real leader from them. On -1 they would forget their epoch, after
    /// which librdkafka can take the same leader's new records for a truncation.
    var leaderEpoch: Int32 = 0
    var replicas: [Int32] = []
    var inSync: [Int32] = []

    /// The replicas on servers that cannot be reached.
    var offline: [Int32] { replicas.filter { !inSync.contains($0) } }
    /// The error for clients that look for the leader.
    var errorCode: KafkaErrorCode { leader < 0 ? .leaderNotAvailable : .none }
}

/// This server's part in a partition, for requests about its records.
enum PartitionRole: Sendable {
    /// The server knows all committed records.
    case leader
    /// The server was elected, but does not know yet how far records are committed.
    case newLeader
    /// Another server leads the partition, or none.
    case follower
}

extension RequestHandlers {
    /// Returns a partition's leader and replicas.
    ///
    /// - Parameter endpoints: The servers that clients can connect to.
    func brokers(
        of topic: TopicDescription, _ number: Int, among endpoints: [Endpoint]
    ) -> PartitionBrokers {
        // The topic was deleted meanwhile: clients ask again, and learn of it.
        guard let known = leadership(of: topic.topicID, number) else { return PartitionBrokers() }
        var brokers = PartitionBrokers(
            replicas: known.replicas.map { Int32(clamping: $0) },
            inSync: known.inSync.map { Int32(clamping: $0) })
        guard let leader = known.leader.map({ Int32(clamping: $0) }) else { return brokers }
        brokers.leaderEpoch = Int32(clamping: known.term.rawValue)
        if endpoints.contains(where: { $0.id == leader }) { brokers.leader = leader }
        return brokers
    }

    /// Returns this server's part in a partition.
    func role(in partition: Partition) -> PartitionRole {
        if partition.isLeading { return .leader }
        let id: TopicID
        do throws(Fault) {
            id = try broker.topic(of: partition).topicID
        } catch {
            // The topic was deleted: the next call to the partition fails with that.
            return .leader
        }
        guard let known = leadership(of: id, partition.number) else { return .leader }
        guard known.leader == broker.serverNumber else { return .follower }
        // The only replica knows all records, even before it is elected after a start.
        return known.replicas == [broker.serverNumber] ? .leader : .newLeader
    }

    /// Returns a partition that this server leads, for an operation on its topic.
    ///
    /// - Throws: ``Faults/ErrorCode/notLeader`` if another server leads it, or none;
    ///   ``Faults/ErrorCode/accessDenied``.
    func ledPartition(
        _ topic: String, _ number: Int32, in scope: RequestScope, for operation: Operation
    ) throws(Fault) -> Partition {
        let partition = try scope.partition(topic, Int(number), for: operation)
        guard role(in: partition) == .leader else {
            throw Fault(.notLeader, "\(partition.name) has a different leader, or currently none")
        }
        return partition
    }

    /// Returns the leader that the cluster knows; a partition's only replica counts as its leader
    /// even before it is elected, since no other server can lead.
    private func leadership(of id: TopicID, _ number: Int) -> PartitionLeadership? {
        guard var known = broker.leadership(of: id, partition: number) else { return nil }
        let own = broker.serverNumber
        if known.leader == nil, known.replicas == [own] { known.leader = own }
        guard known.leader == own else { return known }
        // A server that is stopping has no partitions, and the last term is still right.
        known.term = broker.term(of: id, partition: number) ?? known.term
        return known
    }
}
