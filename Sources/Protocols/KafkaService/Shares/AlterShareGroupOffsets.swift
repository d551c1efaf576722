// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import ClusterCore
internal import GroupCore
internal import KafkaProtocol

/// AlterShareGroupOffsets: sets start offsets of a share group without members, or of a new one.
extension RequestHandlers {
    func alterShareGroupOffsets(_ request: AlterShareGroupOffsetsRequest, _ context: RequestContext)
        async -> AlterShareGroupOffsetsResponse
    {
        var response = AlterShareGroupOffsetsResponse()
        var starts: [GroupPartition: Int64] = [:]
        var audited: [(topic: String, partition: Int, offset: Int64)] = []
        for topic in request.topics {
            let (found, error) = find(topic.topicName, in: context.scope)
            var row = AlterShareGroupOffsetsResponse.Topic()
            row.topicName = topic.topicName
            if let found { row.topicId = KafkaUUID(found.topicID) }
            for asked in topic.partitions {
                var cell = AlterShareGroupOffsetsResponse.Partition()
                cell.partitionIndex = asked.partitionIndex
                if !(0..<(found?.partitionCount ?? 0)).contains(Int(asked.partitionIndex)) {
                    cell.errorCode = error
                } else if asked.startOffset < 0 {
                    (cell.errorCode, cell.errorMessage) = (
                        .invalidRequest, "the offset is negative"
                    )
                } else {
                    starts[GroupPartition(row.topicId, asked.partitionIndex)] = asked.startOffset
                    audited.append((topic.topicName, Int(asked.partitionIndex), asked.startOffset))
                }
                row.partitions.append(cell)
            }
            response.responses.append(row)
        }
        do throws(HeartbeatRefusal) {
            let scope = context.scope.recording(.resetOffsets(audited))
            response.errorCode = KafkaErrorCode(
                try await scope.resetShares(of: request.groupId, to: starts))
        } catch {
            let refusal = Refusal(error)
            (response.errorCode, response.errorMessage) = (refusal.code, refusal.message)
        }
        // Rows would suggest a partial success.
        if response.errorCode != .none { response.responses = [] }
        return response
    }
}
