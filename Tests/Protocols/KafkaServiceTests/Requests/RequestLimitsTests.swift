// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import ClusterCore
import Faults
import KafkaProtocol
import Records
import TestSupport
import Testing

@testable import KafkaService

@Suite("How much a request may ask for", .timeLimit(.minutes(10)))
struct RequestLimitsTests {
    /// Whether the connection survives a request.
    private func isAnswered<Request: KafkaMessage>(
        _ key: ApiKey, _ version: Int16, _ request: Request
    ) async throws -> Bool {
        var isAnswered = false
        try await withListener { listener, _ in
            try await KafkaTestClient.connect(to: listener) { session in
                _ = try await session.send(key, version, request)
                isAnswered = try await session.nextFrame() != nil
            }
        }
        return isAnswered
    }

    private func deletion(nameBytes: Int) -> DeleteTopicsRequest {
        var request = DeleteTopicsRequest()
        let name = String(repeating: "x", count: 1000)
        request.topicNames = Array(repeating: name, count: nameBytes / 1002)
        return request
    }

    @Test("an administrative request of 4 MiB is answered, a larger one ends the connection")
    func administration() async throws {
        #expect(try await isAnswered(.deleteTopics, 3, deletion(nameBytes: (4 << 20) - 4096)))
        #expect(try await !isAnswered(.deleteTopics, 3, deletion(nameBytes: (4 << 20) + 4096)))
    }

    @Test("requests of rows are bounded whatever they are about")
    func rows() async throws {
        var metadata = MetadataRequest()
        var row = MetadataRequest.MetadataRequestTopic()
        row.name = String(repeating: "x", count: 1000)
        metadata.topics = Array(repeating: row, count: 4300)
        #expect(try await !isAnswered(.metadata, 4, metadata))
        var fetch = FetchRequest()
        var topic = FetchRequest.FetchTopic()
        topic.partitions = Array(repeating: FetchRequest.FetchPartition(), count: 200_000)
        fetch.topics = [topic]
        #expect(try await !isAnswered(.fetch, 11, fetch))
    }

    @Test("a topic that is named twice is told of once")
    func repeatedTopics() async throws {
        let fixture = try AdminFixture()
        let topic = try await fixture.makeTopic("t", partitions: 3)
        var byName = MetadataRequest.MetadataRequestTopic()
        byName.name = "t"
        var byID = MetadataRequest.MetadataRequestTopic()
        byID.name = nil
        byID.topicId = KafkaUUID(topic.topicID)
        var request = MetadataRequest()
        request.topics = [byName, byID, byName, byID, byName]
        let answer: MetadataResponse = try await fixture.call(request, version: 12) {
            $0.metadata
        }
        #expect(answer.topics.map(\.partitions.count) == [3, 3])
        await fixture.broker.close()
    }

    @Test("a group that is named twice is answered with its offsets once")
    func repeatedGroups() async throws {
        let fixture = try await GroupHandlersFixture()
        var group = OffsetFetchRequest.OffsetFetchRequestGroup()
        group.groupId = "readers"
        group.topics = nil
        var request = OffsetFetchRequest()
        request.groups = [group, group]
        let answer: OffsetFetchResponse = try await fixture.base.call(request, version: 8) {
            $0.offsetFetch
        }
        #expect(answer.groups.map(\.errorCode) == [.none, .invalidRequest])
        await fixture.close()
    }
}

