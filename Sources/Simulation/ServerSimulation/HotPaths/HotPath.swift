// SPDX-License-Identifier: Apache-2.0

internal import CommitLog
internal import KafkaProtocol
internal import Records

/// A frequent operation of a server, whose instructions `scripts/count-instructions` counts.
///
/// Each operation runs the pure code that ships, on one thread and a simulated disk. The same count of
/// operations always does the same work.
package enum HotPath: String, CaseIterable, Sendable {
    /// One record is built, appended to a partition without peers, and synced.
    case append
    /// A Kafka request has one record for each of many partitions, which share a sync.
    case keyedProduce = "keyed-produce"
    /// A Kafka request reads and verifies small batches of many partitions.
    case fetch
    /// One record is appended to each of many partitions, and committed on three servers.
    case replicatedAppend = "replicated-append"

    /// The reason why an operation has not done all of its work.
    package struct Failure: Error, CustomStringConvertible {
        package let description: String
    }

    private static let partitionCount = 16
    /// The batches that a fetch reads from each partition.
    private static let fetchedBatchCount = 16
    /// The version of the Produce and Fetch messages.
    private static let version: Int16 = 12

    /// Prepares the servers, and repeats the operation.
    ///
    /// - Throws: If an operation fails, so that no failure passes for a faster path.
    package func run(count: Int) throws {
        let operation = try prepare()
        for _ in 0..<count { try operation() }
    }

    private func prepare() throws -> () throws -> Void {
        let cluster = try FaultlessCluster(
            nodeCount: self == .replicatedAppend ? 3 : 1,
            partitionCount: self == .append ? 1 : Self.partitionCount)
        switch self {
        case .append, .replicatedAppend:
            return { try Self.append(to: cluster) }
        case .keyedProduce:
            let request = Self.produceRequest()
            return { try Self.produce(request, to: cluster) }
        case .fetch:
            for _ in 0..<Self.fetchedBatchCount { try Self.append(to: cluster) }
            let request = Self.fetchRequest()
            return { try Self.fetch(request, from: cluster) }
        }
    }

    // MARK: Operations

    private static func append(to cluster: FaultlessCluster) throws {
        for partition in cluster.snapshots.indices { try cluster.append(batch(), to: partition) }
        try cluster.commit()
    }

    private static func produce(_ frame: [UInt8], to cluster: FaultlessCluster) throws {
        var response = ProduceResponse()
        for topic in try decode(frame, as: ProduceRequest.self).topicData {
            var rows = ProduceResponse.TopicProduceResponse()
            rows.name = topic.name
            for item in topic.partitionData {
                guard case .slice(let range) = item.records else {
                    throw Failure(description: "partition \(item.index) has no batch")
                }
                let received = frame[range].withUnsafeBytes { BatchBuffer(copying: $0) }
                let batch = try BatchContent.accept(received, sizeMax: 1 << 20)
                var row = ProduceResponse.PartitionProduceResponse()
                row.index = item.index
                row.baseOffset = try cluster.append(batch, to: Int(item.index)).rawValue
                rows.partitionResponses.append(row)
            }
            response.responses.append(rows)
        }
        try cluster.commit()
        _ = encode(response)
    }

    private static func fetch(_ frame: [UInt8], from cluster: FaultlessCluster) throws {
        var response = FetchResponse()
        for topic in try decode(frame, as: FetchRequest.self).topics {
            var rows = FetchResponse.FetchableTopicResponse()
            rows.topic = topic.topic
            for item in topic.partitions {
                let found = try cluster.snapshots[Int(item.partition)].readCached(
                    from: Offset(item.fetchOffset), bytesMax: Int(item.partitionMaxBytes),
                    verifying: true)
                guard let found, found.slices.count == fetchedBatchCount else {
                    throw Failure(description: "partition \(item.partition) lacks batches")
                }
                var row = FetchResponse.PartitionData()
                row.partitionIndex = item.partition
                row.highWatermark = found.highWatermark.rawValue
                row.records = .external(count: found.byteCount)
                rows.partitions.append(row)
            }
            response.responses.append(rows)
        }
        _ = encode(response)
    }

    // MARK: Messages

    private static let key = [UInt8](repeating: 0x6b, count: 16)
    private static let value = [UInt8](repeating: 0x76, count: 100)

    private static func batch() -> BatchBuffer {
        var builder = BatchBuilder(capacity: 256)
        builder.append(key: key, value: value, timestamp: FaultlessCluster.start)
        return builder.finish(nextCapacity: 0)
    }

    private static func produceRequest() -> [UInt8] {
        var topic = ProduceRequest.TopicProduceData()
        topic.name = "orders"
        topic.partitionData = (0..<partitionCount).map { number in
            var item = ProduceRequest.PartitionProduceData()
            item.index = Int32(number)
            let batch = batch()
            item.records = .bytes(withExtendedLifetime(batch) { Array(batch.bytes) })
            return item
        }
        var request = ProduceRequest()
        request.topicData = [topic]
        return encode(request)
    }

    private static func fetchRequest() -> [UInt8] {
        var topic = FetchRequest.FetchTopic()
        topic.topic = "orders"
        topic.partitions = (0..<partitionCount).map { number in
            var item = FetchRequest.FetchPartition()
            item.partition = Int32(number)
            item.partitionMaxBytes = 1 << 20
            return item
        }
        var request = FetchRequest()
        request.topics = [topic]
        return encode(request)
    }

    private static func encode(_ message: some KafkaMessage) -> [UInt8] {
        var writer = KafkaWriter(capacity: 512)
        message.encode(into: &writer, version: version)
        return writer.bytes
    }

    private static func decode<Message: KafkaMessage>(_ frame: [UInt8], as: Message.Type) throws
        -> Message
    {
        try frame.withUnsafeBytes { bytes in
            var reader = KafkaReader(bytes)
            return try Message(from: &reader, version: version)
        }
    }
}
