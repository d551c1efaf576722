// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// Reads the groups of a source cluster, with their offsets and members.
///
/// The start offsets of a share group count as its committed offsets.
struct SourceGroupReader {
    /// A group at the source, and the broker that coordinates it.
    struct Group {
        var id: String
        var kind: InventoryGroup.Kind
        /// Whether the group has members; `nil` before Kafka 2.6, which lists no states.
        var hasMembers: Bool?
        var coordinator: SourceAddress

        /// The words that name the group in an error message.
        var displayName: String { "group \(TopicName.quoted(id))" }

        /// Whether a mirror with these patterns imports the group's offsets.
        func isSelected(by patterns: [String]) -> Bool {
            id.utf8.count <= Mirror.textSizeMax && Mirror.matches(id, anyOf: patterns)
        }
    }

    /// A consumer group's committed offset in one partition, or the error of reading it.
    struct FetchedOffset {
        var partition: TopicPartition
        var offset: Result<Offset, Fault>
        var metadata: String
        /// In a share group, the number of unfinished records from the offset on, if it is known.
        var lag: Int64?
    }

    /// The longest metadata string of a committed offset that a coordinator may store, in bytes.
    private static let metadataSizeMax = 32_767

    let source: SourceClient
    let metadata: SourceMetadata

    /// Lists the groups of all kinds that a mirror with these patterns imports, sorted by id.
    ///
    /// - Parameter resume: Gets the groups, and the fault of the first broker that could not list
    ///   its groups.
    func listGroups(matching patterns: [String], then resume: @escaping ([Group], Fault?) -> Void) {
        guard !patterns.isEmpty else { return resume([], nil) }
        listAllGroups { groups, fault in
            resume(groups.filter { $0.isSelected(by: patterns) }, fault)
        }
    }

    func listAllGroups(then resume: @escaping ([Group], Fault?) -> Void) {
        gather(metadata.brokers) { address, done in
            listGroups(at: address, then: done)
        } then: { results in
            // Compare ids by their bytes: `String` treats canonically equivalent Unicode as equal,
            // but Kafka does not.
            var seen: Set<[UInt8]> = []
            let groups = results.compactMap(\.value).joined().filter {
                seen.insert(Array($0.id.utf8)).inserted
            }
            resume(groups.sorted { $0.id < $1.id }, results.lazy.compactMap(\.failure).first)
        }
    }

    private func listGroups(
        at address: SourceAddress,
        then completion: @escaping Completion<[Group]>
    ) {
        let request = SourceRequest(ListGroupsRequest(), .listGroups, 0...5, to: address)
        Steps<ListGroupsResponse> { next in source.send(request, then: next) }
            .map { response throws(Fault) -> [Group] in
                try Self.check(response.errorCode, about: "the groups of \(address)")
                return response.groups.map { row in
                    let state = row.groupState.lowercased()
                    return Group(
                        id: row.groupId, kind: Self.kind(of: row),
                        hasMembers: state.isEmpty ? nil : !["empty", "dead"].contains(state),
                        coordinator: address)
                }
            }
            .run(then: completion)
    }

    private static func kind(of row: ListGroupsResponse.ListedGroup) -> InventoryGroup.Kind {
        switch (row.groupType.lowercased(), row.protocolType) {
        case ("share", _), ("", "share"): .share
        case ("streams", _), ("", "streams"): .streams
        case (_, ""), (_, "consumer"): .consumer
        default: .other
        }
    }

    static func check(_ code: KafkaErrorCode, about subject: String) throws(Fault) {
        guard code == .none else { throw Fault(source: code, about: subject, needing: "Describe") }
    }

    // MARK: Committed offsets

    /// Reads a consumer group's committed offsets in the given topics.
    ///
    /// If an open transaction is changing a partition's offset, that partition's result is a fault.
    func fetchOffsets(
        of group: Group, in topics: Set<String>,
        then completion: @escaping Completion<[FetchedOffset]>
    ) {
        guard group.kind != .share else {
            return fetchStartOffsets(of: group, in: topics, then: completion)
        }
        var fetch = OffsetFetchRequest()
        fetch.groupId = group.id
        fetch.topics = nil
        fetch.requireStable = true
        let request = SourceRequest(fetch, .offsetFetch, 2...7, to: group.coordinator)
        Steps<OffsetFetchResponse> { next in source.send(request, then: next) }
            .map { response throws(Fault) -> [FetchedOffset] in
                try Self.check(response.errorCode, about: group.displayName)
                let commits = response.topics.filter { topics.contains($0.name) }.flatMap { topic in
                    topic.partitions.compactMap {
                        Self.fetchedOffset($0, in: topic.name, of: group)
                    }
                }
                var seen: Set<TopicPartition> = []
                return commits.filter { seen.insert($0.partition).inserted }
            }
            .run(then: completion)
    }

