// SPDX-License-Identifier: Apache-2.0

import Bytes
import ClusterCore
import Faults
import GroupCore
import HostCore
import RaftCore
import Records
import Replication
import SimulatedDisk
import TestSupport
import Testing

@testable import BrokerRuntime

@Suite("The lag of groups in time", .timeLimit(.minutes(10)))
struct LagInTimeTests {
    /// The timestamps that clients give.
    private enum Dating: CaseIterable {
        case unixEpoch, undated, honest, tomorrow

        func timestamp(at now: Int64) -> Timestamp {
            switch self {
            case .unixEpoch: Timestamp(milliseconds: 0)
            case .undated: .none
            case .honest: Timestamp(milliseconds: now)
            case .tomorrow: Timestamp(milliseconds: now + 86_400_000)
            }
        }
    }

    /// A partition and a group, with all that has happened to them.
    private struct Schedule {
        let clock: TestClock
        var broker: Broker
        let topic: TopicDescription
        var ends: [(end: Int64, time: Int64)] = []
        var start: Int64 = 0
        var committed: Int64 = 0
        var random: SplitMix64

        var now: Int64 { clock.clock.monotonic() }
        var end: Int64 { ends.last?.end ?? 0 }

        mutating func append(_ count: Int, _ dating: Dating) async throws {
            var builder = BatchBuilder()
            for _ in 0..<count {
                builder.append(key: nil, value: [1], timestamp: dating.timestamp(at: now))
            }
            _ = try await broker.partition("logs", 0).append(builder.finish())
            ends.append((end + Int64(count), now))
        }

        mutating func commit(_ offset: Int64) async {
            #expect(await GroupFixture.commit(broker, "readers", topic, [0: offset]) == [nil])
            committed = offset
        }

        /// Compares what tools and metrics show with what has happened.
        func check() async throws { #expect(try await mistake() == nil) }

        func mistake() async throws -> String? {
            let first = max(committed, start)
            let age = first < end ? now - ends[ends.partitionPoint { $0.end <= first }].time : 0
            let stats = try #require(await broker.groupLags().first)
            let described = try await broker.groups.describeGroup("readers").offsets.first
            guard stats.lagRecords == end - first, described?.lag == end - first else {
                return "\(stats.lagRecords) records, not \(end - first)"
            }
            let shown = try #require(described?.lagMilliseconds)
            for lag in [stats.lagMilliseconds, shown] {
                guard abs(lag - age) <= max(100, age / 50) else { return "\(lag), not \(age) ms" }
            }
            return nil
        }
    }

    private func schedule(
        _ disk: SimulatedFileSystem, seed: UInt64, settings: [String: String] = [:]
    ) async throws -> Schedule {
        let clock = TestClock()
        let broker = try await GroupFixture.open(disk, clock: clock.clock)
        let topic = try await broker.createTopic(
            "logs", partitionCount: 1,
            settings: ["retention.ms": "-1"].merging(settings) { $1 })
        return Schedule(
            clock: clock, broker: broker, topic: topic, random: SplitMix64(seed: seed))
    }

    @Test(
        "is right within 100 ms or 2 %, whatever the timestamps",
        arguments: 1...3)
    func random(seed: UInt64) async throws {
        let disk = try GroupFixture.disk(seed: seed)
        var schedule = try await schedule(disk, seed: seed)
        for step in 0..<300 {
            let pause = [0, 7, 40, 120, 3000, 600_000].randomElement(using: &schedule.random) ?? 0
            schedule.clock.advance(milliseconds: Int64(pause))
            let dating = Dating.allCases.randomElement(using: &schedule.random) ?? .undated
            let count = Int.random(in: 1...3, using: &schedule.random)
            try await schedule.append(count, dating)
            if step % 10 == 0 {
                // Mostly a little behind, and at times at the end or far back.
                let back = Int64.random(in: 0...20, using: &schedule.random)
                await schedule.commit(max(0, schedule.end - back * back))
            }
            if step == 150 {
                let start = schedule.end / 3
                _ = try await schedule.broker.partition("logs", 0).deleteRecords(
                    before: Offset(start))
                schedule.start = start
            }
            if step == 200 {
                await schedule.broker.close()
                schedule.clock.advance(milliseconds: 5000)
                schedule.broker = try await GroupFixture.open(disk, clock: schedule.clock.clock)
                try await schedule.broker.partition("logs", 0).waitForLeadership()
            }
            if step % 5 == 0 { try await schedule.check() }
        }
        // Nothing more is written.
        for pause in [1000, 3_600_000, 86_400_000] as [Int64] {
            schedule.clock.advance(milliseconds: pause)
            try await schedule.check()
        }
        await schedule.broker.close()
    }

