// SPDX-License-Identifier: Apache-2.0

internal import Bytes
internal import ClusterCore
internal import Completions
internal import ControlCore
internal import Faults
internal import KafkaProtocol
internal import MirrorCore
internal import Records
internal import SimulatedDisk
internal import SimulationCore

/// Answers the requests to a ``SimulatedSource`` in Kafka's protocol: late, cut off, damaged, or not at all.
final class SourceBrokers {
    private static let oldVersions: [ApiKey: Int16] = [
        .fetch: 10, .metadata: 7, .listOffsets: 4, .offsetForLeaderEpoch: 2, .offsetFetch: 5,
        .listGroups: 2,
        .describeGroups: 2, .describeConfigs: 2, .describeLogDirs: 1,
    ]

    private unowned let world: World
    private let source: SimulatedSource
    private var random: SplitMix64
    /// The fetches that wait for records; each returns whether it is answered.
    private var waiting: [() -> Bool] = []
    /// The share of responses with a fault.
    private let faultPercent: Int

    init(of source: SimulatedSource, in world: World, random: SplitMix64) {
        self.source = source
        self.world = world
        self.random = random
        faultPercent = self.random.pick([0, 2, 8])
        source.onChange = { [unowned self] in waiting.removeAll { $0() } }
    }

    func end() { waiting = [] }

    private func isFaulty() -> Bool { !world.isCalm && random.happens(percent: faultPercent) }

    func send(_ request: SourceRequest, then completion: @escaping Completion<SourceResponse>) {
        let broker = request.address.map { Int32($0.port) } ?? random.pick(SimulatedSource.brokers)
        let version =
            source.isOld ? Self.oldVersions[request.key] ?? -1 : request.versions.upperBound
        let finish: Completion<SourceResponse> = { [self] result in
            world.timeline.after(isFaulty() ? random.time(0...3000) : 1) { completion(result) }
        }
        guard request.versions.contains(version) else {
            return finish(.failure(Fault(.unsupportedFormat, "no such request")))
        }
        world.timeline.after(isFaulty() ? random.time(0...1000) : 1) { [self] in
            guard source.downUntil[broker] ?? 0 <= world.timeline.now, !isFaulty() else {
                return finish(.failure(Fault(.unreachable, "broker \(broker) is down")))
            }
            answer(request.message, at: broker, version: version) { response in
                var writer = KafkaWriter()
                response.encode(into: &writer, version: version)
                finish(.success(SourceResponse(version: version, bytes: writer.bytes)))
            }
        }
    }

    private func answer(
        _ request: any KafkaMessage, at broker: Int32, version: Int16,
        _ respond: @escaping (any KafkaMessage) -> Void
    ) {
        switch request {
        case let request as FetchRequest: wait(request, at: broker, version: version, respond)
        case let request as MetadataRequest: respond(metadata(request))
        case let request as ListOffsetsRequest: respond(offsets(request, at: broker))
        case let request as OffsetForLeaderEpochRequest: respond(epochs(request, at: broker))
        case let request as DescribeConfigsRequest: respond(configs(request))
        case is ListGroupsRequest: respond(groups(at: broker))
        case let request as OffsetFetchRequest: respond(commits(of: request.groupId))
        case is ConsumerGroupDescribeRequest:
            respond(
                made { (response: inout ConsumerGroupDescribeResponse) in
                    response.groups = [made { $0.errorCode = .groupIdNotFound }]
                })
        case is DescribeGroupsRequest: respond(members)
        case is DescribeAclsRequest: respond(DescribeAclsResponse())
        case is DescribeUserScramCredentialsRequest: respond(DescribeUserScramCredentialsResponse())
        case is DescribeClientQuotasRequest: respond(DescribeClientQuotasResponse())
        case is DescribeLogDirsRequest: respond(DescribeLogDirsResponse())
        default: world.timeline.fail("a mirror sends \(type(of: request)) to its source")
        }
    }

    private func made<Value: KafkaStructure>(_ fill: (inout Value) -> Void) -> Value {
        var value = Value()
        fill(&value)
        return value
    }

    // MARK: Topics

    private func uuid(of topic: SimulatedSource.Topic) -> KafkaUUID {
        KafkaUUID(high: TopicID(number: topic.id).high, low: TopicID(number: topic.id).low)
    }

