// SPDX-License-Identifier: Apache-2.0

internal import AccessCore
internal import BrokerRuntime
internal import ClusterCore
internal import Faults
internal import GroupCore
internal import LogAPI
internal import Records

/// The offset requests of group members, at their coordinator.
enum MemberRequests {
    /// The limit for partitions in one request of a member.
    private static let partitionsMax = 100_000

    static func commit(
        _ request: Cordwood_V1_CommitOffsetsRequest, in scope: RequestScope
    ) async throws -> Cordwood_V1_CommitOffsetsResponse {
        let groups = try scope.groups(for: .read, on: request.group)
        // Without them the coordinator would not fence the commit.
        guard !request.memberID.isEmpty, request.memberEpoch > 0 else {
            throw Fault(.invalidArgument, "a member id and a positive member epoch are required")
        }
        try limit(request.offsets.count)
        var entries: [OffsetCommit.Entry] = []
        var unknown: Set<String> = []
        for entry in request.offsets {
            guard entry.offset >= 0 else {
                throw Fault(.invalidArgument, "offset \(entry.offset) is negative")
            }
            do throws(Fault) {
                let topic = try scope.topic(id: topicID(entry.topicID), for: .read)
                try require(entry.partition, of: topic)
                entries.append(
                    OffsetCommit.Entry(
                        topic: topic.name, topicID: topic.topicID.number,
                        partition: entry.partition, offset: Offset(entry.offset)))
            } catch {
                guard error.code == .topicNotFound else { throw error }
                unknown.insert(entry.topicID)
            }
        }
        var response = Cordwood_V1_CommitOffsetsResponse()
        response.unknownTopicIds = unknown.sorted()
        guard !entries.isEmpty else { return response }
        let result = await groups.offsetCommit(
            OffsetCommit(
                groupID: request.group, generation: request.memberEpoch, memberID: request.memberID,
                entries: entries))
        if let error = result.errors.compactMap({ $0 }).first {
            throw Fault(
                error == .groupIDNotFound ? .unknownMemberID : error, forMemberOf: request.group)
        }
        return response
    }

    static func fetch(
        _ request: Cordwood_V1_FetchOffsetsRequest, in scope: RequestScope
    ) async throws -> Cordwood_V1_FetchOffsetsResponse {
        let groups = try scope.groups(for: .describe, on: request.group)
        let topic = try scope.topic(id: topicID(request.topicID), for: .describe)
        try limit(request.partitions.count)
        for number in request.partitions { try require(number, of: topic) }
        var fetch = OffsetFetch(
            groupID: request.group,
            topics: [.init(name: topic.name, partitions: Set(request.partitions).sorted())])
        fetch.requiresStable = true
        let result = await groups.currentOffsets(fetch)
        if let error = result.error { throw Fault(error, forMemberOf: request.group) }
        var response = Cordwood_V1_FetchOffsetsResponse()
        for row in result.topics.flatMap(\.rows) {
            if row.isUnstable {
                response.pending.append(row.partition)
            } else if let committed = row.committed, committed.offset.rawValue >= 0 {
                response.offsets[row.partition] = committed.offset.rawValue
            }
        }
        return response
    }

    static func limit(_ count: Int) throws(Fault) {
        guard count > partitionsMax else { return }
        throw Fault(
            .invalidArgument, "the request has \(count) partitions; the limit is \(partitionsMax)")
    }

    static func topicID(_ text: String) throws(Fault) -> TopicID {
        guard let id = TopicID(text: text) else {
            throw Fault(.invalidArgument, "a topic id must be 32 hexadecimal digits")
        }
        return id
    }

    private static func require(_ partition: Int32, of topic: TopicDescription) throws(Fault) {
        guard (0..<topic.partitionCount).contains(Int(partition)) else {
            throw Fault(.partitionNotFound, "topic \(topic.name) has no partition \(partition)")
        }
    }
}

extension Fault {
    /// The fault that a member gets for an error of its coordinator.
    init(_ error: GroupError, forMemberOf group: String, detail: String? = nil) {
        switch error {
        case .unknownMemberID, .fencedMemberEpoch, .staleMemberEpoch, .illegalGeneration:
            self.init(.memberFenced, "group \(group) does not have this member at this epoch")
        case .unreleasedInstanceID, .fencedInstanceID:
            self.init(.instanceInUse, "another member of group \(group) has this instance id")
        case .notCoordinator:
            self.init(.notLeader, "the coordinator of group \(group) has changed")
        case .coordinatorLoadInProgress, .coordinatorNotAvailable:
            self.init(.overloaded, "the coordinator of group \(group) is not available")
        case .groupMaxSizeReached:
            self.init(.invalidArgument, detail ?? "group \(group) has reached its maximum size")
        default:
            self.init(.invalidArgument, detail ?? "group \(group) rejected the request: \(error)")
        }
    }
}
