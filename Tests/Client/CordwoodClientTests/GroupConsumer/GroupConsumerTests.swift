// SPDX-License-Identifier: Apache-2.0

import CordwoodClient
import CordwoodTesting
import Testing

@Suite("Group consumers and a server", .timeLimit(.minutes(10)))
struct GroupConsumerTests {
    private let manual = GroupConsumerOptions(autoCommitInterval: nil)

    private func produce(_ client: CordwoodClient) async throws {
        for partition in 0..<2 { try await client.produce("t", value: "x", partition: partition) }
    }

    private func committed(_ client: CordwoodClient) async throws -> [Offset] {
        try await client.describeGroup("g").offsets.compactMap(\.committedOffset)
    }

    /// Joins, and returns the first batch without committing it.
    private func firstBatch(_ client: CordwoodClient) async throws -> ConsumedBatch? {
        try await client.withGroupConsumer("g", topics: ["t"]) { consumer -> ConsumedBatch? in
            for try await case .records(let batch) in consumer { return batch }
            return nil
        }
    }

    @Test("the next owner starts at the offset committed at revocation", arguments: [false, true])
    func handover(isAutomatic: Bool) async throws {
        try await withCordwood(topics: [TestTopic("t", partitions: 2)]) { server in
            let client = server.client
            try await produce(client)
            let options = GroupConsumerOptions(
                autoCommitInterval: isAutomatic ? .seconds(3600) : nil)
            try await client.withGroupConsumer("g", topics: ["t"], options: options) { consumer in
                var events = consumer.makeAsyncIterator()
                // The assignment, and a batch of each partition.
                for _ in 0..<3 { _ = try await events.next() }
                async let taken = firstBatch(client)
                guard case .revoked(let revoked) = try await events.next() else {
                    throw CordwoodError(.unexpectedAnswer, "no revocation")
                }
                #expect(try await client.describeGroup("g").group.state == .reconciling)
                #expect(try await committed(client).isEmpty)
                if !isAutomatic { try await consumer.commit() }
                try await produce(client)
                _ = try await events.next()
                let batch = try await taken
                #expect(batch?.groupPartition == revoked.first)
                #expect(batch?.records.first?.offset == 1)
            }
        }
    }

    @Test("a member that does not release in time loses its partitions, and cannot commit")
    func stuck() async throws {
        try await withCordwood(topics: [TestTopic("t", partitions: 2)]) { server in
            let client = server.client
            try await produce(client)
            var options = manual
            options.rebalanceTimeout = .seconds(4)
            try await client.withGroupConsumer("g", topics: ["t"], options: options) { consumer in
                for try await case .records in consumer { break }
                #expect(try await firstBatch(client) != nil)
                let error = await #expect(throws: CordwoodError.self) {
                    try await consumer.commit()
                }
                #expect(error?.code == .memberFenced)
                var events = consumer.makeAsyncIterator()
                let event = try await events.next()
                #expect(event == .lost([0, 1].map { GroupPartition(topic: "t", partition: $0) }))
                for try await case .records in consumer { break }
            }
            #expect(try await committed(client).isEmpty)
        }
    }

    @Test("a cancelled member can commit, and leaves although its client was cancelled too")
    func cancellation() async throws {
        try await withCordwood(topics: ["t"]) { server in
            try await server.client.produce("t", value: "x")
            let address = server.address
            let task = Task {
                try await CordwoodClient.withClient(.init(server: address)) { client in
                    try await client.withGroupConsumer("g", topics: ["t"], options: manual) {
                        consumer in
                        for try await case .records in consumer {
                            withUnsafeCurrentTask { $0?.cancel() }
                            try await consumer.commit()
                        }
                    }
                }
            }
            let error = await #expect(throws: CordwoodError.self) { try await task.value }
            #expect(error?.code == .cancelled)
            #expect(try await committed(server.client) == [1])
            #expect(try await server.client.describeGroup("g").members.isEmpty)
        }
    }
}
