// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Completions
import Faults
import Records
import Replication
import SimulatedDisk
import TestSupport
import Testing

@testable import BrokerRuntime

@Suite("Questions about partitions of other servers", .timeLimit(.minutes(10)))
struct PartitionQuestionTests {
    private static let group = RaftGroupID(high: .max, low: 2, partition: 3)
    private static let description = PartitionDescription(
        number: 3, logStartOffset: Offset(1), highWatermark: Offset(9), sizeBytes: 100,
        segmentCount: 2, state: "read-only", damaged: [2..<4, 6..<7])

    // MARK: Bytes

    private func fields(_ values: [Int64]) -> [UInt8] {
        values.reduce(into: []) { $0.appendBigEndian($1) }
    }

    @Test("are read back, and malformed ones are refused")
    func questions() {
        let queries: [OffsetQuery] = [
            .earliest, .latest, .offset(Offset(7)), .timestamp(Timestamp(milliseconds: -1)),
            .last(.max),
        ]
        for query in queries {
            let call = FindCall(group: Self.group, query: query)
            #expect(FindCall(decoding: call.encoded) == call)
            #expect(FindCall(decoding: Array(call.encoded.dropLast())) == nil)
            #expect(FindCall(decoding: Array(call.encoded.dropLast(8))) == nil)
        }
        #expect(FindCall(decoding: fields([-1, 2, 3, 5, 0])) == nil)
        #expect(FindCall(decoding: fields([-1, 2, 3, 2, -1])) == nil)
        #expect(FindCall(decoding: fields([0, 0, -1, 0, 0])) == nil)
        let backlog = BacklogCall(
            group: Self.group, committed: Offset(4), now: Timestamp(milliseconds: 9))
        #expect(BacklogCall(decoding: backlog.encoded) == backlog)
        #expect(BacklogCall(decoding: fields([-1, 2, 3, -1, 0])) == nil)
    }

    @Test("get answers that are read back, and malformed ones are refused")
    func answers() {
        for time in [nil, Timestamp(milliseconds: 5)] {
            let response = FindCall.Response(
                found: FoundOffset(
                    offset: Offset(3), timestamp: time, logStartOffset: Offset(1),
                    highWatermark: Offset(9)))
            #expect(FindCall.Response(decoding: response.encoded) == response)
        }
        #expect(FindCall.Response(decoding: fields([1, 2])) == nil)
        #expect(FindCall.Response(decoding: fields([-1, 0, 0])) == nil)
        for age in [nil, 5] as [Int64?] {
            let response = BacklogCall.Response(
                backlog: Backlog(
                    logStartOffset: Offset(1), highWatermark: Offset(9), records: 8,
                    milliseconds: age))
            #expect(BacklogCall.Response(decoding: response.encoded) == response)
        }
        let all = DescribeCall.Response(partitions: [Self.description, nil, Self.description])
        #expect(DescribeCall.Response(decoding: all.encoded) == all)
        #expect(DescribeCall.Response(decoding: Array(all.encoded.dropLast(8))) == nil)
        #expect(DescribeCall.Response(decoding: fields([1, 0, 0, 0, 0, 0, 0, .max])) == nil)
        var tiered = Self.description
        tiered.tiers = .init(
            localStart: Offset(1), tieredEnd: Offset(2), uploadedEnd: Offset(3), remoteBytes: 4)
        let mixed = DescribeCall.Response(partitions: [tiered, Self.description, tiered])
        #expect(mixed.encoded.starts(with: fields([3])))
        #expect(Array(mixed.encoded.suffix(32)) == fields([1, 2, 3, 4]))
        #expect(DescribeCall.Response(decoding: mixed.encoded) == mixed)
    }

    // MARK: Servers

    private func withCluster(
        _ body: (BrokerCluster, TopicDescription) async throws -> Void
    ) async throws {
        let cluster = try await BrokerCluster(4)
        do {
            // Each partition is on one server, so every server lacks three of them.
            let topic = try await create("logs", 4, on: cluster.broker(1))
            for number in 0..<4 {
                try await cluster.append(batch: 0..<(10 * (number + 1)), to: "logs", number)
            }
            try await body(cluster, topic)
        } catch {
            await cluster.close()
            throw error
        }
        await cluster.close()
    }