@Suite("Answers while the disk is slow", .timeLimit(.minutes(10)))
struct SlowDiskTests {
    @Test("until the groups are read, members are told that the coordinator is loading")
    func loading() async throws {
        let disk = GatedDisk(checkedPath: "/data/groups")
        disk.checks.hold()
        try await withListener(on: disk) { listener, broker in
            defer { disk.checks.release() }
            try await KafkaTestClient.connect(to: listener) { session in
                var fetch = OffsetFetchRequest()
                fetch.groupId = "readers"
                fetch.topics = nil
                let fetched: OffsetFetchResponse = try await session.ask(.offsetFetch, 7, fetch)
                #expect(fetched.errorCode == .coordinatorLoadInProgress)
                var join = JoinGroupRequest()
                join.groupId = "readers"
                let joined: JoinGroupResponse = try await session.ask(.joinGroup, 5, join)
                #expect(joined.errorCode == .coordinatorLoadInProgress)
                // Members from before the restart continue, because no session timer runs
                // meanwhile.
                var heartbeat = HeartbeatRequest()
                heartbeat.groupId = "readers"
                let alive: HeartbeatResponse = try await session.ask(.heartbeat, 3, heartbeat)
                #expect(alive.errorCode == .none)
                var sync = SyncGroupRequest()
                sync.groupId = "readers"
                let synced: SyncGroupResponse = try await session.ask(.syncGroup, 3, sync)
                #expect(synced.errorCode == .rebalanceInProgress)
            }
        }
    }

    @Test("a topic whose partitions are still opening gives errors that clients retry")
    func openingTopic() async throws {
        let disk = GatedDisk(checkedPath: "/data/partitions/")
        try await withListener(on: disk) { listener, broker in
            let creation = try await disk.checks.holding {
                let creation = Task {
                    try await broker.createTopic("t", partitionCount: 1, settings: [:])
                }
                try await eventually("the topic's commit") { broker.clusterState.topic("t") != nil }
                let id = try #require(broker.clusterState.topic("t")).id
                let byName = #expect(throws: Fault.self) { try broker.topic("t") }
                let byID = #expect(throws: Fault.self) { try broker.topic(id: id) }
                let missing = #expect(throws: Fault.self) { try broker.topic("u") }
                #expect(byName?.code.isRetryable == true)
                #expect(byID?.code.isRetryable == true)
                #expect(missing?.code == .topicNotFound)
                try await KafkaTestClient.connect(to: listener) { session in
                    let early: ProduceResponse = try await session.ask(
                        .produce, 7, ProduceFetchTests.produce("t", batch(["early"])))
                    #expect(try ProduceFetchTests.row(early).errorCode == .unknownTopicOrPartition)
                }
                return creation
            }
            #expect(try await creation.value == broker.topic("t"))
        }
    }

    @Test("a batch that is not durable in time has timed out, and is in the log all the same")
    func timedOut() async throws {
        let disk = GatedDisk()
        try await withListener(on: disk) { listener, broker in
            _ = try await broker.createTopic(
                "t", partitionCount: 1, settings: ["durability": "fsync"])
            try await KafkaTestClient.connect(to: listener) { session in
                var request = ProduceFetchTests.produce("t", batch(["once"]))
                request.timeoutMs = 1
                let late: ProduceResponse = try await disk.syncs.holding {
                    try await session.ask(.produce, 7, request)
                }
                #expect(try ProduceFetchTests.row(late).errorCode == .requestTimedOut)
                // The connection continues, and answers no request twice.
                let next: ProduceResponse = try await session.ask(
                    .produce, 7, ProduceFetchTests.produce("t", batch(["twice"])))
                #expect(try ProduceFetchTests.row(next).errorCode == .none)
                #expect(try ProduceFetchTests.row(next).baseOffset == 1)
            }
        }
    }

    @Test("a batch that times out while it waits for room in the queue is not appended later")
    func timedOutBeforeQueue() async throws {
        try await withListener(broker: brokerSettings { $0.queueBytesMax = 1 }) {
            listener, broker in
            _ = try await broker.createTopic("t", partitionCount: 1, settings: [:])
            try await KafkaTestClient.connect(to: listener) { session in
                func produce(timeout: Int32) async throws
                    -> ProduceResponse.PartitionProduceResponse
                {
                    var request = ProduceFetchTests.produce("t", batch(["value"]))
                    request.timeoutMs = timeout
                    return try ProduceFetchTests.row(try await session.ask(.produce, 7, request))
                }
                let first = try await produce(timeout: 60_000)
                let thread = await StillLogThread(of: broker)
                defer { thread.resume() }
                // The first one fills the queue.
                for _ in 0..<2 {
                    let late = try await produce(timeout: 1)
                    #expect(late.errorCode == .requestTimedOut)
                }
                thread.resume()
                let last = try await produce(timeout: 60_000)
                #expect((first.baseOffset, last.baseOffset) == (0, 2))
            }
        }
    }

