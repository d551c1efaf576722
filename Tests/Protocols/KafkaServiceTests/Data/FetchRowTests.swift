// SPDX-License-Identifier: Apache-2.0

import BrokerRuntime
import CommitLog
import KafkaProtocol
import Records
import Testing

@testable import KafkaService

@Suite("A partition in a fetch")
struct FetchRowTests {
    @Test(
        "reports an end behind its records, if more came before a thread read them",
        arguments: [Isolation.uncommitted, .committed])
    func readLater(isolation: Isolation) async throws {
        try await withListener { _, broker in
            _ = try await broker.createTopic("t", partitionCount: 1, settings: [:])
            let partition = try broker.partition("t", 0)
            let key = FetchRow.Key(topic: "t", topicID: .zero, partition: 0)
            var row = FetchRow(item: .init(key: key, offset: 0, leaderEpoch: -1, bytesMax: 1000))
            (row.highWatermark, row.lastStable, row.isolation) = (1, 1, isolation)
            for _ in 0..<3 { _ = try await partition.append(BatchBuffer(copying: batch(["a"]))) }
            let found = try await partition.read(from: .zero, bytesMax: 1000, isolation: isolation)
            var left = 1000
            row.take(
                found, in: Reservation(in: broker.memory.responses), left: &left, isFirst: true)
            #expect(row.batches?.nextOffset == Offset(3))
            #expect(row.highWatermark == 3 && row.end == 3)
        }
    }
}
