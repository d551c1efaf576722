// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import Bytes
import ClusterCore
import CommitLog
import Faults
import KafkaProtocol
import Records
import SimulatedDisk
import Testing

@testable import KafkaService

/// The changes to a producer's batch when it is stored.
@Suite("Stored batches", .timeLimit(.minutes(10)))
struct StoredBatchTests {
    /// The headers of all batches in a topic's only partition.
    private static func headers(_ broker: Broker, _ topic: String) async throws -> [BatchHeader] {
        var headers: [BatchHeader] = []
        let fetched = try await broker.partition(topic, 0).read(from: 0, bytesMax: 1 << 20)
        fetched.forEachBatch { headers.append(BatchHeader(reading: $0)) }
        return headers
    }

    private static func find(
        _ time: Int64, in topic: String, _ session: inout KafkaTestClient.Session
    ) async throws -> [Int64] {
        var request = ListOffsetsRequest()
        var asked = ListOffsetsRequest.ListOffsetsTopic()
        asked.name = topic
        var partition = ListOffsetsRequest.ListOffsetsPartition()
        partition.timestamp = time
        asked.partitions = [partition]
        request.topics = [asked]
        let answer: ListOffsetsResponse = try await session.ask(.listOffsets, 7, request)
        let row = try #require(answer.topics.first?.partitions.first)
        #expect(row.errorCode == .none)
        return [row.offset, row.timestamp]
    }

    @Test("a batch that states a wrong maximum timestamp is taken, and says the right one")
    func maxTimestamp() async throws {
        try await withListener { listener, broker in
            _ = try await broker.createTopic("t", partitionCount: 1, settings: [:])
            try await KafkaTestClient.connect(to: listener) { session in
                var sent = batch(["a", "b"])
                sent.withUnsafeMutableBytes { bytes in
                    bytes.storeBigEndian(Int64(0), at: 35)
                    let sum = RecordBatch.checksum(of: UnsafeRawBufferPointer(bytes))
                    bytes.storeBigEndian(sum, at: 17)
                }
                let answer: ProduceResponse = try await session.ask(
                    .produce, 9, ProduceFetchTests.produce("t", sent))
                #expect(try ProduceFetchTests.row(answer).errorCode == .none)
                #expect(try ProduceFetchTests.row(answer).logAppendTimeMs == -1)
            }
            let stored = try await Self.headers(broker, "t")
            #expect(stored.map(\.maxTimestamp.rawValue) == [1_700_000_000_000])
        }
    }

    @Test("with LogAppendTime records have the server's time, for every reader")
    func logAppendTime() async throws {
        try await withListener { listener, broker in
            _ = try await broker.createTopic(
                "t", partitionCount: 1, settings: ["message.timestamp.type": "LogAppendTime"])
            try await KafkaTestClient.connect(to: listener) { session in
                let sent = batch(["a", "b"], producerID: 5, epoch: 0, sequence: 0)
                let answer: ProduceResponse = try await session.ask(
                    .produce, 9, ProduceFetchTests.produce("t", sent))
                let time = try ProduceFetchTests.row(answer).logAppendTimeMs
                #expect(time > 1_700_000_000_000)
                let again: ProduceResponse = try await session.ask(
                    .produce, 9, ProduceFetchTests.produce("t", sent))
                #expect(try ProduceFetchTests.row(again).baseOffset == 0)
                #expect(try ProduceFetchTests.row(again).logAppendTimeMs == -1)
                let stored = try await Self.headers(broker, "t")
                #expect(stored.map(\.maxTimestamp.rawValue) == [time])
                #expect(stored.allSatisfy { $0.attributes.isLogAppendTime })
                #expect(try await Self.find(1_700_000_000_000, in: "t", &session) == [0, time])
                #expect(try await Self.find(time + 1, in: "t", &session) == [-1, -1])

                _ = try await broker.configureTopic(
                    "t", set: [:], reset: ["message.timestamp.type"])
                let plain: ProduceResponse = try await session.ask(
                    .produce, 9, ProduceFetchTests.produce("t", batch(["c"])))
                #expect(try ProduceFetchTests.row(plain).logAppendTimeMs == -1)
                let last = try #require(try await Self.headers(broker, "t").last)
                #expect(last.maxTimestamp.rawValue == 1_700_000_000_000)
            }
        }
    }

