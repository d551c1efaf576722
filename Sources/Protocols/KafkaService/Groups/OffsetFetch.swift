// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// OffsetFetch: returns a group's committed offsets, or those of several groups from version 8 on.
///
/// Partitions without a committed offset, and unknown ones, have the offset -1: clients then apply
/// their reset policy. Offsets become visible only once they are durable. A client that asks for stable
/// offsets has to wait while a transaction has pending ones (KIP-447).
extension RequestHandlers {
    func offsetFetch(
        _ request: OffsetFetchRequest, _ context: RequestContext
    ) async -> OffsetFetchResponse {
        var response = OffsetFetchResponse()
        guard context.apiVersion < 8 else {
            var seen: Set<[UInt8]> = []
            for group in request.groups {
                guard seen.insert(Array(group.groupId.utf8)).inserted else {
                    // Refuse repeated groups: they would inflate the response.
                    var refused = OffsetFetchResponse.OffsetFetchResponseGroup()
                    refused.groupId = group.groupId
                    refused.errorCode = .invalidRequest
                    response.groups.append(refused)
                    continue
                }
                response.groups.append(
                    await row(of: group, requiresStable: request.requireStable, in: context.scope))
            }
            return response
        }
        let found = await committed(
            of: request.groupId,
            request.topics?.map {
                OffsetFetch.Topic(name: $0.name, partitions: $0.partitionIndexes)
            }, requiresStable: request.requireStable, in: context.scope)
        response.errorCode = found.error
        response.topics = found.topics.map { topic in
            var row = OffsetFetchResponse.OffsetFetchResponseTopic()
            row.name = topic.name
            row.partitions = topic.rows.map { partition in
                var cell = OffsetFetchResponse.OffsetFetchResponsePartition()
                cell.partitionIndex = partition.partition
                cell.committedOffset = Self.offset(of: partition)
                cell.committedLeaderEpoch = partition.committed?.leaderEpoch ?? -1
                cell.metadata = partition.committed?.metadata ?? ""
                cell.errorCode = found.error(of: partition, in: topic.name)
                return cell
            }
            return row
        }
        return response
    }

    private func row(
        of group: OffsetFetchRequest.OffsetFetchRequestGroup, requiresStable: Bool,
        in scope: RequestScope
    ) async -> OffsetFetchResponse.OffsetFetchResponseGroup {
        let found = await committed(
            of: group.groupId,
            group.topics?.map { OffsetFetch.Topic(name: $0.name, partitions: $0.partitionIndexes) },
            requiresStable: requiresStable, member: (group.memberId, group.memberEpoch), in: scope)
        var response = OffsetFetchResponse.OffsetFetchResponseGroup()
        response.groupId = group.groupId
        response.errorCode = found.error
        response.topics = found.topics.map { topic in
            var row = OffsetFetchResponse.OffsetFetchResponseTopics()
            row.name = topic.name
            row.partitions = topic.rows.map { partition in
                var cell = OffsetFetchResponse.OffsetFetchResponsePartitions()
                cell.partitionIndex = partition.partition
                cell.committedOffset = Self.offset(of: partition)
                cell.committedLeaderEpoch = partition.committed?.leaderEpoch ?? -1
                cell.metadata = partition.committed?.metadata ?? ""
                cell.errorCode = found.error(of: partition, in: topic.name)
                return cell
            }
            return row
        }
        return response
    }

    /// The offset of a response's row.
    ///
    /// Other clients ignore the offset beside UNSTABLE_OFFSET_COMMIT, but librdkafka keeps it if its
    /// assignment has changed meanwhile. It would then reset its position on -1, and asks again on -1000.
    private static func offset(of row: OffsetFetch.Row) -> Int64 {
        row.isUnstable ? -1000 : row.committed?.offset.rawValue ?? -1
    }

    /// The committed offsets of a group, as far as the client may see them.
    private struct Committed {
        /// The error of the whole group; no partition has an offset then.
        var error = KafkaErrorCode.none
        var topics: [OffsetFetch.TopicRows]
        /// The requested topics that the client may not see; their partitions have no offset.
        var hidden: Set<String> = []

        /// Rows repeat the group's error.
        ///
        /// Version 1 has no other field for it. Sarama reads no other in any version, and would take
        /// the offset -1 as a reason to reset its position.
        func error(of row: OffsetFetch.Row, in topic: String) -> KafkaErrorCode {
            if hidden.contains(topic) { return .topicAuthorizationFailed }
            return row.isUnstable ? .unstableOffsetCommit : error
        }
    }

    /// The committed offsets of the requested partitions; with `nil`, of all that have some.
    private func committed(
        of group: String, _ topics: [OffsetFetch.Topic]?, requiresStable: Bool,
        member: (id: String?, epoch: Int32) = (nil, -1), in scope: RequestScope
    ) async -> Committed {
        func failed(_ error: KafkaErrorCode) -> Committed {
            // librdkafka rejoins silently, but would pass the errors of rows to the application.
            if error == .unknownMemberId { return Committed(error: error, topics: []) }
            // It is sure to retry only if a row is unstable (its issue 5586).
            let isUnstable =
                requiresStable && [.notCoordinator, .coordinatorLoadInProgress].contains(error)
            return Committed(
                error: error,
                topics: (topics ?? []).map { Self.withoutOffsets($0, isUnstable: isUnstable) })
        }
        let groups: GroupCoordinator
        do throws(Fault) {
            groups = try scope.groups(for: .describe, on: group)
        } catch {
            return failed(.groupAuthorizationFailed)
        }
        let hidden = (topics ?? []).filter { topic in
            !scope.allows(.describe, on: Resource(.topic, topic.name))
        }
        let names = Set(hidden.map(\.name))
        let asked = topics?.filter { !names.contains($0.name) }
        var fetch = OffsetFetch(groupID: group, topics: asked)
        fetch.requiresStable = requiresStable
        fetch.memberID = member.id
        fetch.memberEpoch = member.epoch
        let answer = await groups.currentOffsets(fetch)
        if let error = answer.error {
            // Consumers before Kafka 3.9 fail if this response says "not available".
            return failed(
                error == .coordinatorNotAvailable ? .notCoordinator : KafkaErrorCode(error))
        }
        var found = answer.topics
        for topic in found.indices {
            for row in found[topic].rows.indices where found[topic].rows[row].isUnstable {
                found[topic].rows[row].committed = nil
            }
            // A request for all offsets returns no rows without one.
            if topics == nil {
                found[topic].rows.removeAll { $0.committed == nil && !$0.isUnstable }
            }
        }
        if topics == nil {
            found.removeAll { topic in
                topic.rows.isEmpty
                    || !scope.allows(.describe, on: Resource(.topic, topic.name), isSilent: true)
            }
        }
        return Committed(topics: found + hidden.map { Self.withoutOffsets($0) }, hidden: names)
    }

    private static func withoutOffsets(
        _ topic: OffsetFetch.Topic, isUnstable: Bool = false
    ) -> OffsetFetch.TopicRows {
        OffsetFetch.TopicRows(
            name: topic.name,
            rows: topic.partitions.map { partition in
                var row = OffsetFetch.Row(partition: partition, committed: nil)
                row.isUnstable = isUnstable
                return row
            })
    }
}
