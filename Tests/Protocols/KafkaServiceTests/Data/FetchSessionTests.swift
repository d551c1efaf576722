// SPDX-License-Identifier: Apache-2.0

import AccessCore
import BrokerRuntime
import KafkaProtocol
import Records
import Testing

@testable import KafkaService

@Suite("A fetch works in proportion to its news")
struct FetchSessionTests {
    private static func item(_ partition: Int, offset: Int64 = 0) -> FetchRow.Item {
        FetchRow.Item(
            key: FetchRow.Key(topic: "t", topicID: .zero, partition: Int32(partition)),
            offset: offset, leaderEpoch: -1, bytesMax: 1 << 20)
    }

    private static func context(_ broker: Broker) -> RequestContext {
        RequestContext(
            apiVersion: 12,
            scope: GuardedBroker(broker).scope(of: Caller(principal: .anonymous, host: "")),
            advertised: KafkaSettings.Address(host: "localhost", port: 1))
    }

    /// Does to the due rows what a look does to those without records.
    private static func visit(_ session: FetchSession) throws {
        for index in session.due {
            session.rows[index].version = try #require(session.rows[index].partition).readState
                .version
            session.rows[index].isIdle = true
        }
    }

    private static func append(to partition: Int, of broker: Broker) async throws {
        _ = try await broker.partition("t", partition).append(Record(value: [1])).offset
    }

    private static func fetch(
        _ positions: [Int32: Int64], session: Int32 = 0, epoch: Int32 = -1, wait: Int32 = 0,
        forgetting forgotten: [Int32] = []
    ) -> FetchRequest {
        var request = ProduceFetchTests.fetch("t", from: 0, wait: wait)
        let template = request.topics[0].partitions[0]
        request.topics[0].partitions = positions.sorted { $0.key < $1.key }.map {
            var partition = template
            (partition.partition, partition.fetchOffset) = ($0.key, $0.value)
            return partition
        }
        (request.sessionId, request.sessionEpoch) = (session, epoch)
        var topic = FetchRequest.ForgottenTopic()
        (topic.topic, topic.partitions) = ("t", forgotten)
        request.forgottenTopicsData = [topic]
        return request
    }

    private static func rows(_ response: FetchResponse) -> [FetchResponse.PartitionData] {
        response.responses.flatMap(\.partitions)
    }

    @Test("of many partitions only those with records are visited, also if they come during a read")
    func oneOfMany() async throws {
        try await withListener { _, broker in
            _ = try await broker.createTopic("t", partitionCount: 300, settings: [:])
            let session = FetchSession(id: 1, items: (0..<300).map { Self.item($0) })
            session.begin(Self.context(broker), nearby: nil, isolation: .uncommitted)
            #expect(session.due.count == 300)
            try Self.visit(session)
            // Before the subscription.
            try await Self.append(to: 5, of: broker)
            #expect(session.respond(isIncremental: false).count == 300)
            try await Self.append(to: 217, of: broker)
            session.begin(Self.context(broker), nearby: nil, isolation: .uncommitted)
            #expect(session.due == [5, 217])
            try Self.visit(session)
            // After the row was read, before the response.
            try await Self.append(to: 217, of: broker)
            _ = session.respond(isIncremental: true)
            session.begin(Self.context(broker), nearby: nil, isolation: .uncommitted)
            #expect(session.due == [217])
            try Self.visit(session)
            _ = session.respond(isIncremental: true)
            session.begin(Self.context(broker), nearby: nil, isolation: .uncommitted)
            #expect(session.due.isEmpty)
            session.forgetRights()
            session.begin(Self.context(broker), nearby: nil, isolation: .uncommitted)
            #expect(session.due.count == 300)
        }
    }

