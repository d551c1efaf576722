// SPDX-License-Identifier: Apache-2.0

import BrokerSupport
import KafkaProtocol
import Records
import Synchronization
import Testing

@testable import BrokerRuntime
@testable import KafkaService
@testable import PartitionRuntime

@Suite("Consumers that name their rack", .timeLimit(.minutes(10)))
struct NearbyReplicasTests {
    typealias Logs = ClusterFixture.Logs
    typealias Row = FetchResponse.PartitionData

    private static func fetch(
        _ partition: Int, rack: String, from offset: Int64 = 0, wait: Int32 = 0
    ) -> FetchRequest {
        var request = ProduceFetchTests.fetch("logs", from: offset, wait: wait)
        request.topics[0].partitions[0].partition = Int32(partition)
        request.rackId = rack
        return request
    }

    /// Runs a test while the log thread stands still, so that it changes nothing of what the test sets.
    private func withStillListener(
        _ settings: KafkaSettings = settings(),
        _ body: (KafkaListener, Broker, StillLogThread) async throws -> Void
    ) async throws {
        try await withListener(for: ClusterFixture.open(), settings) { listener, broker in
            _ = try await broker.partition("logs", Logs.here).append(BrokerBatch.one)
            let thread = await StillLogThread(of: broker)
            defer { thread.resume() }
            try await body(listener, broker, thread)
        }
    }

    private enum BrokerBatch {
        static var one: BatchBuffer {
            var builder = BatchBuilder()
            builder.append(key: nil, value: [1], timestamp: Timestamp(milliseconds: 1))
            return builder.finish()
        }
    }

    @Test("are sent by the leader to a follower in their rack, if it keeps up")
    func leader() async throws {
        try await withStillListener { listener, broker, _ in
            let partition = try broker.partition("logs", Logs.here)
            try await KafkaTestClient.connect(to: listener) { session in
                func ask(_ rack: String, _ version: Int16 = 11) async throws -> Row {
                    let response: FetchResponse = try await session.ask(
                        .fetch, version, Self.fetch(Logs.here, rack: rack))
                    return try ProduceFetchTests.row(response)
                }
                #expect(try await ask("rack-2").preferredReadReplica == -1)
                partition.setFollowers([2])
                let sent = try await ask("rack-2")
                #expect(sent.errorCode == .none)
                #expect(sent.preferredReadReplica == 2)
                // Clients drop records that come along.
                #expect(ProduceFetchTests.byteCount(sent.records) == 0)
                for (rack, version) in [("", 11), ("rack-1", 11), ("rack-3", 11), ("rack-2", 10)] {
                    let row = try await ask(rack, Int16(version))
                    #expect(row.preferredReadReplica == -1, "\(rack)")
                    #expect(ProduceFetchTests.byteCount(row.records) > 0, "\(rack)")
                }
                broker.disconnected(from: 2)
                #expect(try await ask("rack-2").preferredReadReplica == -1)
            }
        }
    }

    @Test("are sent on at once by a fetch session that has nothing else to tell")
    func session() async throws {
        try await withStillListener { listener, broker, _ in
            try await KafkaTestClient.connect(to: listener) { session in
                var request = Self.fetch(Logs.here, rack: "rack-2", from: 1)
                request.sessionEpoch = 0
                let first: FetchResponse = try await session.ask(.fetch, 11, request)
                #expect(try ProduceFetchTests.row(first).preferredReadReplica == -1)
                try broker.partition("logs", Logs.here).setFollowers([2])
                request.sessionId = first.sessionId
                request.sessionEpoch = 1
                request.maxWaitMs = 1000
                request.topics = []
                let second: FetchResponse = try await session.ask(.fetch, 11, request)
                #expect(try ProduceFetchTests.row(second).preferredReadReplica == 2)
            }
        }
    }

    @Test("are served by a follower in their rack, and sent back if it cannot")
    func follower() async throws {
        try await withStillListener { listener, broker, _ in
            let partition = try broker.partition("logs", Logs.followed)
            try await KafkaTestClient.connect(to: listener) { session in
                func code(_ rack: String, from offset: Int64 = 0) async throws -> KafkaErrorCode {
                    let response: FetchResponse = try await session.ask(
                        .fetch, 11, Self.fetch(Logs.followed, rack: rack, from: offset, wait: 10))
                    return try ProduceFetchTests.row(response).errorCode
                }
                let before = try await code("rack-1")
                #expect(before == .notLeaderOrFollower)
                partition.setFollowing(true)
                #expect(try await code("rack-1") == .none)
                #expect(try await code("rack-2") == .notLeaderOrFollower)
                #expect(try await code("") == .notLeaderOrFollower)
                // "Out of range" would make the client begin anew.
                #expect(try await code("rack-1", from: 5) == .offsetNotAvailable)
                partition.setLagging(true)
                #expect(try await code("rack-1") == .notLeaderOrFollower)
            }
        }
    }

    @Test("and all others learn of a new leader while they wait for records")
    func newLeader() async throws {
        let settings = settings {
            $0.fetchWaitMax = Int64(Int32.max)
            $0.requestTimeMax = Int64(Int32.max)
        }
        try await withStillListener(settings) { listener, broker, _ in
            let partition = try broker.partition("logs", Logs.new)
            let id = try broker.topic("logs").topicID
            try await KafkaTestClient.connect(to: listener) { session in
                var request = Self.fetch(Logs.new, rack: "", wait: .max)
                request.topics[0].topicId = KafkaUUID(id)
                let correlation = try await session.send(.fetch, 16, request)
                while partition.published.withLock({ $0.subscribers.entries.isEmpty }) {
                    await Task.yield()
                }
                HalfCluster.noteLeader(2, of: id, Logs.new, on: broker)
                partition.setFollowing(true)
                let response: FetchResponse = try await session.answer(.fetch, 16, correlation)
                let row = try ProduceFetchTests.row(response)
                #expect(row.errorCode == .notLeaderOrFollower)
                #expect(row.currentLeader.leaderId == 2)
            }
        }
    }

    @Test("and all others keep their position if a leader is cut off that knows fewer records")
    func cutOff() async throws {
        try await withStillListener { listener, broker, thread in
            let partition = try broker.partition("logs", Logs.new)
            partition.setLeading(inTerm: partition.term)
            try await KafkaTestClient.connect(to: listener) { session in
                let correlation = try await session.send(
                    .fetch, 11, Self.fetch(Logs.new, rack: "", from: 5))
                while partition.published.withLock({ $0.unconfirmed.isEmpty }) {
                    await Task.yield()
                }
                thread.resume()
                let response: FetchResponse = try await session.answer(.fetch, 11, correlation)
                #expect(try ProduceFetchTests.row(response).errorCode == .notLeaderOrFollower)
            }
        }
    }
}
