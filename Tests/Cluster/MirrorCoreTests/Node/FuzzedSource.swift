// SPDX-License-Identifier: Apache-2.0

import Bytes
import Faults
import KafkaProtocol
import MirrorCore
import Testing

/// A source with one broker, which puts extreme numbers and damaged bytes into some responses.
final class FuzzedSource {
    static let topics = ["t1", "t2", "t3", "t4"]
    static let start = Int64(3)
    private static let partitions: [Int32] = [0, 1]

    var random: SplitMix64
    /// The high watermark of all partitions.
    var end = start
    /// The batches to return for the next partition of a fetch response, instead of generated
    /// batches.
    var nextBatches: [TestBatch]?
    /// The offsets for which a fetch returns no batch.
    var silentOffsets: Range<Int64> = 0..<0
    /// The offset below which the records are only in object storage.
    var localStart = start
    /// The leader epoch in Metadata, which then has the version of Kafka 2.1; the leader's is 5.
    var staleEpoch: Int32?
    /// The number of the next fetches of a comparison that fail.
    var refusedComparisonCount = 0
    private(set) var keys: Set<ApiKey> = []
    /// The number of Metadata requests for each list of topics.
    private(set) var metadataCounts: [[String]: Int] = [:]
    private let oddPercent: Int
    /// The version of the request that is being answered.
    private var version: Int16 = 0

    init(random: SplitMix64, oddPercent: Int) {
        self.random = random
        self.oddPercent = oddPercent
    }

    func respond(to request: SourceRequest) -> Result<SourceResponse, Fault> {
        keys.insert(request.key)
        if request.lane == .verifying, refusedComparisonCount > 0 {
            refusedComparisonCount -= 1
            return .failure(Fault(.unreachable, "failed"))
        }
        let isOld = staleEpoch != nil && request.key == .metadata
        version = isOld ? 7 : request.versions.randomElement(using: &random) ?? 0
        var writer = KafkaWriter()
        request.message.encode(into: &writer, version: version)
        guard !isOdd, let response = response(to: request.message) else {
            let codes: [ErrorCode] = [.unreachable, .unsupportedFormat, .batchTooLarge]
            return .failure(Fault(codes.randomElement(using: &random) ?? .unreachable, "failed"))
        }
        writer = KafkaWriter()
        response.encode(into: &writer, version: version)
        var bytes = writer.bytes
        while isOdd { bytes[.random(in: bytes.indices, using: &random)] = odd(0, always: true) }
        if isOdd { bytes.removeLast(.random(in: bytes.indices, using: &random)) }
        return .success(SourceResponse(version: version, bytes: bytes))
    }

    private var isOdd: Bool { Int.random(in: 0..<100, using: &random) < oddPercent }
    private var code: KafkaErrorCode { KafkaErrorCode(rawValue: odd(0)) }

    private func odd<Number: FixedWidthInteger>(_ value: Number, always: Bool = false) -> Number {
        guard always || isOdd else { return value }
        let others: [Number] = [.min, ~0, 0, value &- 1, value &+ 1, 1 << 42, 1 << 62, .max]
        return others.randomElement(using: &random) ?? value
    }

    private func make<Row: KafkaStructure>(_ fill: (inout Row) -> Void) -> Row {
        var row = Row()
        fill(&row)
        return row
    }

    /// Builds a response entry for each element, and randomly omits or repeats some entries.
    private func rows<Element, Row: KafkaStructure>(
        _ elements: [Element], _ fill: (inout Row, Element) -> Void
    ) -> [Row] {
        elements.flatMap { element in
            [Row](repeating: make { fill(&$0, element) }, count: min(3, Int(odd(1 as UInt8))))
        }
    }

    private func response(to message: any KafkaMessage) -> (any KafkaMessage)? {
        switch message {
        case let request as MetadataRequest: return metadata(request)
        case let request as FetchRequest: return fetch(request)
        case let request as ListOffsetsRequest: return offsets(request)
        case is OffsetForLeaderEpochRequest: return epochEnds()
        case is DescribeConfigsRequest: return configs()
        case is DescribeLogDirsRequest: return sizes()
        case is DescribeAclsRequest: return rules()
        case is ListGroupsRequest: return groups()
        case is OffsetFetchRequest: return commits()
        case is ConsumerGroupDescribeRequest: return consumers()
        case is DescribeGroupsRequest: return classicMembers()
        case is DescribeShareGroupOffsetsRequest: return startOffsets()
        case is ShareGroupDescribeRequest: return shareMembers()
        case is DescribeUserScramCredentialsRequest: return users()
        case is DescribeClientQuotasRequest: return quotas()
        default:
            Issue.record("\(type(of: message)) may change the source")
            return nil
        }
    }
}

// The topic `tN` has the id N and two partitions.
extension FuzzedSource {
    private func metadata(_ request: MetadataRequest) -> MetadataResponse {
        #expect(!request.allowAutoTopicCreation)
        metadataCounts[request.topics?.compactMap(\.name) ?? [], default: 0] += 1
        return make { response in
            response.clusterId = "c"
            response.brokers = rows([1] as [Int32]) {
                $0.nodeId = odd($1)
                $0.host = "b"
                $0.port = odd(9)
            }
            response.topics = rows(Array(Self.topics.enumerated())) { row, topic in
                row.name = topic.element
                row.errorCode = code
                row.topicId = KafkaUUID(high: 0, low: odd(UInt64(topic.offset + 1)))
                row.partitions = rows(Self.partitions) {
                    $0.partitionIndex = odd($1)
                    $0.leaderId = odd(1)
                    $0.leaderEpoch = staleEpoch ?? odd(5)
                }
            }
        }
    }

