// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import KafkaProtocol

/// ListPartitionReassignments: lists the partitions that move to other brokers.
extension RequestHandlers {
    func listPartitionReassignments(
        _ request: ListPartitionReassignmentsRequest, _ context: RequestContext
    ) async -> ListPartitionReassignmentsResponse {
        var response = ListPartitionReassignmentsResponse()
        response.errorMessage = nil
        guard let broker = context.broker(for: .describe) else {
            response.errorCode = .clusterAuthorizationFailed
            return response
        }
        var asked: [String: Set<Int32>] = [:]
        for topic in request.topics ?? [] {
            asked[topic.name, default: []].formUnion(topic.partitionIndexes)
        }
        for topic in broker.clusterState.topics {
            if request.topics != nil, asked[topic.name] == nil { continue }
            var rows = ListPartitionReassignmentsResponse.OngoingTopicReassignment()
            rows.name = topic.name
            for (number, placement) in topic.placements.enumerated() where !placement.isSettled {
                let number = Int32(clamping: number)
                if request.topics != nil, asked[topic.name]?.contains(number) != true { continue }
                rows.partitions.append(Self.row(number, placement))
            }
            if !rows.partitions.isEmpty { response.topics.append(rows) }
        }
        return response
    }

    private static func row(
        _ number: Int32, _ placement: Placement
    ) -> ListPartitionReassignmentsResponse.OngoingPartitionReassignment {
        func brokers(_ isMeant: (Placement.Replica) -> Bool) -> [Int32] {
            placement.replicas.filter(isMeant).map { Int32(clamping: $0.server) }
        }
        var row = ListPartitionReassignmentsResponse.OngoingPartitionReassignment()
        row.partitionIndex = number
        row.replicas = brokers { _ in true }
        row.addingReplicas = placement.arriving.map { Int32(clamping: $0) }
        row.removingReplicas = brokers { $0.role == .leaving }
        return row
    }
}
