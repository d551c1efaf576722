// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import KafkaProtocol
internal import Records

/// DeleteRecords: deletes the records of partitions before an offset.
extension RequestHandlers {
    func deleteRecords(
        _ request: DeleteRecordsRequest, _ context: RequestContext
    ) async -> DeleteRecordsResponse {
        let deadline = RequestDeadline(milliseconds: request.timeoutMs)
        var response = DeleteRecordsResponse()
        for topic in request.topics {
            var rows = DeleteRecordsResponse.DeleteRecordsTopicResult()
            rows.name = topic.name
            for asked in topic.partitions {
                var row = DeleteRecordsResponse.DeleteRecordsPartitionResult()
                row.partitionIndex = asked.partitionIndex
                row.lowWatermark = -1
                do throws(Refusal) {
                    try deadline.check()
                    row.lowWatermark = try await deleteRecords(
                        asked, of: topic.name, in: context.scope)
                } catch {
                    row.errorCode = error.code
                    note(error, of: "\(topic.name)-\(asked.partitionIndex)", context)
                }
                rows.partitions.append(row)
            }
            response.topics.append(rows)
        }
        return response
    }

    /// - Returns: The new first offset of the partition.
    private func deleteRecords(
        _ asked: DeleteRecordsRequest.DeleteRecordsPartition, of topic: String,
        in scope: RequestScope
    ) async throws(Refusal) -> Int64 {
        guard asked.offset >= -1 else {
            throw Refusal(.offsetOutOfRange, "invalid offset \(asked.offset)")
        }
        let change = AuditChange.deleteRecords(
            partition: asked.partitionIndex, before: asked.offset)
        let partition = try await Refusal.of { () throws(Fault) in
            try ledPartition(topic, asked.partitionIndex, in: scope.recording(change), for: .delete)
        }
        if let fault = partition.deletionRefusal { throw Refusal(.policyViolation, fault.message) }
        return try await Refusal.of { () throws(Fault) in
            // -1 means the high watermark.
            let start = try await partition.deleteRecords(
                before: asked.offset < 0 ? nil : Offset(asked.offset))
            return start.rawValue
        }
    }
}
