// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import KafkaProtocol

/// ElectLeaders: gives partitions to the brokers that should lead them.
extension RequestHandlers {
    /// The election of a replica that may lack records, which no broker here ever wins.
    private static let unclean: Int8 = 1

    func electLeaders(
        _ request: ElectLeadersRequest, _ context: RequestContext
    ) async -> ElectLeadersResponse {
        var response = ElectLeadersResponse()
        let change = AuditChange.electLeaders(
            request.topicPartitions?.map { ($0.topic, $0.partitions) })
        guard let broker = context.recording(change).broker(for: .alter) else {
            response.errorCode = .clusterAuthorizationFailed
            return response
        }
        let deadline = RequestDeadline(milliseconds: request.timeoutMs)
        let topics =
            request.topicPartitions?.map { ($0.topic, $0.partitions) }
            ?? broker.topics.map { ($0.name, (0..<$0.partitionCount).map { Int32(clamping: $0) }) }
        for (topic, partitions) in topics {
            var rows = ElectLeadersResponse.ReplicaElectionResult()
            rows.topic = topic
            for partition in partitions {
                var row = ElectLeadersResponse.PartitionResult()
                row.partitionId = partition
                row.errorMessage = nil
                do throws(Refusal) {
                    try deadline.check()
                    try await Self.elect(topic, Int(partition), request.electionType, by: broker)
                } catch {
                    // A request for all partitions is answered with those that had an election.
                    if request.topicPartitions == nil, error.code == .electionNotNeeded { continue }
                    row.errorCode = error.code
                    row.errorMessage = error.message
                    if error.code != .electionNotNeeded {
                        note(error, of: "\(topic)-\(partition)", context)
                    }
                }
                rows.partitionResult.append(row)
            }
            if !rows.partitionResult.isEmpty { response.replicaElectionResults.append(rows) }
        }
        return response
    }

    private static func elect(
        _ topic: String, _ number: Int, _ type: Int8, by broker: Broker
    ) async throws(Refusal) {
        let notNeeded = Refusal(
            .electionNotNeeded, "no leader election is needed for \(topic)-\(number)")
        if type == unclean {
            let leader = try await Refusal.of { () throws(Fault) in
                _ = try broker.partition(topic, number)
                return broker.leadership(of: try broker.topic(topic).topicID, partition: number)?
                    .leader
            }
            guard leader == nil else { throw notNeeded }
            throw Refusal(
                .eligibleLeadersNotAvailable, "unclean leader election is not supported")
        }
        let hadOther: Bool
        do throws(Fault) {
            hadOther = try await broker.electPreferredLeader(of: topic, number)
        } catch {
            switch error.code {
            case .notLeader: throw Refusal(.eligibleLeadersNotAvailable, error.message)
            case .unreachable, .overloaded, .deadlineExceeded:
                throw Refusal(.preferredLeaderNotAvailable, error.message)
            default: throw Refusal(error)
            }
        }
        if !hadOther { throw notNeeded }
    }
}
