// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// The requests to a source about its consumer groups.
struct SourceGroups {
    struct Group {
        var id: String
        var coordinator: SourceAddress

        /// The group in messages.
        var subject: String { "group \(TopicName.quoted(id))" }
    }

    struct Commit {
        var partition: TopicPartition
        var offset: Result<Offset, Fault>
        var metadata: String
    }

    /// The longest metadata that a coordinator may store, in bytes.
    private static let metadataSizeMax = 32_767

    let source: SourceCluster
    let layout: SourceLayout

    /// Lists the consumer groups that match patterns, by id.
    ///
    /// - Parameter resume: Also gets the fault of a broker whose groups are missing.
    func list(matching patterns: [String], then resume: @escaping ([Group], Fault?) -> Void) {
        guard !patterns.isEmpty else { return resume([], nil) }
        gather(layout.brokers) { (address, completion: @escaping Completion<[Group]>) in
            source.send(
                SourceRequest(ListGroupsRequest(), .listGroups, 0...5, to: address),
                then: step(of: completion) { (response: ListGroupsResponse) throws(Fault) in
                    guard response.errorCode == .none else {
                        throw Fault(
                            source: response.errorCode, about: "the groups of \(address)",
                            needing: "Describe")
                    }
                    let rows = response.groups.filter {
                        ["", "consumer"].contains($0.protocolType)
                            && $0.groupId.utf8.count <= Mirror.textSizeMax
                            && Mirror.matches($0.groupId, anyOf: patterns)
                    }
                    completion(.success(rows.map { Group(id: $0.groupId, coordinator: address) }))
                })
        } then: { results in
            // Ids are compared by their bytes.
            var seen: Set<[UInt8]> = []
            let groups = results.compactMap(\.value).joined().filter {
                seen.insert(Array($0.id.utf8)).inserted
            }
            resume(groups.sorted { $0.id < $1.id }, results.lazy.compactMap(\.failure).first)
        }
    }

    /// Reads the committed offsets of a group in some topics; one that a transaction may replace is a fault.
    func offsets(
        of group: Group, in topics: Set<String>, then completion: @escaping Completion<[Commit]>
    ) {
        var request = OffsetFetchRequest()
        (request.groupId, request.topics, request.requireStable) = (group.id, nil, true)
        source.send(
            SourceRequest(request, .offsetFetch, 2...7, to: group.coordinator),
            then: step(of: completion) { (response: OffsetFetchResponse) throws(Fault) in
                guard response.errorCode == .none else {
                    throw Fault(
                        source: response.errorCode, about: group.subject, needing: "Describe")
                }
                var seen: Set<TopicPartition> = []
                let commits = response.topics.filter { topics.contains($0.name) }.flatMap { topic in
                    topic.partitions.compactMap { Self.commit($0, in: topic.name, of: group) }
                }
                completion(.success(commits.filter { seen.insert($0.partition).inserted }))
            })
    }

    private static func commit(
        _ row: OffsetFetchResponse.OffsetFetchResponsePartition, in topic: String, of group: Group
    ) -> Commit? {
        guard row.errorCode != .none || row.committedOffset >= 0 else { return nil }
        var commit = Commit(
            partition: TopicPartition(topic: topic, partition: row.partitionIndex),
            offset: .success(Offset(row.committedOffset)), metadata: row.metadata ?? "")
        if row.errorCode != .none {
            commit.offset = .failure(
                Fault(source: row.errorCode, about: group.subject, needing: "Describe"))
        } else if commit.metadata.utf8.count > metadataSizeMax {
            commit.offset = .failure(
                Fault(.invalidArgument, "the metadata of \(group.subject) is too large"))
        }
        return commit
    }

    /// Finds the topics that the members of a group are subscribed or assigned to.
    func topics(consumedBy group: Group, then completion: @escaping Completion<Set<String>>) {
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
                        Fault(source: row.errorCode, about: group.subject, needing: "Describe")))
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
        source.send(
            SourceRequest(request, .describeGroups, 0...5, to: group.coordinator),
            then: step(of: completion) { (response: DescribeGroupsResponse) throws(Fault) in
                let code = response.groups.first?.errorCode ?? .unknownServerError
                guard code == .none else {
                    throw Fault(source: code, about: group.subject, needing: "Describe")
                }
                var names: Set<String> = []
                for member in response.groups[0].members {
                    // During a rebalance Kafka shows no subscriptions.
                    guard let subscription = ConsumerSubscription(member.memberMetadata) else {
                        return offsets(of: group, in: Set(layout.topics.map(\.name))) { result in
                            completion(result.map { Set($0.map(\.partition.topic)) })
                        }
                    }
                    names.formUnion(subscription.topics)
                }
                completion(.success(names))
            })
    }

    /// Finds the matching groups whose members consume one of some topics.
    func consumers(
        of topics: Set<String>, matching patterns: [String],
        then completion: @escaping Completion<[(group: Group, topic: String)]>
    ) {
        list(matching: patterns) { groups, fault in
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
}
