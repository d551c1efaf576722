// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import GroupCore
internal import KafkaProtocol

/// OffsetDelete: deletes committed offsets of topics that no member subscribes to.
extension RequestHandlers {
    func offsetDelete(
        _ request: OffsetDeleteRequest, _ context: RequestContext
    ) async -> OffsetDeleteResponse {
        var entries: [OffsetDelete.Entry] = []
        // The row in the response for each entry's error.
        var positions: [(topic: Int, partition: Int)] = []
        var response = OffsetDeleteResponse()
        let change = AuditChange.deleteOffsets(
            request.topics.map { ($0.name, $0.partitions.map(\.partitionIndex)) })
        guard let groups = context.recording(change).groups(for: .delete, on: request.groupId)
        else {
            response.errorCode = .groupAuthorizationFailed
            return response
        }
        for (number, topic) in request.topics.enumerated() {
            let (found, error) = find(topic.name, in: context.scope)
            let count = found?.partitionCount ?? 0
            var row = OffsetDeleteResponse.OffsetDeleteResponseTopic()
            row.name = topic.name
            for partition in topic.partitions {
                var cell = OffsetDeleteResponse.OffsetDeleteResponsePartition()
                cell.partitionIndex = partition.partitionIndex
                if 0..<count ~= Int(partition.partitionIndex) {
                    positions.append((number, row.partitions.count))
                    entries.append(
                        OffsetDelete.Entry(topic: topic.name, partition: partition.partitionIndex))
                } else {
                    cell.errorCode = error
                }
                row.partitions.append(cell)
            }
            response.topics.append(row)
        }
        let answer = await groups.offsetDelete(
            OffsetDelete(groupID: request.groupId, entries: entries))
        response.errorCode = KafkaErrorCode(answer.error)
        guard answer.error == nil else {
            // The error applies to the whole request; rows would suggest a partial success.
            response.topics = []
            return response
        }
        for (index, error) in zip(positions, answer.errors) {
            response.topics[index.topic].partitions[index.partition].errorCode =
                KafkaErrorCode(error)
        }
        return response
    }
}