    private func metadata(_ request: MetadataRequest) -> MetadataResponse {
        if request.allowAutoTopicCreation {
            world.timeline.fail("a mirror lets its source create topics")
        }
        var response = MetadataResponse()
        response.clusterId = "source"
        response.brokers = SimulatedSource.brokers.map { id in
            made {
                $0.nodeId = id
                $0.host = "source"
                $0.port = id
            }
        }
        response.topics = source.topics.filter {
            request.topics?.map(\.name).contains($0.name) ?? true
        }.map { topic in
            var row = MetadataResponse.MetadataResponseTopic()
            row.name = topic.name
            row.topicId = uuid(of: topic)
            row.partitions = topic.logs.enumerated().map { number, log in
                // A broker may be an election behind, and one before Kafka 2.4 may stay so.
                let epoch = max(0, log.epoch - (isFaulty() || source.isOld ? 1 : 0))
                return made {
                    $0.partitionIndex = Int32(number)
                    $0.leaderId = log.leader
                    $0.leaderEpoch = epoch
                }
            }
            return row
        }
        return response
    }

    private func configs(_ request: DescribeConfigsRequest) -> DescribeConfigsResponse {
        var response = DescribeConfigsResponse()
        response.results = source.topics.filter {
            request.resources.map(\.resourceName).contains($0.name)
        }.map { topic in
            var values = [
                ("segment.ms", "\(topic.segmentTime)"), ("retention.ms", "3600000"),
                ("min.insync.replicas", "3"),
            ]
            values.append(
                ("cleanup.policy", topic.tombstoneRetention == nil ? "delete" : "compact"))
            values +=
                topic.tombstoneRetention.map {
                    [("delete.retention.ms", "\($0)"), ("min.cleanable.dirty.ratio", "0.01")]
                } ?? []
            var row = DescribeConfigsResponse.DescribeConfigsResult()
            row.resourceName = topic.name
            row.configs = values.map { name, value in
                made {
                    $0.name = name
                    $0.value = value
                }
            }
            return row
        }
        return response
    }

    /// The log that a broker leads in an epoch, or the error.
    private func log(
        _ topic: SimulatedSource.Topic?, _ number: Int32, at broker: Int32, epoch: Int32
    ) -> (SourceLog?, KafkaErrorCode) {
        guard let log = topic?.logs.dropFirst(Int(number)).first else {
            return (nil, .unknownTopicOrPartition)
        }
        guard epoch < 0 || epoch == log.epoch else {
            return (nil, epoch < log.epoch ? .fencedLeaderEpoch : .unknownLeaderEpoch)
        }
        return log.leader == broker ? (log, .none) : (nil, .notLeaderOrFollower)
    }

    private func topic(_ name: String) -> SimulatedSource.Topic? {
        source.topics.first { $0.name == name }
    }

    private func offsets(_ request: ListOffsetsRequest, at broker: Int32) -> ListOffsetsResponse {
        var response = ListOffsetsResponse()
        response.topics = request.topics.map { asked in
            var rows = ListOffsetsResponse.ListOffsetsTopicResponse()
            rows.name = asked.name
            rows.partitions = asked.partitions.map { item in
                let (log, code) = log(
                    topic(asked.name), item.partitionIndex, at: broker,
                    epoch: item.currentLeaderEpoch)
                let offset = (item.timestamp == -1 ? log?.end : log?.start) ?? -1
                return made {
                    $0.partitionIndex = item.partitionIndex
                    $0.errorCode = code
                    $0.offset = offset
                    $0.leaderEpoch = log?.epoch ?? -1
                }
            }
            return rows
        }
        return response
    }

    private func epochs(_ request: OffsetForLeaderEpochRequest, at broker: Int32)
        -> OffsetForLeaderEpochResponse
    {
        var response = OffsetForLeaderEpochResponse()
        response.topics = request.topics.map { asked in
            var rows = OffsetForLeaderEpochResponse.OffsetForLeaderTopicResult()
            rows.topic = asked.topic
            rows.partitions = asked.partitions.map { item in
                let (log, code) = log(
                    topic(asked.topic), item.partition, at: broker, epoch: item.currentLeaderEpoch)
                let (epoch, end) = log?.end(of: item.leaderEpoch) ?? (-1, -1)
                return made {
                    $0.partition = item.partition
                    $0.errorCode = code
                    $0.leaderEpoch = epoch
                    $0.endOffset = end
                }
            }
            return rows
        }
        return response
    }

    // MARK: Records

