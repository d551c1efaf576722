// SPDX-License-Identifier: Apache-2.0

internal import ClusterCore
package import Completions
internal import Faults
internal import GroupCore
internal import KafkaProtocol
package import Records

/// Reads the source's side of a mirror's topic for `mirror verify`, which compares in the client.
///
/// No call depends on an earlier call, so any server can answer each of them.
package struct SourceTopicReader {
    /// The facts about a topic that a comparison needs.
    package struct Description: Sendable {
        package var partitionCount: Int
        /// Whether the source compacts the topic.
        package var isCompacted: Bool
        /// For each partition, the offset from which this cluster may have records of its own; `nil`
        /// before the promotion.
        package var promotionEnds: [Int64]?
    }

    /// The most bytes of one fetch, unless its first batch is larger.
    private static let fetchBytesMax = 2 << 20
    /// The milliseconds that a source gets to find batches, which may be in its remote storage.
    private static let waitMax: Int32 = 500
    /// The longest pause after a fetch, in milliseconds.
    private static let pauseMax: Int64 = 60_000
    /// The milliseconds for which reads reuse the source's metadata.
    ///
    /// The metadata lists all partitions, so a request for each read would make a comparison
    /// quadratic. It must expire, since a fetch does not reveal that the topic was recreated.
    private static let metadataLifetime: Int64 = 1000

    private let topic: ClusterState.Topic
    private let mirror: Mirror
    private let context: MirrorContext
    private let source: SourceClient

    init(of name: String, in context: MirrorContext) throws(Fault) {
        guard let topic = context.state.topics.first(where: { $0.name == name }),
            let mirror = topic.mirror.flatMap({ context.mirror($0.source) })
        else {
            throw Fault(
                .topicNotFound, "no mirror has the topic \(TopicName.quoted(name))",
                hint: "cordwood mirror status lists the topics.")
        }
        self.topic = topic
        self.mirror = mirror
        self.context = context
        source = context.sourceClient(mirror.name)
    }

    /// Describes the topic at the source.
    package func describe(then completion: @escaping Completion<Description>) {
        Steps(readMetadata)
            .then { (metadata, next: @escaping Completion<Description>) throws(Fault) in
                let partitionCount = try metadata.sourceTopic(of: topic).leaders.count
                let ends = topic.mirror?.promotion?.sourceEnds
                readWhetherCompacted(at: metadata.responder) { result in
                    next(
                        result.map {
                            Description(
                                partitionCount: partitionCount, isCompacted: $0, promotionEnds: ends
                            )
                        })
                }
            }
            .run(then: completion)
    }

    /// Reads committed batches from an offset on, or from the source's log start if that is later.
    package func read(
        partition number: Int32, from offset: Offset,
        then completion: @escaping Completion<CommittedBatches>
    ) {
        let withNewMetadata = Steps(readMetadata)
            .then { metadata, next in read(number, from: offset, by: metadata, then: next) }
        guard let last = source.comparedMetadata, last.topic == topic.id,
            context.now - last.time < Self.metadataLifetime
        else { return withNewMetadata.run(then: completion) }
        read(number, from: offset, by: last.metadata) { result in
            // The partition may have another leader by now.
            guard result.failure == nil else { return withNewMetadata.run(then: completion) }
            completion(result)
        }
    }

    private func read(
        _ number: Int32, from offset: Offset, by metadata: SourceMetadata,
        then completion: @escaping Completion<CommittedBatches>
    ) {
        Steps<CommittedBatches> { next throws(Fault) in
            guard (0...MirroredTopic.offsetMax).contains(offset.rawValue) else {
                throw Fault(.invalidArgument, "no source has the offset \(offset)")
            }
            _ = try metadata.sourceTopic(of: topic)
            let key = TopicPartition(topic: topic.name, partition: number)
            read(metadata.partition(key), from: offset, then: next)
        }
        .run(then: completion)
    }

    private func readMetadata(then completion: @escaping Completion<SourceMetadata>) {
        source.readMetadata(of: [topic.name], clusterID: mirror.clusterID) { result in
            if case .success(let metadata) = result {
                source.comparedMetadata = (topic.id, metadata, context.now)
            }
            completion(result)
        }
    }

    /// Asks the source, since a promoted topic no longer has the source's settings apart from its own.
    private func readWhetherCompacted(
        at broker: SourceAddress?, then completion: @escaping Completion<Bool>
    ) {
        Steps { next in
            CopiedSettings.read(
                of: [topic.name], from: source, at: broker,
                messageBytesLimit: context.settings.messageBytesLimit, then: next)
        }
        .map { results throws(Fault) -> Bool in
            let settings = try results[0].get().values
            // A source that has ended its compaction still lacks the records that it has removed.
            return MirroredTopic.tombstoneRetention(in: settings) != nil
                || topic.mirror?.needsComparison == true
        }
        .run(then: completion)
    }

    /// Fetches without waiting, so that an empty partition takes no time, and again if that fails.
    private func read(
        _ partition: SourcePartition, from offset: Offset,
        then completion: @escaping Completion<CommittedBatches>
    ) {
        Steps { next throws(Fault) in try fetch(partition, from: offset, waiting: 0, then: next) }
            .then { (batches, next: @escaping Completion<CommittedBatches>) in
                if let batches, batches.next > offset || batches.end <= offset {
                    return next(.success(batches))
                }
                readAgain(partition, from: offset, wasInRange: batches != nil, then: next)
            }
            .run(then: completion)
    }

    /// Fetches from the source's log start if that is later, and gives the source time to find batches.
    private func readAgain(
        _ partition: SourcePartition, from offset: Offset, wasInRange: Bool,
        then completion: @escaping Completion<CommittedBatches>
    ) {
        Steps<Offset> { next in source.listOffsets(at: .earliest, of: [partition]) { next($0[0]) } }
            .then { (start, next: @escaping Completion<CommittedBatches?>) throws(Fault) in
                guard wasInRange || offset < start else {
                    // The offset lies beyond the source's end.
                    return next(.success(CommittedBatches(at: offset, start: start, end: start)))
                }
                try fetch(partition, from: max(offset, start), waiting: Self.waitMax, then: next)
            }
            .map { batches throws(Fault) -> CommittedBatches in
                guard let batches else {
                    throw Fault(
                        .offsetOutOfRange, "the source is deleting from \(partition.name)",
                        hint: "Repeat the command.")
                }
                return batches
            }
            .run(then: completion)
    }

    // MARK: Fetching

    /// Fetches once, and delays the result by the mirror's rate limit or the source's throttle time.
    ///
    /// The result is `nil` if the offset is out of range.
    private func fetch(
        _ partition: SourcePartition, from offset: Offset, waiting milliseconds: Int32,
        then completion: @escaping Completion<CommittedBatches?>
    ) throws(Fault) {
        let request = try fetchRequest(for: partition, from: offset, waiting: milliseconds)
        let rate = Int64(context.settings(of: mirror.name).bytesPerSecond)
        let sendTime = context.now
        Steps<(FetchResponse, SourceResponse)> { next in
            source.sendKeepingRawResponse(request, then: next)
        }
        .then { (fetched, next: @escaping Completion<CommittedBatches?>) in
            let (response, raw) = fetched
            let paced = Int64(raw.bytes.count) * 1000 / rate - (context.now - sendTime)
            let pause = min(max(0, paced, Int64(response.throttleTimeMs)), Self.pauseMax)
            context.schedule(after: pause) {
                next(
                    Result { () throws(Fault) in
                        try Self.batches(in: response, raw, of: partition, from: offset)
                    })
            }
        }
        .run(then: completion)
    }

    private func fetchRequest(
        for partition: SourcePartition, from offset: Offset, waiting milliseconds: Int32
    ) throws(Fault)
        -> SourceRequest
    {
        guard let leader = partition.leader else {
            throw Fault(source: .leaderNotAvailable, about: partition.name)
        }
        let size = Int32(min(context.settings(of: mirror.name).fetchBytes, Self.fetchBytesMax))
        var item = FetchRequest.FetchPartition()
        item.partition = partition.key.partition
        item.partitionMaxBytes = size
        item.fetchOffset = offset.rawValue
        item.currentLeaderEpoch = leader.epoch ?? SourceClient.unknownLeaderEpoch
        var fetchTopic = FetchRequest.FetchTopic()
        fetchTopic.topic = topic.name
        fetchTopic.partitions = [item]
        var fetch = FetchRequest()
        fetch.minBytes = 1
        fetch.maxBytes = size
        fetch.maxWaitMs = milliseconds
        fetch.isolationLevel = SourceClient.readCommitted
        fetch.topics = [fetchTopic]
        var request = SourceRequest(fetch, .fetch, 10...12, to: leader.address)
        request.lane = .verifying
        return request
    }

    private static func batches(
        in response: FetchResponse, _ raw: SourceResponse, of partition: SourcePartition,
        from offset: Offset
    ) throws(Fault) -> CommittedBatches? {
        guard response.errorCode == .none else {
            throw Fault(source: response.errorCode, about: "a fetch")
        }
        guard let data = response.responses.first?.partitions.first else {
            // A throttled response lists no partitions.
            throw Fault(.overloaded, "the source throttles the fetches of \(partition.name)")
        }
        guard data.errorCode != .offsetOutOfRange else { return nil }
        guard data.errorCode == .none else {
            throw Fault(source: data.errorCode, about: partition.name)
        }
        guard (0...MirroredTopic.offsetMax).contains(data.lastStableOffset),
            data.logStartOffset <= MirroredTopic.offsetMax
        else {
            throw Fault(
                .unexpectedAnswer, "the source states impossible offsets of \(partition.name)")
        }
        var batches = CommittedBatches(
            at: offset, start: Offset(max(0, data.logStartOffset)),
            end: Offset(data.lastStableOffset))
        batches.memoryReservation = raw.memoryReservation
        guard case .slice(let range) = data.records else { return batches }
        // Wrap the error in a `Result`, since `withUnsafeBytes` does not preserve its type.
        let result = unsafe raw.bytes.withUnsafeBytes { bytes in
            Result { () throws(Fault) in
                try unsafe batches.append(
                    UnsafeRawBufferPointer(rebasing: bytes[range]),
                    aborted: data.abortedTransactions ?? [])
            }
        }
        try result.get()
        return batches
    }
}