    @Test(
        "a batch whose connection closes while it waits for room is dropped if it is transactional",
        arguments: [true, false])
    func closedBeforeQueue(isTransactional: Bool) async throws {
        try await withListener(broker: brokerSettings { $0.queueBytesMax = 1 }) {
            listener, broker in
            _ = try await broker.createTopic("t", partitionCount: 1, settings: [:])
            var plain = ProduceFetchTests.produce("t", batch(["plain"]))
            plain.timeoutMs = 60_000
            let thread = try await KafkaTestClient.connect(to: listener) { session in
                let producer = try await Self.producer(&session)
                let first: ProduceResponse = try await session.ask(
                    .produce, 12, Self.transactional(0, of: producer))
                try #require(try ProduceFetchTests.row(first).errorCode == .none)
                let thread = await StillLogThread(of: broker)
                // The first one fills the queue.
                let held = isTransactional ? Self.transactional(1, of: producer) : plain
                for request in [plain, held] { _ = try await session.send(.produce, 12, request) }
                return thread
            }
            defer { thread.resume() }
            try await eventually("the server has seen the connection close") {
                broker.clients.connectionCounts.allSatisfy { $0.count == 0 }
            }
            thread.resume()
            let stored: Int64 = isTransactional ? 2 : 3
            try await eventually("the batches are stored") {
                try broker.partition("t", 0).highWatermark >= Offset(stored)
            }
            try await KafkaTestClient.connect(to: listener) { session in
                let last: ProduceResponse = try await session.ask(.produce, 12, plain)
                #expect(try ProduceFetchTests.row(last).baseOffset == stored)
            }
        }
    }

    /// Starts a transactional producer, once the coordinator serves.
    private static func producer(_ session: inout KafkaTestClient.Session) async throws
        -> InitProducerIdResponse
    {
        var request = InitProducerIdRequest()
        (request.transactionalId, request.transactionTimeoutMs) = ("payments", 600_000)
        var response = InitProducerIdResponse()
        try await eventually("the producer has an id") {
            response = try await session.ask(.initProducerId, 5, request)
            return response.errorCode == .none
        }
        return response
    }

    private static func transactional(_ sequence: Int32, of producer: InitProducerIdResponse)
        -> ProduceRequest
    {
        var bytes = batch(
            ["value"], producerID: producer.producerId, epoch: producer.producerEpoch,
            sequence: sequence)
        bytes.withUnsafeMutableBytes {
            BatchHeader.seal(
                $0, attributes: BatchAttributes(codec: .none).with(isTransactional: true),
                maxTimestamp: Timestamp(milliseconds: 1_700_000_000_000))
        }
        var request = ProduceFetchTests.produce("t", bytes)
        (request.transactionalId, request.timeoutMs) = ("payments", 60_000)
        return request
    }

    @Test("a gap behind a batch that has timed out is retriable, since that one may yet be refused")
    func gapBehindTimeout() async throws {
        let disk = GatedDisk()
        try await withListener(on: disk) { listener, broker in
            _ = try await broker.createTopic(
                "t", partitionCount: 1, settings: ["durability": "fsync"])
            try await KafkaTestClient.connect(to: listener) { session in
                func code(sequence: Int32, timeout: Int32) async throws -> KafkaErrorCode {
                    var request = ProduceFetchTests.produce(
                        "t", batch(["value"], producerID: 0, epoch: 0, sequence: sequence))
                    request.timeoutMs = timeout
                    let response: ProduceResponse = try await session.ask(.produce, 7, request)
                    return try ProduceFetchTests.row(response).errorCode
                }
                let first = try await disk.syncs.holding { try await code(sequence: 0, timeout: 1) }
                #expect(first == .requestTimedOut)
                #expect(try await code(sequence: 2, timeout: 60_000) == .notEnoughReplicas)
            }
        }
    }
}