    @Test(
        "a topic packs batches as it is set to, and knows those that come twice",
        arguments: CompressionCodec.allCases)
    func compression(codec: CompressionCodec) async throws {
        let name = codec == .none ? "uncompressed" : "\(codec)"
        try await withListener { listener, broker in
            _ = try await broker.createTopic(
                "t", partitionCount: 1, settings: ["compression.type": name])
            try await KafkaTestClient.connect(to: listener) { session in
                for sequence in [0, 2, 0] as [Int32] {
                    let sent = batch(["a", "b"], producerID: 5, epoch: 0, sequence: sequence)
                    let answer: ProduceResponse = try await session.ask(
                        .produce, 9, ProduceFetchTests.produce("t", sent))
                    #expect(try ProduceFetchTests.row(answer).errorCode == .none)
                    #expect(try ProduceFetchTests.row(answer).baseOffset == Int64(sequence))
                }
            }
            // Single records, as from gRPC, are compressed too.
            let record = try broker.partition("t", 0).append(
                Record(key: nil, value: [1], timestamp: Timestamp(milliseconds: 5)))
            #expect(try await record.offset == 4)
            let stored = try await Self.headers(broker, "t")
            #expect(stored.map(\.attributes.codec) == [codec, codec, codec])
            #expect(stored.map(\.producerID) == [5, 5, -1])
        }
    }

    @Test("a producer that needs an id while the disk is full or the server stops tries again")
    func producerIDs() async throws {
        let disk = SimulatedFileSystem()
        let fixture = try AdminFixture(disk)
        // Not by its capacity: the zeros behind the metadata log's last frame may have room.
        var plan = FaultPlan()
        (plan.room, plan.pathPart) = (.always, ".store")
        disk.faults = plan
        var request = InitProducerIdRequest()
        request.transactionalId = nil
        let full: InitProducerIdResponse = try await fixture.call(request, version: 4) {
            $0.initProducerId
        }
        #expect(full.errorCode == .coordinatorLoadInProgress)
        await fixture.broker.close()
        let stopped: InitProducerIdResponse = try await fixture.call(request, version: 4) {
            $0.initProducerId
        }
        #expect(stopped.errorCode == .coordinatorLoadInProgress)
    }

    @Test("a record that the disk has lost ends a consumer, and what passes does not")
    func fetchCodes() async throws {
        let disk = SimulatedFileSystem(modelsPowerCuts: false)
        try await withListener(on: disk) { listener, broker in
            let topic = try await broker.createTopic("t", partitionCount: 1, settings: [:])
            try await KafkaTestClient.connect(to: listener) { session in
                _ = try await session.ask(
                    .produce, 9, ProduceFetchTests.produce("t", batch(["damaged"])),
                    ProduceResponse.self)
                let name = "\(topic.topicID.text)-0/00000000000000000000.store"
                let bytes = try #require(disk.contents("/data/partitions/" + name))
                let position = bytes.indices.first {
                    bytes[$0...].starts(with: Array("damaged".utf8))
                }
                #expect(disk.flipBit("/data/partitions/" + name, at: try #require(position)))
                let fetched: FetchResponse = try await session.ask(
                    .fetch, 11, ProduceFetchTests.fetch("t", from: 0))
                #expect(try ProduceFetchTests.row(fetched).errorCode == .corruptMessage)
            }
        }
        #expect(KafkaErrorCode(ofFetch: Fault(.overloaded, "")) == .kafkaStorageError)
        #expect(KafkaErrorCode(ofFetch: Fault(.invalidTopicName, "")) == .unknownTopicOrPartition)
    }
}