    /// Creates a topic with one replica of each partition, as clients do: again while there is no
    /// controller.
    private func create(
        _ name: String, _ count: Int, on broker: Broker
    ) async throws -> TopicDescription {
        try await eventually("\(name) is created") {
            do throws(Fault) {
                _ = try await broker.createTopic(
                    name, partitionCount: count, settings: [:], replicas: .fixed(1))
                return true
            } catch  where error.code.isRetryable {
                return false
            } catch  where error.code == .topicExists {
                return true
            }
        }
        return try broker.topic(name)
    }

    private func describe(_ broker: Broker) async throws -> [PartitionDescription] {
        await broker.describe(try (0..<4).map { try broker.partition("logs", $0) })
    }

    @Test("are answered by each partition's leader, whichever server is asked")
    func descriptions() async throws {
        try await withCluster { cluster, _ in
            for broker in cluster.running {
                try await eventually("\(broker.nodeID) knows all ends") {
                    let found = try await describe(broker)
                    return found.map(\.highWatermark.rawValue) == [10, 20, 30, 40]
                        && found.map(\.number) == [0, 1, 2, 3]
                        && found.allSatisfy { $0.state == "online" && $0.sizeBytes > 0 }
                }
            }
            let owner = try await cluster.leader(of: "logs", 3)
            try await cluster.crash(owner)
            let last = try await describe(cluster.running[0])[3]
            #expect(!last.isKnown, "the only replica is away")
        }
    }

    @Test("count as unanswered if the answer has another number of partitions")
    func wrongCount() async throws {
        try await withCluster { cluster, _ in
            let broker = try cluster.broker(1)
            let remote = try (0..<4).map { try broker.partition("logs", $0) }.filter { !$0.isHere }
            let asked = [try #require(remote.first)]
            for count in 0...2 {
                let found = Array(repeating: Optional(Self.description), count: count)
                cluster.answerCalls(
                    of: .describe, with: DescribeCall.Response(partitions: found).encoded)
                #expect(await broker.describe(asked).map(\.isKnown) == [count == 1])
            }
        }
    }

    @Test("let a group's coordinator reset offsets of partitions that it lacks")
    func groups() async throws {
        try await withCluster { cluster, topic in
            for (target, ends) in [
                (.latest, [10, 20, 30, 40]), (.offset(Offset(25)), [10, 20, 25, 25]),
                (.last(5), [5, 15, 25, 35]), (.earliest, [0, 0, 0, 0]),
            ] as [(OffsetQuery, [Int64])] {
                var resets: [OffsetReset] = []
                try await cluster.ask("readers are reset to \(target)", of: "readers") { broker in
                    do throws(Fault) {
                        resets = try await broker.groups.resetOffsets(
                            of: "readers", topic: "logs", partitions: nil, to: target)
                        return true
                    } catch  where error.code.isRetryable {
                        return false
                    }
                }
                #expect(resets.map(\.after.rawValue) == ends)
            }
            var lags: [Int64?] = []
            try await cluster.ask("readers are described", of: "readers") { broker in
                lags = try await broker.groups.describeGroup("readers").offsets.map(\.lag)
                return !lags.contains(nil)
            }
            #expect(lags == [10, 20, 30, 40])
        }
    }

    @Test("are not needed to refuse partitions for which a server has too little memory")
    func memory() async throws {
        let cluster = try await BrokerCluster(3, more: 1) {
            if $0.nodeID == "s4" { $0.memory.partitionBytes = 480 << 10 }
        }
        do {
            try await cluster.start(4)
            let broker = try cluster.broker(1)
            try await eventually("server 4 has told of its room") {
                broker.view.read { $0.capacities[4] != nil }
            }
            var refusal: Fault?
            try await eventually("the controller answers") {
                do throws(Fault) {
                    _ = try await broker.createTopic(
                        "wide", partitionCount: 100, settings: [:], replicas: .fixed(4))
                    return true
                } catch {
                    refusal = error
                    return !error.code.isRetryable
                }
            }
            #expect(refusal?.code == .invalidPartitionCount)
            #expect(refusal?.message.contains("to server 4, which has room for ") == true)
            #expect(refusal?.message.hasSuffix("in its memory.partitions") == true)
            _ = try await create("narrow", 60, on: broker)
            let raise = await #expect(throws: Fault.self) {
                try await broker.configureTopic("narrow", set: ["replicas": "4"], reset: [])
            }
            #expect(raise?.message.contains("memory.partitions") == true)
        } catch {
            await cluster.close()
            throw error
        }
        await cluster.close()
    }
}
