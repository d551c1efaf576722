// SPDX-License-Identifier: Apache-2.0

import Bytes
import Completions
import Faults
import GroupCore
import HostCore
import Records
import Replication
import SimulatedDisk
import TestSupport
import Testing

@testable import BrokerRuntime

@Suite("The lag of groups at the leaders of partitions", .timeLimit(.minutes(10)))
struct GroupLagsTests {
    @Test(
        "is there for topics with a committed offset, until the group or the topic is deleted")
    func alone() async throws {
        let broker = try await GroupFixture.open(try GroupFixture.disk(seed: 1))
        let logs = try await broker.createTopic("logs", partitionCount: 2, settings: [:])
        let other = try await broker.createTopic("other", partitionCount: 1, settings: [:])
        _ = try await broker.partition("logs", 0).append(BrokerFixture.batch(0..<10))
        _ = try await broker.partition("other", 0).append(BrokerFixture.batch(0..<3))
        #expect(await broker.groupLags().isEmpty)
        _ = await GroupFixture.commit(broker, "readers", logs, [0: 4])
        _ = await GroupFixture.commit(broker, "readers", other, [0: 3])
        _ = await GroupFixture.commit(broker, "auditors", logs, [0: 9, 1: 0])
        var lags = await broker.groupLags()
        #expect(lags.map(\.group) == ["auditors", "auditors", "readers", "readers", "readers"])
        #expect(lags.map(\.topic) == ["logs", "logs", "logs", "logs", "other"])
        #expect(lags.map(\.partition) == [0, 1, 0, 1, 0])
        #expect(lags.map(\.lagRecords) == [1, 0, 6, 0, 0])
        #expect(lags[1].lagMilliseconds == 0 && lags[4].lagMilliseconds == 0)

        try await broker.groups.deleteGroup("auditors")
        lags = await broker.groupLags()
        #expect(lags.map(\.topic) == ["logs", "logs", "other"])
        try await broker.deleteTopic("logs")
        _ = try await broker.createTopic("logs", partitionCount: 1, settings: [:])
        lags = await broker.groupLags()
        #expect(lags.map(\.topic) == ["other"])
        await broker.close()
    }

    @Test("is at one server, wherever the group is coordinated, and goes with the leader")
    func cluster() async throws {
        try await withCluster(3) { cluster in
            let topic = try await cluster.broker(1).createTopic(
                "logs", partitionCount: 1, settings: [:])
            try await cluster.waitForReplicas(of: "logs", 3)
            try await cluster.waitForReplicas(of: GroupsTopic.name, 3)
            try await cluster.waitForVotes()
            try await cluster.append(0..<8, to: "logs")
            let groups = (0..<8).map { "group-\($0)" }
            for (number, group) in groups.enumerated() {
                try await cluster.ask("\(group) takes an offset", of: group) {
                    await GroupFixture.commit($0, group, topic, [0: Int64(number)]) == [nil]
                }
            }
            let expected = (0..<8).map { Int64(8 - $0) }
            try await expect(expected, of: groups, in: cluster)
            try await cluster.crash(try await cluster.leader(of: "logs"))
            try await expect(expected, of: groups, in: cluster)
        }
    }

    /// Waits until the leader has the lags, and the others have none.
    private func expect(
        _ records: [Int64], of groups: [String], in cluster: BrokerCluster
    ) async throws {
        try await eventually("the leader knows the lag of all groups") {
            let leader = try await cluster.leader(of: "logs")
            var isRight = true
            for broker in cluster.running {
                let lags = await broker.groupLags()
                isRight =
                    isRight
                    && (broker.serverNumber == leader
                        ? lags.map(\.group) == groups && lags.map(\.lagRecords) == records
                        : lags.isEmpty)
            }
            return isRight
        }
    }

    @Test("needs the offsets that a coordinator tells another server") func bytes() {
        let positions = ["", "readers", "größe"].enumerated().map { number, group in
            GroupPosition(
                group: group, partition: RaftGroupID(high: 1, low: .max, partition: UInt32(number)),
                offset: Offset(Int64(number) * 1000))
        }
        let bytes = PositionsCall.Response(positions: positions).encoded
        #expect(PositionsCall.Response(decoding: bytes)?.positions == positions)
        #expect(bytes.count == 3 * 30 + 7 + 7)
        for count in 1..<bytes.count where count != 30 && count != 67 {
            #expect(PositionsCall.Response(decoding: Array(bytes.prefix(count))) == nil)
        }
    }
}
