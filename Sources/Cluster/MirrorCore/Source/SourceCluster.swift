// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import GroupCore
internal import KafkaProtocol
internal import Records

/// The requests to one source about its topics; the lowest versions are those of Kafka 2.1.
final class SourceCluster {
    /// The timestamps with which ListOffsets asks for the ends of a partition.
    enum End: Int64 {
        case earliest = -2
        case latest = -1
    }

    /// A leader epoch and the offset after its last record; both are negative if the leader knows neither.
    struct EpochEnd {
        var epoch: Int32
        var end: Int64
    }

    let name: String
    private unowned let context: MirrorContext
    /// The brokers of the last layout, which are asked in turn: one may be cut off from the others.
    private var brokers: [SourceAddress] = []
    private var turn = 0

    init(_ name: String, _ context: MirrorContext) { (self.name, self.context) = (name, context) }

    // MARK: Sending

    /// Sends a request, and continues with the decoded response and its bytes.
    func exchange<Response: KafkaMessage>(
        _ request: SourceRequest, then completion: @escaping Completion<(Response, SourceResponse)>
    ) {
        guard context.settings.sources[name] != nil else {
            let fault = Fault(
                .invalidSetting, "the source \(TopicName.quoted(name)) is not defined",
                hint: "Set mirror.sources.NAME.bootstrap on all servers.")
            return context.after(0) { completion(.failure(fault)) }
        }
        context.host.send(
            request, to: name,
            then: step(of: completion) { response throws(Fault) in
                completion(.success((try Self.decode(response, of: request.key), response)))
            })
    }

