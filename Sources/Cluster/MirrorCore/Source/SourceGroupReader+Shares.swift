// SPDX-License-Identifier: Apache-2.0

internal import Completions
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// The share groups of a source (KIP-932).
extension SourceGroupReader {
    /// Reads a share group's start offsets in the given topics.
    func fetchStartOffsets(
        of group: Group, in topics: Set<String>,
        then completion: @escaping Completion<[FetchedOffset]>
    ) {
        var describe = DescribeShareGroupOffsetsRequest()
        describe.groups = [.init()]
        describe.groups[0].groupId = group.id
        let request = SourceRequest(
            describe, .describeShareGroupOffsets, 0...1, to: group.coordinator)
        Steps<DescribeShareGroupOffsetsResponse> { next in source.send(request, then: next) }
            .map { response throws(Fault) -> [FetchedOffset] in
                try Self.check(
                    response.groups.first?.errorCode ?? .unknownServerError,
                    about: group.displayName)
                var offsets: [FetchedOffset] = []
                var seen: Set<TopicPartition> = []
                for topic in response.groups[0].topics where topics.contains(topic.topicName) {
                    // A partition from which the group has never fetched has the start offset -1.
                    for row in topic.partitions where row.errorCode != .none || row.startOffset >= 0
                    {
                        let key = TopicPartition(
                            topic: topic.topicName, partition: row.partitionIndex)
                        guard seen.insert(key).inserted else { continue }
                        let offset = Result { () throws(Fault) -> Offset in
                            try Self.check(row.errorCode, about: group.displayName)
                            return Offset(row.startOffset)
                        }
                        offsets.append(
                            FetchedOffset(
                                partition: key, offset: offset, metadata: "",
                                lag: row.lag >= 0 ? row.lag : nil))
                    }
                }
                return offsets
            }
            .run(then: completion)
    }

    /// Finds the topics that the members of a share group are subscribed to.
    func topics(
        consumedByShareGroup group: Group, then completion: @escaping Completion<Set<String>>
    ) {
        var describe = ShareGroupDescribeRequest()
        describe.groupIds = [group.id]
        let request = SourceRequest(describe, .shareGroupDescribe, 1...1, to: group.coordinator)
        Steps<ShareGroupDescribeResponse> { next in source.send(request, then: next) }
            .map { response throws(Fault) -> Set<String> in
                let code = response.groups.first?.errorCode ?? .unknownServerError
                guard code != .groupIdNotFound else { return [] }
                try Self.check(code, about: group.displayName)
                return Set(response.groups[0].members.flatMap(\.subscribedTopicNames))
            }
            .run(then: completion)
    }

    /// Reads the effective settings of a share group.
    func readSettings(of group: Group, then completion: @escaping Completion<SourceShareSettings>) {
        let groupResourceType: Int8 = 32
        var resource = DescribeConfigsRequest.DescribeConfigsResource()
        resource.resourceType = groupResourceType
        resource.resourceName = group.id
        resource.configurationKeys = nil
        var describe = DescribeConfigsRequest()
        describe.resources = [resource]
        let request = SourceRequest(describe, .describeConfigs, 1...4, to: group.coordinator)
        Steps<DescribeConfigsResponse> { next in source.send(request, then: next) }
            .map { response throws(Fault) -> SourceShareSettings in
                let code = response.results.first?.errorCode ?? .unknownServerError
                guard code == .none else {
                    throw Fault(source: code, about: group.displayName, needing: "DescribeConfigs")
                }
                return SourceShareSettings(response.results[0].configs)
            }
            .run(then: completion)
    }
}