    private func wait(
        _ request: FetchRequest, at broker: Int32, version: Int16,
        _ respond: @escaping (any KafkaMessage) -> Void
    ) {
        var isAnswered = false
        func look(isLate: Bool) -> Bool {
            guard !isAnswered else { return true }
            let response = fetch(request, at: broker, version: version)
            isAnswered =
                isLate
                || response.responses.flatMap(\.partitions).contains {
                    $0.errorCode != .none || $0.records != .null
                }
            if isAnswered { respond(response) }
            return isAnswered
        }
        guard !look(isLate: false) else { return }
        waiting = waiting.suffix(32) + [{ look(isLate: false) }]
        world.timeline.after(Int64(request.maxWaitMs)) { _ = look(isLate: true) }
    }

    private func fetch(_ request: FetchRequest, at broker: Int32, version: Int16) -> FetchResponse {
        var response = FetchResponse()
        response.throttleTimeMs = isFaulty() ? 300 : 0
        var room = Int(request.maxBytes)
        response.responses = request.topics.map { asked in
            var rows = FetchResponse.FetchableTopicResponse()
            rows.topic = asked.topic
            rows.topicId = asked.topicId
            let found =
                version >= 13
                ? source.topics.first { uuid(of: $0) == asked.topicId } : topic(asked.topic)
            rows.partitions = asked.partitions.map { item in
                var row = FetchResponse.PartitionData()
                let (log, code) = log(
                    found, item.partition, at: broker, epoch: item.currentLeaderEpoch)
                row.partitionIndex = item.partition
                row.errorCode = code
                guard let log else { return row }
                guard (log.start...log.end).contains(item.fetchOffset) else {
                    row.errorCode = .offsetOutOfRange
                    return row
                }
                row.logStartOffset = log.start
                row.highWatermark = log.end
                if request.isolationLevel != 0 { addOutcomes(in: log, item, to: &row) }
                let bytes = records(
                    of: log, item,
                    before: request.isolationLevel == 0 ? log.end : row.lastStableOffset,
                    room: room, isFirst: room == request.maxBytes)
                room -= bytes.count
                if !bytes.isEmpty { row.records = .bytes(bytes) }
                return row
            }
            return rows
        }
        return response
    }

    private func addOutcomes(
        in log: SourceLog, _ item: FetchRequest.FetchPartition,
        to row: inout FetchResponse.PartitionData
    ) {
        row.lastStableOffset = log.open.first?.offset ?? log.end
        row.abortedTransactions = log.aborted(from: item.fetchOffset).map { producer, offset in
            made {
                $0.producerId = producer
                $0.firstOffset = offset
            }
        }
    }

    /// The batches from an offset on, cut off at the limit; only a response's first one is always whole.
    private func records(
        of log: SourceLog, _ item: FetchRequest.FetchPartition, before end: Int64, room: Int,
        isFirst: Bool
    ) -> [UInt8] {
        var bytes = [UInt8]()
        var limit = max(0, min(room, Int(item.partitionMaxBytes)))
        for batch in log.stored[
            log.stored.partitionPoint { $0.offsets.upperBound <= item.fetchOffset }...]
        where batch.offsets.lowerBound < end {
            var encoded = batch.encoded(at: Timestamp(rawValue: World.epoch))
            if isFaulty() { encoded[encoded.count - 1] ^= 1 }
            if isFirst, bytes.isEmpty { limit = max(limit, encoded.count) }
            bytes += encoded
            if bytes.count >= limit { break }
        }
        return Array(bytes.prefix(limit))
    }

    // MARK: Groups

    private func groups(at broker: Int32) -> ListGroupsResponse {
        let applications = broker == 1 ? source.topics.map(\.applicationGroup) : []
        var response = ListGroupsResponse()
        response.groups = ([SimulatedSource.groups[Int(broker) - 1]] + applications).map { id in
            made { $0.groupId = id }
        }
        return response
    }

    private func commits(of group: String) -> OffsetFetchResponse {
        var response = OffsetFetchResponse()
        response.topics = source.topics.map { topic in
            var rows = OffsetFetchResponse.OffsetFetchResponseTopic()
            rows.name = topic.name
            rows.partitions = (topic.commits[group] ?? [:]).sorted { $0.key < $1.key }.map {
                number, commit in
                made {
                    $0.partitionIndex = Int32(number)
                    $0.committedOffset = commit.offset
                    $0.committedLeaderEpoch = topic.logs[number].epoch
                    $0.metadata = "\(commit.version)"
                }
            }
            return rows
        }
        return response
    }

    /// A group with one member, which consumes all topics that were not left.
    private var members: DescribeGroupsResponse {
        let names = source.topics.filter { !$0.isLeft }.map(\.name)
        var subscription: [UInt8] = [0, 0]
        subscription.write(names)
        var response = DescribeGroupsResponse()
        response.groups = [made { $0.members = [made { $0.memberMetadata = subscription }] }]
        return response
    }
}