    func send<Response: KafkaMessage>(
        _ request: SourceRequest, then completion: @escaping Completion<Response>
    ) {
        exchange(request) { completion($0.map(\.0)) }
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

    /// Reads the brokers, and some topics or all.
    ///
    /// - Parameter clusterID: The id that the source must have; `nil` for any, at its bootstrap servers.
    func layout(
        of topics: [String]?, clusterID: String?,
        then completion: @escaping Completion<SourceLayout>
    ) {
        var request = MetadataRequest()
        request.topics = topics?.map { name in
            var topic = MetadataRequest.MetadataRequestTopic()
            topic.name = name
            return topic
        }
        (request.allowAutoTopicCreation, request.includeTopicAuthorizedOperations) = (
            false, topics == nil
        )
        turn += 1
        let known: [SourceAddress?] =
            clusterID == nil
            ? [] : brokers.indices.prefix(2).map { brokers[(turn + $0) % brokers.count] }
        ask(
            request, Array(known.prefix(1)) + [nil] + Array(known.dropFirst()), clusterID,
            then: completion)
    }

    private func ask(
        _ request: MetadataRequest, _ candidates: [SourceAddress?], _ clusterID: String?,
        then completion: @escaping Completion<SourceLayout>
    ) {
        send(SourceRequest(request, .metadata, 7...12, to: candidates[0])) {
            [self] (result: Result<MetadataResponse, Fault>) in
            do throws(Fault) {
                let layout = SourceLayout(try result.get(), from: candidates[0])
                guard layout.clusterID == clusterID ?? layout.clusterID else {
                    throw Fault(
                        .dataLoss,
                        "diverged: the source is now cluster \(TopicName.quoted(layout.clusterID)), not "
                            + TopicName.quoted(clusterID ?? ""))
                }
                guard !layout.brokers.isEmpty else {
                    throw Fault(.unreachable, "the source names no broker")
                }
                brokers = layout.brokers
                completion(.success(layout))
            } catch {
                guard candidates.count > 1 else { return completion(.failure(error)) }
                ask(request, Array(candidates.dropFirst()), clusterID) { later in
                    // The bootstrap servers tell the same on every attempt, so the status is steady.
                    completion(later.mapError { candidates[0] == nil ? error : $0 })
                }
            }
        }
    }

    // MARK: Requests to leaders

    /// Finds an end of partitions.
    func offsets(
        at end: End, of partitions: [SourcePartition],
        then resume: @escaping ([Result<Offset, Fault>]) -> Void
    ) {
        askLeaders(of: partitions, then: resume) { [self] address, places, completion in
            var request = ListOffsetsRequest()
            request.replicaId = -1
            request.topics = Self.groupByTopic(places.map { partitions[$0] }, topic: \.key.topic).map {
                name, run in
                var topic = ListOffsetsRequest.ListOffsetsTopic()
                topic.name = name
                topic.partitions = run.map { partition in
                    var item = ListOffsetsRequest.ListOffsetsPartition()
                    (item.partitionIndex, item.timestamp) = (partition.key.partition, end.rawValue)
                    item.currentLeaderEpoch = partition.leader?.epoch ?? -1
                    return item
                }
                return topic
            }
            send(SourceRequest(request, .listOffsets, 4...7, to: address)) {
                (result: Result<ListOffsetsResponse, Fault>) in
                completion(
                    result.map { response in
                        response.topics.flatMap { topic in
                            topic.partitions.map { row in
                                let isValid = (0...MirroredTopic.offsetMax).contains(row.offset)
                                let code =
                                    row.errorCode == .none && !isValid
                                    ? .offsetNotAvailable : row.errorCode
                                return (topic.name, row.partitionIndex, code, Offset(row.offset))
                            }
                        }
                    })
            }
        }
    }

    /// Finds the highest epoch up to a given one in each partition, and where it ends (KIP-320).
    func ends(
        ofEpochs epochs: [Int32], in partitions: [SourcePartition],
        then resume: @escaping ([Result<EpochEnd, Fault>]) -> Void
    ) {
        askLeaders(of: partitions, then: resume) { [self] address, places, completion in
            var request = OffsetForLeaderEpochRequest()
            request.replicaId = -1
            request.topics = Self.groupByTopic(places) { partitions[$0].key.topic }.map { name, run in
                var topic = OffsetForLeaderEpochRequest.OffsetForLeaderTopic()
                topic.topic = name
                topic.partitions = run.map { place in
                    var item = OffsetForLeaderEpochRequest.OffsetForLeaderPartition()
                    (item.partition, item.leaderEpoch) = (
                        partitions[place].key.partition, epochs[place]
                    )
                    item.currentLeaderEpoch = partitions[place].leader?.epoch ?? -1
                    return item
                }
                return topic
            }
            send(SourceRequest(request, .offsetForLeaderEpoch, 2...4, to: address)) {
                (result: Result<OffsetForLeaderEpochResponse, Fault>) in
                completion(
                    result.map { response in
                        response.topics.flatMap { topic in
                            topic.partitions.map {
                                (
                                    topic.topic, $0.partition, $0.errorCode,
                                    EpochEnd(epoch: $0.leaderEpoch, end: $0.endOffset)
                                )
                            }
                        }
                    })
            }
        }
    }

    private typealias Row<Value> = (
        topic: String, partition: Int32, code: KafkaErrorCode, value: Value
    )

    /// Asks each leader about the places of its partitions, and continues with a result for each partition.
    private func askLeaders<Value>(
        of partitions: [SourcePartition], then resume: @escaping ([Result<Value, Fault>]) -> Void,
        _ ask: @escaping (SourceAddress, [Int], @escaping Completion<[Row<Value>]>) -> Void
    ) {
        var places: [SourceAddress: [Int]] = [:]
        for (place, partition) in partitions.enumerated() {
            if let address = partition.leader?.address {
                places[address, default: []].append(place)
            }
        }
        let asked = places.sorted { $0.key < $1.key }
        gather(asked) {
            ask($0.key, $0.value, $1)
        } then: { responses in
            var results: [Result<Value, Fault>] = partitions.map {
                .failure(Fault(source: .leaderNotAvailable, about: $0.name))
            }
            for (broker, response) in zip(asked, responses) {
                let rows = Dictionary(
                    (response.value ?? []).map {
                        (TopicPartition(topic: $0.topic, partition: $0.partition), $0)
                    }
                ) { first, _ in first }
                for place in broker.value {
                    if let fault = response.failure { results[place] = .failure(fault) }
                    guard let row = rows[partitions[place].key] else { continue }
                    results[place] =
                        row.code == .none
                        ? .success(row.value)
                        : .failure(Fault(source: row.code, about: partitions[place].name))
                }
            }
            resume(results)
        }
    }

    /// Groups consecutive items of the same topic, as Kafka's requests list their partitions.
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
