// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import KafkaProtocol

/// AlterPartitionReassignments: moves partitions to other brokers, or takes moves back.
extension RequestHandlers {
    func alterPartitionReassignments(
        _ request: AlterPartitionReassignmentsRequest, _ context: RequestContext
    ) async -> AlterPartitionReassignmentsResponse {
        let deadline = RequestDeadline(milliseconds: request.timeoutMs)
        var response = AlterPartitionReassignmentsResponse()
        response.allowReplicationFactorChange = request.allowReplicationFactorChange
        response.errorMessage = nil
        let change = AuditChange.movePartitions(
            request.topics.flatMap { topic in
                topic.partitions.map {
                    (topic.name, $0.partitionIndex, $0.replicas?.map { "\($0)" })
                }
            })
        guard let broker = context.recording(change).broker(for: .alter) else {
            response.errorCode = .clusterAuthorizationFailed
            return response
        }
        for topic in request.topics {
            var rows = AlterPartitionReassignmentsResponse.ReassignableTopicResponse()
            rows.name = topic.name
            for asked in topic.partitions {
                var row = AlterPartitionReassignmentsResponse.ReassignablePartitionResponse()
                row.partitionIndex = asked.partitionIndex
                row.errorMessage = nil
                do throws(Refusal) {
                    try deadline.check()
                    try await Self.move(
                        topic.name, asked, mayResize: request.allowReplicationFactorChange,
                        by: broker)
                } catch {
                    row.errorCode = error.code
                    row.errorMessage = error.message
                    note(error, of: "\(topic.name)-\(asked.partitionIndex)", context)
                }
                rows.partitions.append(row)
            }
            response.responses.append(rows)
        }
        // Tools ask any broker for the moves right away.
        await broker.clusterAdmin.awaitEffect()
        return response
    }

    private static func move(
        _ topic: String, _ asked: AlterPartitionReassignmentsRequest.ReassignablePartition,
        mayResize: Bool, by broker: Broker
    ) async throws(Refusal) {
        let number = Int(asked.partitionIndex)
        let placement = try await Refusal.of { () throws(Fault) in
            _ = try broker.partition(topic, number)
            // The topic may have been created anew with fewer partitions since.
            let placements = broker.clusterState.topic(topic)?.placements ?? []
            return placements.indices.contains(number) ? placements[number] : nil
        }
        guard let replicas = asked.replicas else {
            guard placement?.isSettled == false else {
                throw Refusal(
                    .noReassignmentInProgress,
                    "no reassignment is in progress for \(topic)-\(number)")
            }
            return try await Refusal.ofAssignment { () throws(Fault) in
                try await broker.clusterAdmin.cancelMove(of: topic, number)
            }
        }
        let servers = try replicas.servers()
        if !mayResize, let count = placement?.wanted.servers.count, count != servers.count {
            throw Refusal(
                .invalidReplicationFactor,
                """
                \(topic)-\(number) has \(count) replicas, and the request does not allow changing \
                the replication factor
                """)
        }
        try await Refusal.ofAssignment { () throws(Fault) in
            try await broker.clusterAdmin.movePartition(
                topic, number, to: servers, mayResize: mayResize)
        }
    }
}
