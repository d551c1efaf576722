// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// The client that sends Kafka requests to a source cluster.
///
/// Every request can fall back to a version that Kafka 2.1 supports.
final class SourceClient {
    /// The timestamps with which ListOffsets asks for a partition's earliest and latest offsets.
    enum OffsetSpec: Int64 {
        case earliest = -2
        case latest = -1
    }

    /// A leader epoch and the offset after its last record.
    struct EpochEnd {
        var epoch: Int32
        var end: Int64
    }

    /// A leader's answer to ListOffsets.
    struct ListedOffset {
        /// The offset; `nil` if no record has the requested timestamp or a later one.
        var offset: Offset?
        /// The leader epoch of that offset; `nil` if the leader does not know it.
        var epoch: Int32?
    }

    /// One partition's entry in a leader's response.
    private struct PartitionResult<Value> {
        var key: TopicPartition
        var code: KafkaErrorCode
        var value: Value
    }

    /// The `current_leader_epoch` of a request whose sender does not know the leader's epoch.
    static let unknownLeaderEpoch: Int32 = -1
    /// Kafka's `isolation_level` for `read_committed`.
    static let readCommitted: Int8 = 1
    /// The replica id that identifies the sender of a request as a consumer.
    private static let consumerReplicaID: Int32 = -1

    let name: String
    /// The metadata that a ``SourceTopicReader`` has read last, with its topic and time of arrival.
    var comparedMetadata: (topic: TopicID, metadata: SourceMetadata, time: Int64)?
    private unowned let context: MirrorContext
    /// The brokers in the last Metadata response.
    private var brokers: [SourceAddress] = []
    /// The number of Metadata requests so far, which is used to ask the brokers in turn.
    ///
    /// Always asking the same broker is unsafe: an isolated broker has stale metadata.
    private var metadataRequestCount = 0

    init(_ name: String, _ context: MirrorContext) {
        self.name = name
        self.context = context
    }

    // MARK: Sending

    /// Sends a request, and passes the decoded response and its bytes to `completion`.
    func sendKeepingRawResponse<Response: KafkaMessage>(
        _ request: SourceRequest, then completion: @escaping Completion<(Response, SourceResponse)>
    ) {
        guard context.settings.sources[name] != nil else {
            let fault = Fault(
                .invalidSetting, "the source \(TopicName.quoted(name)) is not defined",
                hint: "Set mirror.sources.NAME.bootstrap on all servers.")
            return context.schedule(after: 0) { completion(.failure(fault)) }
        }
        Steps { [context, name] next in context.host.send(request, to: name, then: next) }
            .map { raw throws(Fault) -> (Response, SourceResponse) in
                (try Self.decode(raw, of: request.key), raw)
            }
            .run(then: completion)
    }

    func send<Response: KafkaMessage>(
        _ request: SourceRequest, then completion: @escaping Completion<Response>
    ) {
        sendKeepingRawResponse(request) { completion($0.map(\.0)) }
    }

    private static func decode<Response: KafkaMessage>(_ response: SourceResponse, of key: ApiKey)
        throws(Fault) -> Response
    {
        // Wrap the error in a `Result`, since `withUnsafeBytes` does not preserve its type.
        let result = unsafe response.bytes.withUnsafeBytes { bytes in
            Result { () throws(KafkaDecodingError) in
                var reader = unsafe KafkaReader(bytes)
                return try Response(from: &reader, version: response.version)
            }
        }
        return try result.mapError {
            Fault(.unexpectedAnswer, "the source sent a malformed response to \(key.name): \($0)")
        }.get()
    }

    // MARK: Metadata

    /// Reads the source's brokers and topics.
    ///
    /// - Parameters:
    ///   - topics: The topics to read; `nil` for all topics.
    ///   - clusterID: The id that the source must have. If `nil`, only the bootstrap servers are asked.
    func readMetadata(
        of topics: [String]?, clusterID: String?,
        then completion: @escaping Completion<SourceMetadata>
    ) {
        var request = MetadataRequest()
        request.topics = topics?.map { name in
            var topic = MetadataRequest.MetadataRequestTopic()
            topic.name = name
            return topic
        }
        request.allowAutoTopicCreation = false
        request.includeTopicAuthorizedOperations = topics == nil
        metadataRequestCount += 1
        let known = clusterID == nil ? [] : brokers
        // Try a known broker, then the bootstrap servers (`nil`), then another known broker.
        var candidates: [SourceAddress?] = [nil]
        if known.count > 0 { candidates.insert(known[metadataRequestCount % known.count], at: 0) }
        if known.count > 1 { candidates.append(known[(metadataRequestCount + 1) % known.count]) }
        send(request, toFirstOf: candidates, clusterID: clusterID, then: completion)
    }