    /// Converts one partition of an OffsetFetch response; `nil` if it has no committed offset.
    private static func fetchedOffset(
        _ row: OffsetFetchResponse.OffsetFetchResponsePartition, in topic: String, of group: Group
    ) -> FetchedOffset? {
        guard row.errorCode != .none || row.committedOffset >= 0 else { return nil }
        var commit = FetchedOffset(
            partition: TopicPartition(topic: topic, partition: row.partitionIndex),
            offset: .success(Offset(row.committedOffset)), metadata: row.metadata ?? "")
        if row.errorCode != .none {
            commit.offset = .failure(
                Fault(source: row.errorCode, about: group.displayName, needing: "Describe"))
        } else if commit.metadata.utf8.count > metadataSizeMax {
            commit.offset = .failure(
                Fault(.invalidArgument, "the metadata of \(group.displayName) is too large"))
        }
        return commit
    }

    // MARK: Members

    /// Finds the consumer groups that still consume any of the given topics at the source.
    ///
    /// Only groups whose ids match the patterns are examined.
    func findActiveGroups(
        consuming topics: Set<String>, matching patterns: [String],
        then completion: @escaping Completion<[(group: Group, topic: String)]>
    ) {
        listGroups(matching: patterns) { groups, fault in
            if let fault { return completion(.failure(fault)) }
            gather(groups, run: self.topics(consumedBy:then:)) { results in
                completion(
                    values(of: results).map { consumed in
                        zip(groups, consumed).compactMap { group, names in
                            names.intersection(topics).min().map { (group, $0) }
                        }
                    })
            }
        }
    }

    /// Finds the topics that the members of a consumer group are subscribed or assigned to.
    func topics(consumedBy group: Group, then completion: @escaping Completion<Set<String>>) {
        // A group with an empty id can commit offsets, but nobody can join or describe it.
        guard group.hasMembers != false, !group.id.isEmpty else { return completion(.success([])) }
        switch group.kind {
        case .consumer: topics(consumedByConsumers: group, then: completion)
        case .share: topics(consumedByShareGroup: group, then: completion)
        case .other: topics(consumedByClassic: group, then: completion)
        case .streams: topics(withOffsetsOf: group, then: completion)
        }
    }

    /// Finds the topics in which a group has committed, for members whose topics are not known.
    private func topics(
        withOffsetsOf group: Group, then completion: @escaping Completion<Set<String>>
    ) {
        fetchOffsets(of: group, in: Set(metadata.topics.map(\.name))) { result in
            completion(result.map { Set($0.map(\.partition.topic)) })
        }
    }

    private func topics(
        consumedByConsumers group: Group, then completion: @escaping Completion<Set<String>>
    ) {
        var request = ConsumerGroupDescribeRequest()
        request.groupIds = [group.id]
        source.send(SourceRequest(request, .consumerGroupDescribe, 0...1, to: group.coordinator)) {
            (result: Result<ConsumerGroupDescribeResponse, Fault>) in
            if let fault = result.failure, fault.code != .unsupportedFormat {
                return completion(.failure(fault))
            }
            guard let row = result.value?.groups.first,
                ![.groupIdNotFound, .unsupportedVersion].contains(row.errorCode)
            else { return topics(consumedByClassic: group, then: completion) }
            guard row.errorCode == .none else {
                return completion(
                    .failure(
                        Fault(source: row.errorCode, about: group.displayName, needing: "Describe"))
                )
            }
            let names = row.members.flatMap { member in
                member.subscribedTopicNames
                    + (member.assignment.topicPartitions + member.targetAssignment.topicPartitions)
                    .map(\.topicName)
            }
            completion(.success(Set(names)))
        }
    }

    private func topics(
        consumedByClassic group: Group, then completion: @escaping Completion<Set<String>>
    ) {
        var request = DescribeGroupsRequest()
        request.groups = [group.id]
        let describe = SourceRequest(request, .describeGroups, 0...5, to: group.coordinator)
        Steps<DescribeGroupsResponse> { next in source.send(describe, then: next) }
            .then { response, next throws(Fault) in
                try topics(consumedBy: group, in: response, then: next)
            }
            .run(then: completion)
    }

    private func topics(
        consumedBy group: Group, in response: DescribeGroupsResponse,
        then completion: @escaping Completion<Set<String>>
    ) throws(Fault) {
        try Self.check(
            response.groups.first?.errorCode ?? .unknownServerError, about: group.displayName)
        var names: Set<String> = []
        for member in response.groups[0].members {
            // During a rebalance Kafka shows no subscriptions, so use the topics with committed
            // offsets.
            guard group.kind == .consumer,
                let subscription = ConsumerSubscription(member.memberMetadata)
            else { return topics(withOffsetsOf: group, then: completion) }
            names.formUnion(subscription.topics)
        }
        completion(.success(names))
    }
}