    private func fetch(_ request: FetchRequest) -> FetchResponse {
        make { response in
            response.errorCode = code
            response.throttleTimeMs = odd(0)
            response.responses = rows(request.topics) { topic, asked in
                topic.topic = asked.topic
                topic.topicId = asked.topicId
                topic.partitions = rows(asked.partitions) { row, asked in
                    row.partitionIndex = odd(asked.partition)
                    row.errorCode = code
                    row.logStartOffset = odd(Self.start)
                    row.highWatermark = odd(end)
                    row.lastStableOffset = request.isolationLevel == 0 ? end : odd(end)
                    let bases = stride(from: asked.fetchOffset, to: end, by: 2).prefix(3)
                        .prefix { !silentOffsets.contains($0) }
                    row.records = .bytes((nextBatches.take() ?? bases.map(batch)).flatMap(\.bytes))
                }
            }
        }
    }

    private func batch(at base: Int64) -> TestBatch {
        TestBatch(
            base: odd(base), lastDelta: odd(1), count: odd(2),
            attributes: isOdd ? .random(in: 0..<64, using: &random) : 0, epoch: odd(5),
            producer: odd(1), length: odd(53), magic: odd(2))
    }

    private func offsets(_ request: ListOffsetsRequest) -> ListOffsetsResponse {
        make { response in
            response.topics = rows(request.topics) { topic, asked in
                topic.name = asked.name
                topic.partitions = rows(asked.partitions) { row, asked in
                    row.partitionIndex = odd(asked.partitionIndex)
                    row.errorCode = code
                    row.offset = odd([-1: end, -4: localStart][asked.timestamp] ?? Self.start)
                    row.leaderEpoch = odd(5)
                }
            }
        }
    }

    private func epochEnds() -> OffsetForLeaderEpochResponse {
        make { response in
            response.topics = rows(Self.topics) { topic, name in
                topic.topic = name
                topic.partitions = rows(Self.partitions) {
                    $0.partition = odd($1)
                    $0.leaderEpoch = odd(5)
                    $0.endOffset = odd(end)
                }
            }
        }
    }

    private func configs() -> DescribeConfigsResponse {
        make { response in
            response.results = rows(Self.topics) { result, name in
                result.resourceName = name
                result.errorCode = code
                result.configs = rows(["retention.ms", "segment.bytes", "max.message.bytes"]) {
                    $0.name = $1
                    $0.value = "\(odd(1 << 20 as Int64))"
                }
            }
        }
    }

    private func sizes() -> DescribeLogDirsResponse {
        make { response in
            response.results = rows([Self.topics]) { result, names in
                result.topics = rows(names) { topic, name in
                    topic.name = name
                    topic.partitions = rows(Self.partitions) {
                        $0.partitionIndex = odd($1)
                        $0.partitionSize = odd(9)
                    }
                }
            }
        }
    }

    private func rules() -> DescribeAclsResponse {
        make { response in
            response.resources = rows(Self.topics) { row, name in
                row.resourceType = odd(2)
                row.resourceName = name
                row.patternType = odd(3)
                row.acls = rows(["User:a", "a"]) {
                    $0.principal = $1
                    $0.host = "*"
                    $0.operation = odd(3)
                    $0.permissionType = odd(3)
                }
            }
        }
    }

    private func groups() -> ListGroupsResponse {
        make {
            $0.errorCode = code
            $0.groups = rows(["consumer", "connect", "share", "streams"]) {
                $0.groupId = $1
                $0.protocolType = $1
                $0.groupState = $1 == "streams" && !isOdd ? "Empty" : "Stable"
                // The versions without states are older than streams groups.
                if $1 == "streams", version < 4 { $0.protocolType = "consumer" }
            }
        }
    }

    private func startOffsets() -> DescribeShareGroupOffsetsResponse {
        make { response in
            response.groups = rows([0]) { group, _ in
                group.errorCode = code
                group.topics = rows(Self.topics) { topic, name in
                    topic.topicName = name
                    topic.partitions = rows(Self.partitions) {
                        $0.partitionIndex = odd($1)
                        $0.startOffset = odd(Self.start)
                        $0.lag = odd(1)
                        $0.errorCode = code
                    }
                }
            }
        }
    }

    private func shareMembers() -> ShareGroupDescribeResponse {
        make { $0.groups = rows([0]) { row, _ in row.errorCode = code } }
    }

    private func users() -> DescribeUserScramCredentialsResponse {
        make { $0.results = rows(["ann"]) { $0.user = $1 } }
    }

    private func quotas() -> DescribeClientQuotasResponse {
        make { response in
            response.entries = rows(["user", "ip"]) { entry, type in
                entry.entity = rows([type]) { $0.entityType = $1 }
                entry.values = rows([1, -1, .nan, .infinity] as [Double]) {
                    $0.key = "producer_byte_rate"
                    $0.value = $1
                }
            }
        }
    }

    private func commits() -> OffsetFetchResponse {
        make { response in
            response.topics = rows(Self.topics) { topic, name in
                topic.name = name
                topic.partitions = rows(Self.partitions) {
                    $0.partitionIndex = odd($1)
                    $0.committedOffset = odd(end)
                    $0.errorCode = code
                }
            }
        }
    }

    private func consumers() -> ConsumerGroupDescribeResponse {
        make { $0.groups = rows([0]) { row, _ in row.errorCode = isOdd ? code : .groupIdNotFound } }
    }

    private func classicMembers() -> DescribeGroupsResponse {
        make { response in
            response.groups = rows([0]) { row, _ in
                row.members = rows(isOdd ? [0, 0xff] : []) {
                    $0.memberMetadata = [0, 0, $1, 0, 0, 0]
                }
            }
        }
    }
}