    /// Sends a Metadata request to one broker after another, until a response is valid.
    private func send(
        _ request: MetadataRequest, toFirstOf candidates: [SourceAddress?], clusterID: String?,
        then completion: @escaping Completion<SourceMetadata>
    ) {
        let address = candidates[0]
        sendKeepingRawResponse(SourceRequest(request, .metadata, 7...12, to: address)) {
            [self] (result: Result<(MetadataResponse, SourceResponse), Fault>) in
            do throws(Fault) {
                let (response, raw) = try result.get()
                let metadata = SourceMetadata(response, version: raw.version, from: address)
                try Self.check(metadata, clusterID: clusterID)
                brokers = metadata.brokers
                completion(.success(metadata))
            } catch {
                let rest = Array(candidates.dropFirst())
                guard !rest.isEmpty else { return completion(.failure(error)) }
                send(request, toFirstOf: rest, clusterID: clusterID) { later in
                    // Report the bootstrap servers' error, so that the message does not depend on
                    // which broker was tried.
                    completion(later.mapError { address == nil ? error : $0 })
                }
            }
        }
    }

    /// Throws if a Metadata response comes from a different cluster, or names no broker.
    private static func check(_ metadata: SourceMetadata, clusterID: String?) throws(Fault) {
        if let clusterID, metadata.clusterID != clusterID {
            throw Fault(
                .dataLoss,
                "diverged: the source is now cluster \(TopicName.quoted(metadata.clusterID)), not "
                    + TopicName.quoted(clusterID))
        }
        if metadata.brokers.isEmpty { throw Fault(.unreachable, "the source names no broker") }
    }

    // MARK: Requests to leaders

    /// Reads the earliest or the latest offset of each partition.
    func listOffsets(
        at spec: OffsetSpec, of partitions: [SourcePartition],
        then resume: @escaping ([Result<Offset, Fault>]) -> Void
    ) {
        listOffsets(timestamp: spec.rawValue, of: partitions) { results in
            resume(
                zip(partitions, results).map { partition, result in
                    result.flatMap { listed -> Result<Offset, Fault> in
                        if let offset = listed.offset { return .success(offset) }
                        return .failure(Fault(source: .offsetNotAvailable, about: partition.name))
                    }
                })
        }
    }

    /// Sends ListOffsets with a time, or with one of the negative codes that stand for a position.
    func listOffsets(
        timestamp: Int64, versions: ClosedRange<Int16> = 4...7, of partitions: [SourcePartition],
        then resume: @escaping ([Result<ListedOffset, Fault>]) -> Void
    ) {
        askLeaders(of: partitions, then: resume) { [self] address, indices, completion in
            var request = ListOffsetsRequest()
            request.replicaId = Self.consumerReplicaID
            let led = indices.map { partitions[$0] }
            request.topics = Self.groupByTopic(led, topic: \.key.topic).map { name, partitions in
                var topic = ListOffsetsRequest.ListOffsetsTopic()
                topic.name = name
                topic.partitions = partitions.map { partition in
                    var item = ListOffsetsRequest.ListOffsetsPartition()
                    item.partitionIndex = partition.key.partition
                    item.timestamp = timestamp
                    item.currentLeaderEpoch = partition.leader?.epoch ?? Self.unknownLeaderEpoch
                    return item
                }
                return topic
            }
            send(SourceRequest(request, .listOffsets, versions, to: address)) { result in
                completion(result.map(Self.offsets(in:)))
            }
        }
    }

    private static func offsets(in response: ListOffsetsResponse) -> [PartitionResult<ListedOffset>]
    {
        response.topics.flatMap { topic in
            topic.partitions.map { row in
                let isValid = (-1...MirroredTopic.offsetMax).contains(row.offset)
                let code = row.errorCode == .none && !isValid ? .offsetNotAvailable : row.errorCode
                let listed = ListedOffset(
                    offset: row.offset < 0 ? nil : Offset(row.offset),
                    epoch: row.leaderEpoch < 0 ? nil : row.leaderEpoch)
                return PartitionResult(
                    key: TopicPartition(topic: topic.name, partition: row.partitionIndex),
                    code: code, value: listed)
            }
        }
    }

