// SPDX-License-Identifier: Apache-2.0

import CordwoodTesting
import Records
import Testing

@testable import CordwoodClient

@Suite("The commits of a group member", .timeLimit(.minutes(10)))
struct MemberOffsetsTests {
    private let partition = GroupPartition(topic: "t", partition: 0)

    /// Runs a member that has got the first of six batches, and has buffered only the second.
    ///
    /// - Returns: The committed offsets after the member has left.
    @discardableResult
    private func withMember(
        _ body: @Sendable (GroupConsumer, CordwoodClient) async throws -> Void
    ) async throws -> [Offset] {
        try await withCordwood(topics: ["t"]) { server in
            let client = server.client
            for _ in 0..<6 { try await client.produce("t", value: "x") }
            var options = GroupConsumerOptions(autoCommitInterval: .seconds(3600))
            options.bytesMax = 1
            try await client.withGroupConsumer("g", topics: ["t"], options: options) { consumer in
                for try await case .records in consumer { break }
                await consumer.offsets.state.wait { !$0.queue.isEmpty }
                try await body(consumer, client)
            }
            return try await committed(client)
        }
    }

    private func committed(_ client: CordwoodClient) async throws -> [Offset] {
        try await client.describeGroup("g").offsets.compactMap(\.committedOffset)
    }

    /// Deletes the records before offset 5, and ends the stream as a lost connection does.
    private func trim(_ consumer: GroupConsumer, _ client: CordwoodClient) async throws {
        _ = try await client.deleteRecords("t", partition: 0, before: 5)
        let state = consumer.offsets.state
        state.update { member in
            for id in Array(member.queue.streams.keys) { member.queue.streamFailed(id) }
        }
        await state.wait { $0.queue.unrouted.isEmpty }
    }

    @Test("batches from before a reset by retention do not move the commit back")
    func processedAfterReset() async throws {
        let last = try await withMember { consumer, client in
            try await trim(consumer, client)
            #expect(try await committed(client) == [5])
            try await consumer.commit()
            #expect(try await committed(client) == [5])
            for try await case .records(let batch) in consumer where batch.nextOffset == 6 { break }
        }
        #expect(last == [5])
    }

    @Test("an offset that the application passes after such a reset does not either")
    func explicitAfterReset() async throws {
        let last = try await withMember { consumer, client in
            try await trim(consumer, client)
            try await consumer.commit([partition: 1])
        }
        #expect(last == [5])
    }

    @Test("an automatic commit does not undo a commit of the application")
    func automaticAfterExplicit() async throws {
        let last = try await withMember { consumer, _ in
            try await consumer.commit([partition: 4])
            for try await case .records in consumer { break }
        }
        #expect(last == [4])
    }

    @Test("the application can commit an earlier offset")
    func rewind() async throws {
        let last = try await withMember { consumer, _ in
            try await consumer.commit([partition: 4])
            try await consumer.commit([partition: 2])
        }
        #expect(last == [2])
    }

    @Test("commits that wait take effect in the order of their calls")
    func order() async throws {
        let last = try await withMember { consumer, _ in
            let turns = consumer.offsets.turns
            turns.update { $0.append(1) }
            try await withThrowingTaskGroup(of: Void.self) { group in
                for number in 1...6 {
                    group.addTask { try await consumer.commit([partition: Offset(Int64(number))]) }
                    await turns.wait { $0.count > number }
                }
                turns.update { _ = $0.removeFirst() }
                try await group.waitForAll()
            }
        }
        #expect(last == [6])
    }
}
