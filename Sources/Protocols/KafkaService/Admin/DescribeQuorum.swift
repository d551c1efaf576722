// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import KafkaProtocol
internal import Records

/// DescribeQuorum: describes the group that decides on changes of the cluster.
extension RequestHandlers {
    /// Kafka's name of the log with these changes.
    private static let metadataTopic = "__cluster_metadata"

    func describeQuorum(
        _ request: DescribeQuorumRequest, _ context: RequestContext
    ) async -> DescribeQuorumResponse {
        var response = DescribeQuorumResponse()
        response.errorMessage = nil
        guard let broker = context.broker(for: .describe) else {
            response.errorCode = .clusterAuthorizationFailed
            return response
        }
        let isAsked = request.topics.contains { $0.topicName == Self.metadataTopic }
        let controller = isAsked ? await broker.survey().controller : nil
        response.nodes = endpoints(advertised: context.advertised).map { endpoint in
            var listener = DescribeQuorumResponse.Listener()
            listener.name = settings.listenerLabel
            listener.host = endpoint.address.host
            listener.port = UInt16(clamping: endpoint.address.port)
            var node = DescribeQuorumResponse.Node()
            node.nodeId = endpoint.id
            node.listeners = [listener]
            return node
        }
        response.topics = request.topics.map { topic in
            var rows = DescribeQuorumResponse.TopicData()
            rows.topicName = topic.topicName
            rows.partitions = topic.partitions.map { partition in
                var row = DescribeQuorumResponse.PartitionData()
                row.partitionIndex = partition.partitionIndex
                row.errorMessage = nil
                row.leaderId = -1
                row.leaderEpoch = -1
                if topic.topicName != Self.metadataTopic || partition.partitionIndex != 0 {
                    row.errorCode = .unknownTopicOrPartition
                } else if let controller {
                    Self.fill(
                        &row, controller.server, controller.report, end: broker.metadataEnd)
                } else {
                    row.errorCode = .leaderNotAvailable
                }
                return row
            }
            return rows
        }
        return response
    }

    private static func fill(
        _ row: inout DescribeQuorumResponse.PartitionData, _ leader: UInt32,
        _ leadership: ServerReport.Leadership, end: Offset
    ) {
        let end = end.rawValue
        func state(_ server: UInt32, _ missingCount: UInt64) -> DescribeQuorumResponse.ReplicaState
        {
            var state = DescribeQuorumResponse.ReplicaState()
            state.replicaId = Int32(clamping: server)
            state.logEndOffset = max(0, end - Int64(clamping: missingCount))
            return state
        }
        row.leaderId = Int32(clamping: leader)
        row.leaderEpoch = Int32(clamping: leadership.term)
        row.highWatermark = end
        row.currentVoters =
            [state(leader, 0)]
            + leadership.followers.filter(\.isVoter).map { state($0.server, $0.missingCount) }
        row.observers = leadership.followers.filter { !$0.isVoter }
            .map { state($0.server, $0.missingCount) }
    }
}