    @Test(
        "a consumer misses no record that comes while it reads or waits", .timeLimit(.minutes(10)),
        arguments: [true, false])
    func nothingMissed(hasSession: Bool) async throws {
        try await withListener(settings { $0.fetchWaitMax = 3_600_000 }) { listener, broker in
            _ = try await broker.createTopic("t", partitionCount: 40, settings: [:])
            async let written: Void = {
                for number in 0..<400 { try await Self.append(to: number * 7 % 40, of: broker) }
            }()
            try await KafkaTestClient.connect(to: listener) { client in
                var positions = Dictionary(
                    uniqueKeysWithValues: (Int32(0)..<40).map { ($0, Int64(0)) })
                var (changed, id, epoch) = (positions, Int32(0), Int32(hasSession ? 0 : -1))
                while positions.values.reduce(0, +) < 400 {
                    // A missed change would wait beyond the time limit.
                    let response: FetchResponse = try await client.ask(
                        .fetch, 12,
                        Self.fetch(
                            hasSession ? changed : positions, session: id, epoch: epoch,
                            wait: 3_600_000))
                    changed = [:]
                    for row in Self.rows(response) {
                        try #require(row.errorCode == .none)
                        guard ProduceFetchTests.byteCount(row.records) > 0 else { continue }
                        changed[row.partitionIndex] = row.highWatermark
                    }
                    positions.merge(changed) { $1 }
                    if hasSession { (id, epoch) = (response.sessionId, epoch + 1) }
                }
                #expect(positions.values.allSatisfy { $0 == 10 })
            }
            try await written
        }
    }

    @Test("an idle partition of a session reports a new log start, its deletion and its successor")
    func changesOfIdleRows() async throws {
        try await withListener { listener, broker in
            _ = try await broker.createTopic("t", partitionCount: 2, settings: [:])
            try await Self.append(to: 1, of: broker)
            try await KafkaTestClient.connect(to: listener) { client in
                let begun: FetchResponse = try await client.ask(
                    .fetch, 12, Self.fetch([0: 0, 1: 1], epoch: 0))
                var epoch: Int32 = 0
                func next(
                    _ positions: [Int32: Int64] = [:], forgetting: [Int32] = []
                ) async throws -> [FetchResponse.PartitionData] {
                    epoch += 1
                    let request = Self.fetch(
                        positions, session: begun.sessionId, epoch: epoch, forgetting: forgetting)
                    return Self.rows(try await client.ask(.fetch, 12, request))
                }
                #expect(try await next().isEmpty)
                _ = try await broker.partition("t", 1).deleteRecords(before: nil)
                #expect(try await next().map(\.logStartOffset) == [1])
                #expect(try await next(forgetting: [1]).isEmpty)
                try await Self.append(to: 1, of: broker)
                #expect(try await next().isEmpty)
                // The partition takes the place that the forgotten one has left.
                #expect(try await next([1: 2]).map(\.highWatermark) == [2])
                try await broker.deleteTopic("t")
                for _ in 0..<2 {
                    let codes = try await next().map(\.errorCode)
                    #expect(codes == [.unknownTopicOrPartition, .unknownTopicOrPartition])
                }
                _ = try await broker.createTopic("t", partitionCount: 1, settings: [:])
                try await Self.append(to: 0, of: broker)
                #expect(try await next(forgetting: [1]).map(\.highWatermark) == [1])
            }
        }
    }

    @Test("records that a client has not taken come again, and served partitions come last")
    func fairness() async throws {
        try await withListener { listener, broker in
            _ = try await broker.createTopic("t", partitionCount: 3, settings: [:])
            for partition in 0..<3 { try await Self.append(to: partition, of: broker) }
            try await KafkaTestClient.connect(to: listener) { client in
                var request = Self.fetch([0: 0, 1: 0, 2: 0], epoch: 0)
                request.maxBytes = 1
                var served: [Int32] = []
                for epoch in Int32(1)...5 {
                    let response: FetchResponse = try await client.ask(.fetch, 12, request)
                    served += Self.rows(response)
                        .filter { ProduceFetchTests.byteCount($0.records) > 0 }
                        .map(\.partitionIndex)
                    (request.sessionId, request.sessionEpoch) = (response.sessionId, epoch)
                    request.topics = []
                }
                #expect(served == [0, 1, 2, 0, 1])
            }
        }
    }
}
