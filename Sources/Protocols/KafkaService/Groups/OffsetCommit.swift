// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// OffsetCommit: stores a group's offsets durably.
extension RequestHandlers {
    /// Calls back once, on any thread.
    func offsetCommit(
        _ request: OffsetCommitRequest, _ context: RequestContext,
        then respond: @escaping @Sendable (OffsetCommitResponse) -> Void
    ) {
        var entries: [OffsetCommit.Entry] = []
        // The row in the response for each entry's error.
        var positions: [(topic: Int, partition: Int)] = []
        let count = request.topics.reduce(0) { $0 + $1.partitions.count }
        entries.reserveCapacity(count)
        positions.reserveCapacity(count)
        var response = OffsetCommitResponse()
        let groups = context.groups(for: .read, on: request.groupId)
        for (number, topic) in request.topics.enumerated() {
            let (found, error) = find(topic.name, in: context.scope)
            var row = OffsetCommitResponse.OffsetCommitResponseTopic()
            row.name = topic.name
            row.partitions.reserveCapacity(topic.partitions.count)
            for partition in topic.partitions {
                var cell = OffsetCommitResponse.OffsetCommitResponsePartition()
                cell.partitionIndex = partition.partitionIndex
                if groups == nil {
                    cell.errorCode = .groupAuthorizationFailed
                } else if let found, 0..<found.partitionCount ~= Int(partition.partitionIndex) {
                    // Negative offsets are stored too; the group treats them as not committed.
                    positions.append((number, row.partitions.count))
                    entries.append(entry(partition, of: found))
                } else {
                    cell.errorCode = error
                }
                row.partitions.append(cell)
            }
            response.topics.append(row)
        }
        guard let groups, !entries.isEmpty else { return respond(response) }
        let keepsFor = (2...4) ~= context.apiVersion ? request.retentionTimeMs : -1
        let commit = OffsetCommit(
            groupID: request.groupId, generation: request.generationIdOrMemberEpoch,
            memberID: request.memberId, instanceID: request.groupInstanceId,
            retention: keepsFor >= 0 ? keepsFor : nil, entries: entries)
        groups.offsetCommit(commit) { [response, positions] answer in
            var response = response
            for (index, error) in zip(positions, answer.errors) {
                response.topics[index.topic].partitions[index.partition].errorCode =
                    KafkaErrorCode(error)
            }
            respond(response)
        }
    }

    private func entry(
        _ partition: OffsetCommitRequest.OffsetCommitRequestPartition,
        of topic: TopicDescription
    ) -> OffsetCommit.Entry {
        OffsetCommit.Entry(
            topic: topic.name, topicID: topic.topicID.number, partition: partition.partitionIndex,
            offset: Offset(partition.committedOffset),
            leaderEpoch: partition.committedLeaderEpoch,
            metadata: partition.committedMetadata ?? "")
    }

    /// Finds a topic whose offsets a group commits or deletes.
    ///
    /// - Returns: The topic, if there is one that the client may read; and the error of partitions
    ///   that do not exist.
    func find(
        _ topic: String, in scope: RequestScope
    ) -> (topic: TopicDescription?, error: KafkaErrorCode) {
        do throws(Fault) {
            return (try scope.topic(topic, for: .read), .unknownTopicOrPartition)
        } catch {
            return (
                nil,
                error.code == .accessDenied ? .topicAuthorizationFailed : .unknownTopicOrPartition
            )
        }
    }
}
