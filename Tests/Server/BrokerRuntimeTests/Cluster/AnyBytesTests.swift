// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Completions
import Faults
import Records
import Replication
import Testing

@testable import BrokerRuntime
@testable import ControlCore

@Suite("Calls and messages of other servers with any bytes", .timeLimit(.minutes(10)))
struct AnyBytesTests {
    /// Payloads that can be read, by their kinds of calls.
    private static func readable(_ group: RaftGroupID) -> [(PeerCallKind, [UInt8])] {
        let queries: [OffsetQuery] = [
            .earliest, .latest, .offset(3), .timestamp(Timestamp(milliseconds: 5)), .last(7),
        ]
        let now = Timestamp(milliseconds: 1)
        return queries.map { (.find, FindCall(group: group, query: $0).encoded) } + [
            (.transfer, TransferLeadershipCall(group: group, newLeader: 2).encoded),
            (.backlog, BacklogCall(group: group, committed: 5, now: now).encoded),
            (.positions, PositionsCall(part: 0, leader: 1).encoded),
        ]
    }

    @Test("are refused or answered, and the server goes on") func calls() async throws {
        let cluster = try await BrokerCluster(1)
        let broker = try cluster.broker(1)
        let topic = try await broker.createTopic("logs", partitionCount: 1, settings: [:])
        let partition = try broker.partition("logs", 0)
        _ = try await partition.append(BrokerFixture.batch(0..<5))
        let readable = Self.readable(RaftGroupID(topic: topic.topicID, partition: 0))
        var random = SplitMix64(seed: 1)
        for _ in 0..<500 {
            let count = Int.random(in: 0...80, using: &random)
            // Small numbers pass more checks than large ones.
            let bytes = (0..<count).map { _ in
                Bool.random(using: &random) ? 0 : UInt8.random(in: 0...255, using: &random)
            }
            let kind = UInt16.random(
                in: 0...UInt16(PeerCallKind.allCases.count + 1), using: &random)
            broker.receive(kind: kind, payload: bytes, from: 2)
            // This call waits for changes until they come.
            if kind != PeerCallKind.follow.rawValue {
                _ = await broker.answer(kind: kind, payload: bytes)
            }
            let (call, payload) = readable[Int.random(in: readable.indices, using: &random)]
            var changed = payload
            changed[Int.random(in: changed.indices, using: &random)] = UInt8.random(
                in: 0...255, using: &random)
            changed.removeLast(Int.random(in: 0...1, using: &random))
            _ = await broker.answer(kind: call.rawValue, payload: changed)
        }
        let report = try await broker.answer(kind: PeerCallKind.report.rawValue, payload: []).get()
        #expect(ServerReport(report) != nil)
        let clients = try await broker.answer(kind: PeerCallKind.clients.rawValue, payload: [])
            .get()
        #expect(ClientReport(clients) == ClientReport())
        await cluster.close()
    }
}
