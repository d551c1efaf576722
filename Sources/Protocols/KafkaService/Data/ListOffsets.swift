// SPDX-License-Identifier: Apache-2.0

internal import BrokerRuntime
internal import CommitLog
internal import Faults
internal import KafkaProtocol
internal import Records

/// ListOffsets: finds the first and last offsets of partitions, and offsets by timestamp.
///
/// Only a partition's leader knows how far records are committed.
extension RequestHandlers {
    /// Special timestamps with their meaning.
    private enum Position {
        static let latest: Int64 = -1
        static let earliest: Int64 = -2
        static let maxTimestamp: Int64 = -3
        /// The first offset on the leader's disk.
        static let earliestLocal: Int64 = -4
        /// The last offset in the bucket, and the one after it.
        static let latestTiered: Int64 = -5
        static let earliestPendingUpload: Int64 = -6

        /// Places that move with each record.
        ///
        /// Searches by time confirm the leader themselves.
        static let ofEnd = [latest, maxTimestamp]
    }

    func listOffsets(
        _ request: ListOffsetsRequest, _ context: RequestContext
    ) async -> ListOffsetsResponse {
        var response = ListOffsetsResponse()
        let partitions = request.topics.map { topic in
            topic.partitions.map { item in
                LedPartition(
                    topic.name, item.partitionIndex, of: self, in: context.scope,
                    isConfirmed: Position.ofEnd.contains(item.timestamp))
            }
        }
        for (topic, partitions) in zip(request.topics, partitions) {
            var rows = ListOffsetsResponse.ListOffsetsTopicResponse()
            rows.name = topic.name
            for (item, partition) in zip(topic.partitions, partitions) {
                rows.partitions.append(
                    await row(item, in: partition, Isolation(level: request.isolationLevel)))
            }
            response.topics.append(rows)
        }
        return response
    }

    private func row(
        _ item: ListOffsetsRequest.ListOffsetsPartition, in partition: LedPartition,
        _ isolation: Isolation
    ) async -> ListOffsetsResponse.ListOffsetsPartitionResponse {
        var row = ListOffsetsResponse.ListOffsetsPartitionResponse()
        row.partitionIndex = item.partitionIndex
        row.offset = -1
        row.timestamp = -1
        row.leaderEpoch = -1
        do throws(Fault) {
            let partition = try await partition.confirmed
            row.errorCode = FetchCall.compare(item.currentLeaderEpoch, with: partition.term)
            guard row.errorCode == .none else { return row }
            try await find(item.timestamp, in: partition, isolation, &row)
        } catch {
            row.errorCode = KafkaErrorCode(error)
        }
        return row
    }

    private func find(
        _ timestamp: Int64, in partition: Partition, _ isolation: Isolation,
        _ row: inout ListOffsetsResponse.ListOffsetsPartitionResponse
    ) async throws(Fault) {
        switch timestamp {
        case Position.latest:
            let end = try partition.bounds.upperBound
            row.offset = (isolation == .committed ? partition.lastStableOffset : end).rawValue
            row.leaderEpoch = Int32(clamping: partition.term.rawValue)
        case Position.earliest, Position.earliestLocal, Position.latestTiered,
            Position.earliestPendingUpload:
            guard let offset = try Self.bound(timestamp, of: partition) else { return }
            row.offset = offset.rawValue
            // Tools ask for the bounds of many partitions, also while the bucket is down.
            guard !partition.isArchived(offset) else { return }
            row.leaderEpoch = try await epoch(of: offset, in: partition)
        case Position.maxTimestamp:
            guard let found = try await partition.recordWithMaxTimestamp(isolation: isolation)
            else { return }
            row.offset = found.offset.rawValue
            row.timestamp = found.timestamp.rawValue
            row.leaderEpoch = try await epoch(of: found.offset, in: partition)
        // Any other value is a timestamp; negative ones lie before 1970.
        default:
            let found = try await partition.find(
                .timestamp(Timestamp(rawValue: timestamp)), isolation: isolation)
            guard let time = found.timestamp else { return }
            row.offset = found.offset.rawValue
            row.timestamp = time.rawValue
            row.leaderEpoch = try await epoch(of: found.offset, in: partition)
        }
    }

    /// One of the places at which the log or a tier begins or ends; `nil` for a tier without records.
    private static func bound(_ position: Int64, of partition: Partition) throws(Fault) -> Offset? {
        let log = try partition.snapshot()
        let tieredEnd = log.archive.flatMap {
            $0.end.offset > log.logStartOffset ? $0.end.offset : nil
        }
        return switch position {
        case Position.earliest: log.logStartOffset
        case Position.earliestLocal: log.localStart
        case Position.latestTiered: tieredEnd?.advanced(by: -1)
        default: tieredEnd
        }
    }

    private func epoch(of offset: Offset, in partition: Partition) async throws(Fault) -> Int32 {
        guard let term = try await partition.term(at: offset) else {
            return Int32(clamping: partition.term.rawValue)
        }
        return Int32(clamping: term.rawValue)
    }
}
