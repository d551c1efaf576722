// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// One Fetch request to a broker of the source: builds it, and finds each partition's answer.
struct SourceFetch {
    /// A partition to fetch.
    struct Item {
        let attempt: PartitionCopier.Attempt
        let leader: SourceMetadata.Leader
        let offset: Offset

        var partition: SourcePartition { SourcePartition(key: attempt.copier.key, leader: leader) }
    }

    /// A partition's part of the response.
    struct Answer {
        let data: FetchResponse.PartitionData
        /// Whether the source had to send a batch if it had one.
        ///
        /// Regardless of size limits, it does so for the first partition that has any (KIP-74).
        let hadRoom: Bool

        /// The position of the batches in the response's bytes.
        var records: Range<Int> {
            if case .slice(let range) = data.records { range } else { 0..<0 }
        }
        var provesEmptiness: Bool { hadRoom && data.errorCode == .none && records.isEmpty }
    }

    /// Identifies a partition in a fetch response.
    ///
    /// Responses name the topic by its id from version 13 on, and by its name before.
    private enum PartitionKey: Hashable {
        case name(String, partition: Int32)
        case id(UInt128, partition: Int32)
    }

    /// The milliseconds after which a response counts as slow.
    ///
    /// A source that has waited so long for memory or a disk may have given up on its records.
    private static let slowTime: Int64 = 3000

    let items: [Item]
    /// The monotonic time at which the request is sent, in milliseconds.
    let sendTime: Int64
    var isolation = Isolation.uncommitted

    /// Builds the request for up to `size` bytes, which waits up to `wait` milliseconds for records.
    func request(to address: SourceAddress, size: Int32, wait: Int32) -> SourceRequest {
        var request = FetchRequest()
        request.minBytes = 1
        request.maxBytes = size
        request.maxWaitMs = wait
        if isolation == .committed { request.isolationLevel = SourceClient.readCommitted }
        for (name, items) in SourceClient.groupByTopic(items, topic: \.attempt.copier.key.topic) {
            let id = TopicID(number: items[0].attempt.copier.topic.fetchTopicID)
            var topic = FetchRequest.FetchTopic()
            topic.topic = name
            topic.topicId = KafkaUUID(high: id.high, low: id.low)
            topic.partitions = items.map { item in
                var row = FetchRequest.FetchPartition()
                row.partition = item.attempt.copier.key.partition
                row.partitionMaxBytes = max(1, size / 2)
                row.fetchOffset = item.offset.rawValue
                row.currentLeaderEpoch = item.leader.epoch ?? SourceClient.unknownLeaderEpoch
                return row
            }
            request.topics.append(topic)
        }
        // Version 13 names topics by id, so it cannot return the records of a recreated topic.
        let versionMax: Int16 = request.topics.allSatisfy { $0.topicId != .zero } ? 13 : 12
        var fetch = SourceRequest(request, .fetch, 10...versionMax, to: address)
        if isolation == .committed { fetch.lane = .copyingCommitted }
        return fetch
    }

    /// Returns the answer for each item; an element is `nil` if the response leaves it out.
    func answers(in response: FetchResponse, version: Int16, at now: Int64) -> [Answer?] {
        func key(_ name: String, _ id: UInt128, _ partition: Int32) -> PartitionKey {
            version >= 13 ? .id(id, partition: partition) : .name(name, partition: partition)
        }
        var rows: [PartitionKey: FetchResponse.PartitionData] = [:]
        for topic in response.responses {
            for row in topic.partitions {
                rows[key(topic.topic, UInt128(topic.topicId), row.partitionIndex)] = row
            }
        }
        var hasRoom =
            response.errorCode == .none && response.throttleTimeMs <= 0
            && now - sendTime < Self.slowTime
        return items.map { item in
            let copier = item.attempt.copier
            guard
                let row = rows[
                    key(copier.key.topic, copier.topic.fetchTopicID, copier.key.partition)]
            else { return nil }
            // A leader that refers to another replica sends no records itself.
            let answer = Answer(data: row, hadRoom: hasRoom && row.preferredReadReplica < 0)
            if !answer.records.isEmpty { hasRoom = false }
            return answer
        }
    }
}
