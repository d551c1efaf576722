// SPDX-License-Identifier: Apache-2.0

import KafkaProtocol
import Synchronization
import TestSupport
import Testing

@testable import BrokerRuntime
@testable import KafkaService
@testable import PartitionRuntime

@Suite("A server that is cut off from its cluster", .timeLimit(.minutes(10)))
struct CutOffAnswersTests {
    typealias Logs = ClusterFixture.Logs

    /// Runs a test while the log thread stands still, which would undo what the test sets.
    private func withStillBroker(
        _ body: (AdminFixture, StillLogThread) async throws -> Void
    ) async throws {
        let fixture = AdminFixture(try await ClusterFixture.open())
        let thread = await StillLogThread(of: fixture.broker)
        do {
            try await body(fixture, thread)
        } catch {
            thread.resume()
            await fixture.broker.close()
            throw error
        }
        thread.resume()
        await fixture.broker.close()
    }

    @Test("tells no end of a partition unless its leadership is confirmed")
    func end() async throws {
        try await withStillBroker { fixture, thread in
            let partition = try fixture.broker.partition("logs", Logs.new)
            partition.setLeading(inTerm: partition.term)
            var request = ListOffsetsRequest()
            var topic = ListOffsetsRequest.ListOffsetsTopic()
            topic.name = "logs"
            var asked = ListOffsetsRequest.ListOffsetsPartition()
            asked.partitionIndex = Int32(Logs.new)
            asked.timestamp = -1
            topic.partitions = [asked]
            request.topics = [topic]
            let isAnswered = Atomic(false)
            async let answer = {
                defer { isAnswered.store(true, ordering: .releasing) }
                return try await fixture.call(request, version: 7) { $0.listOffsets }
            }()
            try await eventually("the request waits for the confirmation, or is answered") {
                isAnswered.load(ordering: .acquiring)
                    || partition.published.withLock { !$0.unconfirmed.isEmpty }
            }
            thread.resume()
            #expect(
                try await answer.topics.first?.partitions.map(\.errorCode)
                    == [.notLeaderOrFollower])
        }
    }

    @Test("names the other servers and what they lead, since clients may reach them")
    func others() async throws {
        try await withStillBroker { fixture, _ in
            fixture.broker.view.observe([.report(.metadataVoters([1, 2]))])
            fixture.broker.disconnected(from: 2)
            #expect(!fixture.broker.reachesCluster)
            var request = MetadataRequest()
            request.topics = nil
            let response = try await fixture.call(request, version: 9) { $0.metadata }
            let rows = try #require(response.topics.first { $0.name == "logs" }).partitions
            #expect(rows.map(\.leaderId) == [1, 2, 2, 1])
        }
    }
}