    /// Asks each partition's leader where a leader epoch ends (KIP-320).
    ///
    /// A leader that lacks the given epoch answers for the highest epoch below it. A result is
    /// `nil` if the leader does not know where the epoch ends.
    func readEpochEnds(
        of epochs: [Int32], in partitions: [SourcePartition],
        then resume: @escaping ([Result<EpochEnd?, Fault>]) -> Void
    ) {
        precondition(epochs.count == partitions.count, "each partition needs one epoch")
        askLeaders(of: partitions, then: resume) { [self] address, indices, completion in
            var request = OffsetForLeaderEpochRequest()
            request.replicaId = Self.consumerReplicaID
            let byTopic = Self.groupByTopic(indices) { partitions[$0].key.topic }
            request.topics = byTopic.map { name, indices in
                var topic = OffsetForLeaderEpochRequest.OffsetForLeaderTopic()
                topic.topic = name
                topic.partitions = indices.map { index in
                    var item = OffsetForLeaderEpochRequest.OffsetForLeaderPartition()
                    item.partition = partitions[index].key.partition
                    item.leaderEpoch = epochs[index]
                    item.currentLeaderEpoch =
                        partitions[index].leader?.epoch ?? Self.unknownLeaderEpoch
                    return item
                }
                return topic
            }
            send(SourceRequest(request, .offsetForLeaderEpoch, 2...4, to: address)) { result in
                completion(result.map(Self.epochEnds(in:)))
            }
        }
    }

    private static func epochEnds(in response: OffsetForLeaderEpochResponse)
        -> [PartitionResult<EpochEnd?>]
    {
        response.topics.flatMap { topic in
            topic.partitions.map { row in
                let isKnown = row.leaderEpoch >= 0 && row.endOffset >= 0
                return PartitionResult<EpochEnd?>(
                    key: TopicPartition(topic: topic.topic, partition: row.partition),
                    code: row.errorCode,
                    value: isKnown ? EpochEnd(epoch: row.leaderEpoch, end: row.endOffset) : nil)
            }
        }
    }

    /// Sends one request to each leader, and passes a result for each partition to `resume`.
    ///
    /// - Parameter ask: Sends the request, given a leader and the indices of the partitions that it
    ///   leads.
    private func askLeaders<Value>(
        of partitions: [SourcePartition], then resume: @escaping ([Result<Value, Fault>]) -> Void,
        _ ask:
            @escaping (SourceAddress, [Int], @escaping Completion<[PartitionResult<Value>]>) -> Void
    ) {
        var indices: [SourceAddress: [Int]] = [:]
        for (index, partition) in partitions.enumerated() {
            guard let address = partition.leader?.address else { continue }
            indices[address, default: []].append(index)
        }
        let leaders = indices.sorted { $0.key < $1.key }
        gather(leaders) { leader, done in
            ask(leader.key, leader.value, done)
        } then: { responses in
            var results: [Result<Value, Fault>] = partitions.map {
                .failure(Fault(source: .leaderNotAvailable, about: $0.name))
            }
            for (leader, response) in zip(leaders, responses) {
                let found = response.value ?? []
                let rows = Dictionary(found.map { ($0.key, $0) }) { first, _ in first }
                for index in leader.value {
                    if let fault = response.failure { results[index] = .failure(fault) }
                    guard let row = rows[partitions[index].key] else { continue }
                    results[index] =
                        row.code == .none
                        ? .success(row.value)
                        : .failure(Fault(source: row.code, about: partitions[index].name))
                }
            }
            resume(results)
        }
    }

    /// Groups consecutive items by topic, because Kafka's requests list partitions under their
    /// topic.
    static func groupByTopic<Item>(_ items: [Item], topic: (Item) -> String)
        -> [(topic: String, items: [Item])]
    {
        var groups: [(topic: String, items: [Item])] = []
        for item in items {
            let name = topic(item)
            if groups.last?.topic == name {
                groups[groups.count - 1].items.append(item)
            } else {
                groups.append((name, [item]))
            }
        }
        return groups
    }
}