    @Test("begins with the first record that retention has left")
    func retention() async throws {
        var schedule = try await schedule(
            try GroupFixture.disk(seed: 1), seed: 1,
            settings: ["retention.ms": "3600000", "segment.ms": "1000"])
        for _ in 0..<5 {
            try await schedule.append(2, .honest)
            schedule.clock.advance(milliseconds: 1_500_000)
        }
        await schedule.commit(1)
        let partition = try schedule.broker.partition("logs", 0)
        try await eventually("old segments are deleted") {
            // Segments are looked at once in a while.
            schedule.clock.advance(milliseconds: 1000)
            return partition.logStartOffset > 1
        }
        try await eventually("the lag is that of the records that are left") {
            schedule.start = partition.logStartOffset.rawValue
            return try await schedule.mistake() == nil
        }
        await schedule.broker.close()
    }

    @Test("is by the records' timestamps for records since the last save before a crash")
    func crash() async throws {
        let disk = try GroupFixture.disk(seed: 1)
        var schedule = try await schedule(disk, seed: 1)
        try await schedule.append(1, .unixEpoch)
        await schedule.commit(0)
        await schedule.broker.close()
        schedule.clock.advance(milliseconds: 10_000)
        schedule.broker = try await GroupFixture.open(disk, clock: schedule.clock.clock)
        schedule.clock.advance(milliseconds: 10_000)
        for dating in [Dating.honest, .unixEpoch, .tomorrow] {
            try await schedule.append(1, dating)
        }
        schedule.clock.advance(milliseconds: 10_000)
        await GroupFixture.powerCut(schedule.broker, disk)
        schedule.broker = try await GroupFixture.open(disk, clock: schedule.clock.clock)
        schedule.clock.advance(milliseconds: 10_000)
        try await schedule.broker.partition("logs", 0).waitForLeadership()
        // The file was not synced, so the first record may have the timestamp only.
        await schedule.commit(1)
        try await schedule.check()
        var lags: [Int64] = []
        for offset in 2...3 as ClosedRange<Int64> {
            await schedule.commit(offset)
            lags += await schedule.broker.groupLags().map(\.lagMilliseconds)
        }
        // The last one has arrived before the crash at the latest.
        #expect(lags.count == 2 && lags[0] >= 20_000 && lags[1] == 10_000)
        await schedule.broker.close()
    }

    @Test("is known to the next leader, although the records are dated 1970")
    func nextLeader() async throws {
        try await withCluster(3) { cluster in
            let topic = try await cluster.broker(1).createTopic(
                "logs", partitionCount: 1, settings: [:])
            try await cluster.waitForReplicas(of: "logs", 3)
            try await cluster.waitForReplicas(of: GroupsTopic.name, 3)
            try await cluster.waitForVotes()
            try await cluster.ask("the group takes an offset", of: "readers") {
                await GroupFixture.commit($0, "readers", topic, [0: 0]) == [nil]
            }
            // Without the third server, the next leader has the records before they are committed.
            let leader = try await cluster.leader(of: "logs")
            let third: UInt32 = leader == 3 ? 2 : 3
            try await cluster.crash(third)
            // Records that arrive together with committed entries count as old ones.
            let group = try cluster.broker(leader).partition("logs", 0).group
            try await eventually("the follower has the leader's no-op") {
                var ends: Set<UInt64?> = []
                for broker in cluster.running {
                    ends.insert(try await broker.inspect(group) { $0.raft.lastIndex.rawValue })
                }
                return ends.count == 1
            }
            let before = BrokerClock.system.monotonic()
            try await cluster.append(0..<3, to: "logs")
            try await cluster.crash(leader)
            try await cluster.start(third)
            var stats: GroupLagStats?
            try await eventually("the next leader knows the lag") {
                let leader = try await cluster.leader(of: "logs")
                stats = try await cluster.broker(leader).groupLags().first
                return stats?.lagRecords == 3
            }
            let age = BrokerClock.system.monotonic() - before
            let lag = try #require(stats?.lagMilliseconds)
            #expect(lag <= age + 100)
        }
    }
}
